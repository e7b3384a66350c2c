// Searches a part of the stream, in short requests that the user can stop at any time.
import {call, get} from './api.js';
import {h} from './dom.js';
import {bytes, count, percent, place, plural} from './format.js';
import {inspector} from './inspector.js';
import {messageTable, previewBytes} from './message_table.js';
import {param, remember} from './url.js';
import {view} from './view.js';
import {button, empty, field, form, heading, input, name, select} from './widgets.js';

const pageRows = 100; // a search stops when it has found so many
const inputs = [
  ['filter', 'Topic or subtree', '**'],
  ['from', 'From (seq, time or -5m)', 'first'],
  ['to', 'To', 'now'],
  ['topic', 'Topic contains'],
  ['text', 'Payload or header contains'],
  ['key', 'JSON has the key', 'order.id'],
  ['value', 'with the value'],
];

/** show fills root with the page. */
export function show(root, params, signal) {
  let search = begin(params.size > 0);
  const set = changes => {
    search = {...search, ...changes};
    results.load();
    results.draw();
  };
  const fetch = async signal => {
    if (!search.running) return search;
    const limit = pageRows - search.messages.length;
    const request = get('v1/search', {...search.query, limit, after: search.next});
    const answer = await call(request, signal).catch(error => {
      if (!signal.aborted && error.code !== 'no_answer') search.error = error; // do not ask again
      throw error;
    });
    setTimeout(() => signal.aborted || search.running && results.refresh());
    return search = advance(search, answer);
  };
  const {element, open} = inspector(() => results.draw(), signal);
  const results = view({
    title: 'Results', request: () => get('v1/search', search.query), rows: s => s.messages,
    fetch: signal => search.error ? Promise.reject(search.error) : fetch(signal),
    show: () => showSearch(search, set, open),
  }, signal);
  const submit = values => {
    remember(values);
    search = begin(false);
    set({running: true});
  };
  root.append(heading('Search', 'Name a part of the stream. All conditions must hold.'),
    searchForm(submit), h('div.split', results.element, element));
}

function searchForm(submit) {
  const fields = inputs.map(([name, label, placeholder]) =>
    input(label, {name, placeholder, value: param(name)}));
  const orders = {newest: 'Newest first', oldest: 'Oldest first'};
  return form('panel pad search', submit, fields.slice(0, 3),
    field('Order', select(orders, param('order'), {name: 'order'})), fields.slice(3),
    h('button.primary', 'Search'));
}

// begin returns the state of a search for what the URL says.
function begin(running) {
  const query = {
    ...Object.fromEntries(inputs.map(([name]) => [name, param(name)])),
    filter: param('filter', '**'), from: place(param('from')), to: place(param('to')),
    order: param('order', 'newest'), preview: previewBytes,
  };
  return {query, running, messages: [], earlier: 0, scanned: 0, scannedBytes: 0};
}

function advance(search, {next, first_seq, last_seq, left, ...answer}) {
  const messages = [...search.messages, ...answer.messages];
  return {
    ...search, messages, next, scope: {first_seq, last_seq, left},
    running: !!next && messages.length < pageRows,
    scanned: search.scanned + answer.scanned_messages,
    scannedBytes: search.scannedBytes + answer.scanned_bytes,
  };
}

function showSearch(search, set, open) {
  const {scope, messages, next, earlier} = search;
  if (!scope && search.running) return !search.error && h('p.pad.muted', 'Searching…');
  if (!scope) {
    return empty('Nothing searched yet',
      'A subtree or a span of time makes a search faster. You can stop it at any moment.');
  }
  return [
    showProgress(search, set),
    messages.length > 0 ? messageTable(messages, open) : !next &&
      empty(earlier ? 'No more matches' : 'No message matches', 'Widen the scope. Case matters.'),
  ];
}

function showProgress({query, scope, running, next, messages, earlier, ...sums}, set) {
  const size = scope.last_seq - scope.first_seq + 1;
  const share = next ? 1 - scope.left / size : 1;
  const nextPage = () => set({running: true, messages: [], earlier: earlier + messages.length});
  return h('div.progress',
    h('div.row', h('p.grow', h('strong', running ? 'Searching' : next ? 'Stopped' : 'Done'), ' · ',
      name(query.filter), size > 0 ? `, seq ${count(scope.first_seq)} to ${count(scope.last_seq)}` :
        ', no messages', `, ${query.order} first`),
    running ? button('Stop', () => set({running: false})) : next && (messages.length < pageRows ?
      button('Continue', () => set({running: true})) : button(`Next ${pageRows}`, nextPage))),
    h('progress', {value: share, 'aria-label': 'Share of the scope that was searched'}),
    h('p.muted', `${count(earlier + messages.length)} found in ${percent(share)} of the scope · ` +
      `${plural(sums.scanned, 'message')} and ${bytes(sums.scannedBytes)} read`));
}
