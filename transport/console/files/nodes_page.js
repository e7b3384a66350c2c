// The nodes of the cluster, and its status.
import {h} from './dom.js';
import {bytes, count, duration, visible} from './format.js';
import {showHealth, showProblems} from './health.js';
import {live, nodeName} from './live.js';
import {addNode, isMember, removeNode, transferLeader} from './node_actions.js';
import {column, table} from './table.js';
import {statusView} from './view.js';
import {badge, button, facts, heading} from './widgets.js';

/** show fills root with the page. */
export function show(root, params, signal) {
  const nodes = statusView({
    title: 'Members', tools: button('Add a node', () => addNode({}, signal)), rows: s => s.nodes,
    show: s => [h('div.notes', showProblems(s)),
      table(columns(signal), s.nodes, {label: 'Nodes', key: n => n.id})],
  }, signal);
  const summary = statusView({
    title: 'Status', rows: s => s.summary,
    show: s => h('div.pad', facts(s.summary.map(line =>
      [line.name, visible(line.text).replace('problems below', 'problems above')]))),
  }, signal);
  root.append(heading('Nodes', `As node ${nodeName(live.status.node_id)} sees them.`),
    nodes.element, summary.element);
}

const lines = (first, second) => h('div.lines', h('div', first), h('small.muted', second));
const known = (n, text) => n.absence ? '–' : text;

const columns = signal => [
  column('Node', n => lines(
    h('a', {href: !!n.http_addr && `http://${n.http_addr}/#/nodes`, title: n.id}, nodeName(n.id)),
    visible(`${n.client_addr} · ${n.id.slice(0, 8)}`))),
  column('Role', n => n.role === 'leader' ? badge('leader', 'accent') : n.role),
  column('Health', n => lines(showHealth(n), visible(n.problem ?? n.absence ?? '')), 'wrap'),
  column('Seq', n => known(n, count(n.applied_seq)), 'number'),
  column('Lag', n => known(n, lines(`${count(n.lag_entries)} entries`, n.role !== 'leader' &&
    n.last_contact_ms >= 0 && `heard ${duration(n.last_contact_ms)} ago`)), 'number'),
  column('Disk', n => lines(bytes(n.history_bytes ?? (n.disk_free_bytes && 0)),
    n.disk_free_bytes != null && `${bytes(n.disk_free_bytes)} free`), 'number'),
  column('Version', n => h('div.version', visible(n.version))),
  column(null, n => [
    n.role === 'follower' && button('Make leader', () => transferLeader(n, signal), 'quiet'),
    n.role === 'new' && button('Add', () => addNode(n, signal), 'quiet'),
    isMember(n) && live.status.nodes.filter(isMember).length > 1 &&
      button('Remove', () => removeNode(n, signal), 'quiet'),
  ], 'number'),
];
