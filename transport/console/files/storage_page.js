// What is on disk: retention, snapshots, split plans, and the check of all of it.
import {change, get} from './api.js';
import {ask} from './dialog.js';
import {h} from './dom.js';
import {bytes, count, duration, plural, time} from './format.js';
import {live, nodeName} from './live.js';
import {plansView} from './plans.js';
import {column, table} from './table.js';
import {param} from './url.js';
import {verifyPanel} from './verify.js';
import {nodeMenu, view} from './view.js';
import {button, empty, facts, heading, name} from './widgets.js';

/** show fills root with the page. */
export function show(root, params, signal) {
  const retention = view({
    title: 'Retention', request: () => get('v1/retention'), show: showRetention, rows: r => [r],
  }, signal);
  const snapshots = view({
    title: 'Snapshots', request: () => get('v1/snapshots', {node: param('node')}),
    tools: [nodeMenu(() => snapshots.load()), button('Take a snapshot', () => snapshot(signal))],
    show: showSnapshots, rows: answer => answer.snapshots,
  }, signal);
  root.append(heading('Storage', 'What the nodes keep on disk, and whether they agree on it.'),
    h('div.columns', retention.element, verifyPanel(signal)), snapshots.element,
    plansView(signal).element);
}

const limit = (n, format) => n ? format(n) : h('span.muted', 'no limit');

const showRetention = r => h('div.pad', facts([
  ['Age', limit(r.age_ms, duration)],
  ['Size', limit(r.bytes, bytes)],
  ['Messages', limit(r.count, count)],
  ['Kept now', r.last_seq && r.last_seq >= r.first_seq ?
    `seq ${count(r.first_seq)} to ${count(r.last_seq)}` : 'no message'],
  r.holders?.length > 0 && ['Held up by', r.holders.slice(0, 20).map(holder =>
    h('div', `${holder.kind} `, h('a', {href: '#/readers'}, name(holder.name))))],
]));

const showSnapshots = ({snapshots}) => snapshots.length === 0 ?
  empty('No snapshot yet', 'A node takes one when its log has grown. You can take one now.') :
  table([
    column('Taken', s => time(s.time)),
    column('Id', s => name(s.id), 'cut'),
    column('Up to seq', s => count(s.seq), 'number'),
    column('Log index', s => count(s.index), 'number'),
    column('State', s => bytes(s.state_bytes), 'number'),
    column('History', s => `${bytes(s.history_bytes)} in ${plural(s.history_files, 'file')}`,
      'number'),
  ], snapshots, {label: 'Snapshots', key: s => s.id});

function snapshot(signal) {
  const node = nodeName(param('node', live.status.node_id));
  const request = change('POST', 'v1/snapshot', undefined, {node: param('node')});
  ask({
    title: `Take a snapshot of ${node}?`, verb: 'Take snapshot',
    plan: () => ({
      say: [`Node ${node} saves its state at seq ${count(live.status.applied_seq)} or later, and ` +
        'shortens its log. Publishes go on. No message is dropped.'],
      request: {...request, limit_ms: 600_000},
    }),
    done: s => `The snapshot has all messages up to seq ${count(s.seq)}.`,
  }, signal);
}
