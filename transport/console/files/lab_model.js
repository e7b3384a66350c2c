// The state of the lab, and the answers that it has got.
import {rowOf} from './lab_cells.js';
import {changed, remember} from './url.js';

const maxAnswers = 120; // a few zooms with all their budgets

/** Model is what all parts of the lab share. */
export class Model {
  #answers = new Map();
  #turns = new Map();
  #signal;
  #saving;
  #prefetching = false;

  /** onchange is called after the state has changed, and onstale if the server has begun anew. */
  constructor(source, overview, params, signal, {onchange, onstale}) {
    Object.assign(this, {source, overview, onchange, onstale});
    this.#signal = signal;
    this.defaults = {
      source: 0, budget: overview.default_budget, upper: 'three-segments', lower: 'adaptive',
      zoom: '**', skip: 0, count: 0, pick: '', parts: '',
    };
    this.state = {marks: !source.isStatic && params.get('marks')?.split('\n') || []};
    for (const [key, value] of Object.entries(this.defaults)) {
      this.state[key] = value.constructor(params.get(key) ?? value) || value;
    }
    this.#mend();
    signal.addEventListener('abort', () => clearTimeout(this.#saving));
  }

  /** algorithms returns those that can be chosen. */
  algorithms() {
    return this.overview.algorithms.concat(this.state.marks.length > 0 ? 'lens' : []);
  }

  /** set changes the state. The URL follows later: browsers limit how often it may change. */
  set(changes) {
    Object.assign(this.state, changes);
    this.#mend();
    clearTimeout(this.#saving);
    const url = location.href; // the user may have left it before the page hears of that
    this.#saving = setTimeout(() => location.href === url && remember(this.params()), 150);
    this.onchange(changes);
  }

  /** go is like set, but the browser's Back button undoes it. */
  go(changes) {
    remember(this.params());
    this.set(changes);
    clearTimeout(this.#saving);
    const next = changed(this.params());
    if (next !== location.hash) history.pushState(null, '', next);
  }

  /** params returns the state as parameters of the URL. Defaults are empty. */
  params() {
    const own = Object.entries(this.defaults)
      .map(([key, value]) => [key, this.state[key] === value ? '' : this.state[key]]);
    return {...Object.fromEntries(own), marks: this.state.marks.join('\n')};
  }

  /** turn aborts the last work of this name, and returns the signal for the next. */
  turn(name) {
    this.#turns.get(name)?.abort();
    this.#turns.set(name, new AbortController());
    return AbortSignal.any([this.#signal, this.#turns.get(name).signal]);
  }

  /** request adds the source to the parameters of a request. */
  request(params) {
    return {source: this.state.source || undefined, ...params};
  }

  /** zoom returns the parameters for the cells that are shown. */
  zoom() {
    const {zoom, skip, count} = this.state;
    return {filter: zoom, skip: skip || undefined, count: count || undefined};
  }

  /** plan returns the parameters for the stores of those cells. */
  plan(algorithm, budget = this.state.budget) {
    const fixed = rowOf(this.overview.rows, algorithm, budget)?.budget === 0;
    return {...this.zoom(), algorithm, budget: fixed ? undefined : budget,
      mark: algorithm === 'lens' ? this.state.marks : undefined};
  }

  /** ask returns the answer of a route. */
  async ask(route, params, signal) {
    const answer = await this.source.ask(route, this.request(params), signal);
    if (answer.version && answer.version !== this.overview.version) this.onstale();
    signal.throwIfAborted();
    return answer;
  }

  /** recall is like ask for answers that never change. It keeps those that were used last. */
  async recall(route, params, signal) {
    const key = JSON.stringify([route, params]);
    const answer = this.#answers.get(key) ?? await this.ask(route, params, signal);
    this.#answers.delete(key);
    this.#answers.set(key, answer);
    if (this.#answers.size > maxAnswers) this.#answers.delete(this.#answers.keys().next().value);
    return answer;
  }

  /** prefetch gets the pictures of all budgets that are planned, so the slider need not wait. */
  async prefetch() {
    if (this.#prefetching || this.source.isStatic) return;
    this.#prefetching = true;
    // An error is shown when the picture is wanted.
    for (let next; (next = this.#missing());) {
      if (!await this.recall('stores', next, this.#signal).catch(() => false)) break;
    }
    this.#prefetching = false;
  }

  #missing() {
    const {upper, lower, budget} = this.state;
    const distance = row => Math.abs(Math.log((row.budget || budget) / budget));
    return this.overview.rows.filter(r => [upper, lower].includes(r.algorithm) && !r.problem)
      .sort((a, b) => distance(a) - distance(b)).map(row => this.plan(row.algorithm, row.budget))
      .find(params => !this.#answers.has(JSON.stringify(['stores', params])));
  }

  // mend replaces what the source does not offer by the default.
  #mend() {
    const {state, defaults} = this;
    if (!this.overview.budgets.includes(state.budget)) state.budget = defaults.budget;
    for (const side of ['upper', 'lower']) {
      if (!this.algorithms().includes(state[side])) state[side] = defaults[side];
    }
  }
}
