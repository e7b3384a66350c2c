// The split lab: lays ways to split topics into stores side by side.
//
// Its answers come from a source, which has:
//   ask(route, params, signal)       the answer of a route below /v1/lab, such as '' or 'cells'
//   footer(route, params, ...tools)  the foot of a panel
//   refresh(signal)                  makes a node copy its volumes again
//   topics                           optional: how many the node has now
//   isStatic                         true if there is no server
import {keepDrawn} from './chart.js';
import {h, onRedraw, render} from './dom.js';
import {bytes, clock, plural, visible} from './format.js';
import {rowOf} from './lab_cells.js';
import {drawCurve} from './lab_curve.js';
import {palette} from './lab_ink.js';
import {lens} from './lab_lens.js';
import {Model} from './lab_model.js';
import {picture, zoomTo} from './lab_picture.js';
import {searchBox} from './lab_search.js';
import {figureRows, figures, partRows, parts, reading} from './lab_tables.js';
import {exportButtons} from './share.js';
import {link, remember, route} from './url.js';
import {button, empty, heading, note, panel, select} from './widgets.js';

const poll_ms = 500;

const head = (...tools) => heading('Split lab',
  'History is kept in stores, and a reader reads each store that has one of its topics. So it ' +
  'matters which topics share a store. Here are ways to decide that, side by side.', ...tools);

const failure = (error, ...tools) => note('bad', visible(error.message), ' ', tools);

/** showLab fills element with the lab. params are those of the URL. signal ends it. */
export async function showLab(element, source, params, signal) {
  const own = new AbortController(), both = AbortSignal.any([signal, own.signal]);
  const restart = () => {
    if (both.aborted) return;
    own.abort();
    showLab(element, {...source, topics: 0}, route().params, signal); // renews a copy only once
  };
  const page = h('div.stack.lab', head(), empty('Sorting the topics…',
    'A million of them take a few seconds.'));
  element.replaceChildren(page);
  const index = Number(params.get('source')) || undefined;
  const overview = await source.ask('', {source: index}, both).catch(error => error);
  if (both.aborted) return;
  if (overview instanceof Error) {
    return page.lastChild.replaceWith(failure(overview, button('Try again', () => {
      remember({source: ''});
      restart();
    }, 'quiet')));
  }
  if (source.topics > 2 * overview.topics) return source.refresh(both).then(restart, restart);
  const lab = new Model(source, overview, params, both, {onstale: restart});
  page.replaceChildren(head(sourceTools(lab, restart, both)));
  if (overview.topics > 0) return fill(page, lab, both);
  page.append(h('div.panel', empty('No topics yet', 'Publish some messages, and copy the volumes ',
    'again. Or run “cantus lab” to see the lab with a recorded stream.')));
}

// sourceTools name the source, and offer the others or a new copy.
function sourceTools(lab, restart, signal) {
  const {sources, taken, topics, partitions, bytes: size} = lab.overview;
  const refresh = () => lab.source.refresh(signal).then(restart, restart);
  const onchange = event => location.assign(link(route().path,
    {...lab.params(), source: event.target.value, zoom: '', skip: '', count: '', pick: '',
      marks: ''}));
  const names = sources.map(name => visible(name));
  return h('div.lab-source',
    h('div.row', names.length === 1 ? h('b', taken ? `This cluster at ${clock(taken)}` : names) :
      select(names, String(lab.state.source), {'aria-label': 'Recording', onchange}),
    taken && button('Copy the volumes again', refresh, 'quiet')),
    h('p', `${plural(topics, 'topic')} · ${plural(partitions, 'partition')} · ${bytes(size)}`));
}

// slider returns {element, show(error)} for the budget and for the progress of the server.
function slider(lab) {
  const {budgets} = lab.overview;
  const range = h('input', {type: 'range', id: 'budget', max: budgets.length - 1,
    value: budgets.indexOf(lab.state.budget),
    oninput: () => lab.set({budget: budgets[range.value]})});
  const value = h('span'), status = h('div.lab-progress');
  return {
    element: h('div.panel.lab-slider',
      h('label', {for: 'budget'}, h('span.muted', 'Budget'), value),
      h('div', range, h('div.lab-stops', {'aria-hidden': 'true'}, budgets.map(b => h('span', b)))),
      status),
    show(error) {
      const {done, steps, doing} = lab.overview.progress;
      range.ariaValueText = `${plural(lab.state.budget, 'store')} for each partition`;
      render(value, h('b', plural(lab.state.budget, 'store')), ' a partition');
      render(status, error ? failure(error) : doing ?
        [h('progress', {value: done, max: steps, 'aria-label': 'Planning'}), h('p', `${doing}…`)] :
        h('p', 'A partition is all topics with the same first two segments.'));
    },
  };
}

// fill adds the panels to the page, and keeps them up to date.
function fill(page, lab, signal) {
  lab.ink = palette();
  onRedraw(() => lab.ink = palette(), signal); // before the canvases are drawn
  const box = () => h('div'), body = () => h('div.lab-body');
  const ui = {
    page, slider: slider(lab), picture: picture(lab, signal), lens: lens(lab),
    curve: h('canvas.lab-curve', {role: 'img',
      'aria-label': 'Read cost against stores. The table “Figures” has the marked points.'}),
    problem: box(), pictureFoot: box(), lensFoot: box(),
    reading: body(), figures: body(), parts: body(),
  };
  page.append(ui.slider.element,
    panel('Which topics share a store', searchBox(lab), h('p.lab-remark.lab-lead',
      'Each row is a level of the topic tree, and a box is as wide as its bytes. Where the ',
      'colour changes, the plan cuts. Beside it are the stores by size: small ones are cheap ',
      'to read.'), ui.problem, ui.picture.element, ui.pictureFoot),
    h('div.columns',
      panel('What more stores buy', h('span.muted', 'The dots mark the budget'),
        h('div.pad', ui.curve)),
      panel('What one reader reads', null, ui.reading)),
    panel('Figures', null, ui.figures),
    h('div.columns', panel('Lens: your own reads', null, ui.lens.element, ui.lensFoot),
      panel('Parts of the picture', null, ui.parts)));
  keepDrawn(ui.curve, () => showCurve(lab, ui), signal);
  lab.onchange = changes => {
    if (changes.pick) ui.lens.suggest(changes.pick);
    showPicture(lab, ui);
    showFigures(lab, ui);
    showReading(lab, ui);
    showLens(lab, ui);
  };
  lab.onchange(lab.state);
  follow(lab, ui, signal);
}

// follow asks for the figures until the server has computed all.
async function follow(lab, ui, signal) {
  while (lab.overview.progress.doing && !signal.aborted) {
    await new Promise(resolve => setTimeout(resolve, poll_ms));
    if (document.hidden) continue;
    const error = await lab.ask('', {}, signal).then(next => void (lab.overview = next), e => e);
    if (signal.aborted) return;
    showFigures(lab, ui, error);
    if (ui.page.ariaBusy === 'false') ui.lacksRow ? showPicture(lab, ui) : lab.prefetch();
    if (ui.lacksCosts) showReading(lab, ui);
  }
}

function showCurve({ink, overview: {rows}, state: {budget, upper, lower}}, ui) {
  drawCurve(ui.curve, ink, {rows, budget, chosen: [upper, lower]});
}

function showFigures(lab, ui, error) {
  showCurve(lab, ui);
  ui.slider.show(error);
  render(ui.figures, figures(lab), lab.source.footer('', lab.request(),
    exportButtons('split-figures', () => figureRows(lab))));
}

const lensParams = ({state}) => ({budget: state.budget, mark: state.marks});

async function planOf(lab, algorithm, signal) {
  const known = () => rowOf(lab.overview.rows, algorithm, lab.state.budget);
  if (known()?.problem) throw new Error(`No ${algorithm} here: ${known().problem}.`);
  const weighed = algorithm === 'lens' && await lab.recall('lens', lensParams(lab), signal);
  const paint = await lab.recall('stores', lab.plan(algorithm), signal);
  return {paint, row: weighed.row ?? known()};
}

async function showPicture(lab, ui) {
  const signal = lab.turn('picture'), {upper, lower} = lab.state;
  ui.page.ariaBusy = 'true';
  const [cut, ...plans] = await Promise.all([
    lab.recall('cells', lab.zoom(), signal), planOf(lab, upper, signal), planOf(lab, lower, signal),
  ].map(answer => answer.catch(error => ({error}))));
  if (signal.aborted) return;
  ui.page.ariaBusy = 'false';
  ui.lacksRow = plans.some(plan => plan.paint && !plan.row);
  ui.picture.element.hidden = ui.parts.hidden = !!cut.error;
  render(ui.problem, cut.error && h('div.pad', failure(cut.error,
    button('Show all topics', () => lab.go(zoomTo({filter: '**'})), 'quiet'))));
  if (cut.error) return;
  ui.picture.show(cut.cells, plans);
  const rows = partRows(cut.cells, plans);
  render(ui.pictureFoot, lab.source.footer('stores', lab.request(lab.plan(lower))));
  render(ui.parts, parts(lab, rows),
    lab.source.footer('cells', lab.request(lab.zoom()), exportButtons('split-parts', () => rows)));
  lab.prefetch();
}

async function showReading(lab, ui) {
  const signal = lab.turn('reading'), filter = lab.state.pick;
  ui.lacksCosts = false;
  if (!filter) {
    return render(ui.reading, empty('Pick a topic', 'Click one in the picture, or find it by its ',
      'name, to see what its reader has to read with each algorithm.'));
  }
  const params = {filter, ...lensParams(lab)}, early = lab.overview.progress.doing;
  const answer = await lab.ask('reading', params, signal).catch(error => error);
  if (signal.aborted) return;
  ui.lacksCosts = answer.costs?.length < lab.algorithms().length;
  if (ui.lacksCosts && early && !lab.overview.progress.doing) return showReading(lab, ui);
  render(ui.reading, answer.costs ? reading(lab, filter, answer) : h('div.pad', failure(answer)),
    lab.source.footer('reading', lab.request(params)));
}

async function showLens(lab, ui) {
  const signal = lab.turn('lens'), marked = lab.state.marks.length > 0;
  ui.lens.show();
  render(ui.lensFoot, marked && lab.source.footer('lens', lab.request(lensParams(lab))));
  const weighed = marked && await lab.recall('lens', lensParams(lab), signal).catch(e => e);
  if (marked && !signal.aborted) ui.lens.show(weighed);
}
