// Who reads the stream: readers, processors and groups.
import {get} from './api.js';
import {h} from './dom.js';
import {count, duration, plural} from './format.js';
import {now} from './live.js';
import {removeProcessor, rewindProcessor} from './reader_actions.js';
import {column, table} from './table.js';
import {link, param} from './url.js';
import {nodeMenu, pager, view} from './view.js';
import {badge, button, empty, heading, name} from './widgets.js';

const pageRows = 50;

/** show fills root with the page. */
export function show(root, params, signal) {
  const readers = view({
    title: 'Subscriptions', tools: nodeMenu(() => readers.load()),
    request: () => get('v1/readers', {node: param('node'), limit: pageRows}),
    show: showReaders, rows: answer => answer.readers,
  }, signal);
  root.append(
    heading('Readers', 'Lag is the number of messages after a position, matching or not.'),
    readers.element,
    named('Processors', processorColumns(signal), signal,
      'A processor counts each message exactly once. Programs open one with Client.Processor.'),
    named('Groups', groupColumns, signal,
      'A group hands messages out to workers. Programs begin one with Client.Join.'));
}

/** showFilters shows the first of `total` filters. */
export const showFilters = (filters, total = filters.length) =>
  [name(filters.slice(0, 3).join(', ')), total > 3 && ` and ${count(total - 3)} more`];

const place = [
  column('At seq', row => h('span', {title: row.position}, count(row.seq)), 'number'),
  column('Lag', row => count(row.lag), 'number'),
];
const holds = row => row.holds_retention && [' ', badge('holds retention', 'warn')];

const showReaders = ({readers, total}) => total === 0 ?
  empty('Nobody reads from this node', 'Try ', h('code', "cantus sub '**'"), ' in a terminal.') : [
    table([
      column('Client', r => name(r.client)),
      column('Protocol', r => r.protocol),
      column('Filters', r => showFilters(r.filters, r.filter_count), 'cut'),
      ...place,
    ], readers, {label: 'Subscriptions'}),
    h('p.pager.muted', `${readers.length} of ${plural(total, 'subscription')}, slowest first. ` +
      'A reader owns its position, so it cannot be set from here.'),
  ];

const processorColumns = signal => [
  column('Name', p => [name(p.name), holds(p)]),
  column('Filters', p => showFilters(p.filters), 'cut'),
  ...place,
  column('Epoch', p => count(p.epoch), 'number'),
  column('Checkpoints', p => `${p.checkpoints.length} of ${p.keep}`, 'number'),
  column('Changed', p => `${duration(Math.max(1000, now() - Date.parse(p.changed)))} ago`,
    'number'),
  column(null, p => [button('Set position', () => rewindProcessor(p, signal), 'quiet'),
    button('Remove', () => removeProcessor(p, signal), 'quiet')], 'number'),
];

const groupColumns = [
  column('Name', g => [h('a', {href: link('/group', {name: g.name})}, name(g.name)), holds(g)]),
  column('Filters', g => showFilters(g.settings.filters), 'cut'),
  ...place,
  column('Members', g => count(g.members.length), 'number'),
  column('In flight', g => count(g.in_flight), 'number'),
  column('Ready', g => count(g.ready), 'number'),
  column('Dead', g => g.dead ? badge(count(g.dead), 'bad') : 0, 'number'),
];

// named is a panel of processors or groups. The node sends all of them, so it is paged here.
function named(title, columns, signal, advice) {
  const kind = title.toLowerCase(), cursor = {after: 0, back: []};
  const rows = answer => answer[kind].slice(cursor.after ?? 0).slice(0, pageRows);
  const show = answer => {
    if (answer[kind].length === 0) return empty(`No ${kind}`, advice);
    const next = (cursor.after ?? 0) + pageRows;
    const buttons = pager(cursor, next < answer[kind].length && next, list.draw);
    return [table(columns, rows(answer), {label: title, key: row => row.name}),
      buttons && h('div.pager', buttons)];
  };
  const list = view({title, request: () => get(`v1/${kind}`), show, rows}, signal);
  return list.element;
}
