// The actions that change the members or the leader.
import {change} from './api.js';
import {ask} from './dialog.js';
import {h} from './dom.js';
import {count, plural, visible} from './format.js';
import {live, nodeName} from './live.js';
import {field, input, note, select} from './widgets.js';

/** isMember reports whether a node belongs to the cluster. */
export const isMember = node => !['new', 'left'].includes(node.role);

const voters = () => live.status.nodes.filter(n => ['leader', 'follower'].includes(n.role));

// afterwards says what a cluster of these voters can lose.
function afterwards(voters) {
  const quorum = Math.floor(voters.length / 2) + 1;
  const spare = voters.filter(n => n.healthy).length - quorum;
  const start = `Afterwards the cluster has ${plural(voters.length, 'voter')}, and`;
  if (spare > 0) return `${start} can lose ${plural(spare, 'node')} without stopping publishes.`;
  if (spare === 0) return note('warn', `${start} can lose none: if one fails, publishes stop.`);
  return note('bad', `${start} fewer than the ${quorum} that it needs are healthy.`);
}

/** transferLeader makes a follower the leader. */
export const transferLeader = (node, signal) => ask({
  title: `Make ${nodeName(node.id)} the leader?`, verb: 'Transfer',
  plan: () => ({
    say: [`Node ${nodeName(live.status.leader)} hands the leadership to ${nodeName(node.id)}, ` +
      `which is ${count(node.lag_entries)} entries behind. Publishes wait for a moment, and none ` +
      'is lost.', !node.healthy && note('warn', 'That node is not healthy, so this may fail.')],
    request: change('POST', 'v1/leader/transfer', {to: node.id}),
  }),
  done: r => r.leader === node.id ? `Node ${nodeName(r.leader)} leads, in term ${r.term}.` :
    'The leadership is handed over. The list shows who leads.', // the node has not heard it yet
}, signal);

/** removeNode removes a member. */
export function removeNode(node, signal) {
  const name = nodeName(node.id);
  const request = change('DELETE', `v1/nodes/${encodeURIComponent(node.id)}`);
  const say = () => [
    `Node ${name} (${visible(node.id)}) leaves the cluster and stays idle. To let it join ` +
      'again, stop it and empty its data folder.',
    node.role === 'leader' && 'It is the leader, so another node takes over.',
    node.id === live.status.node_id && 'It serves this page: continue on another node.',
    afterwards(voters().filter(n => n.id !== node.id)),
  ];
  ask({
    title: `Remove node ${name}?`, verb: 'Remove', danger: true,
    plan: () => ({say: say(), request}),
    done: () => `Node ${name} is removed.`,
  }, signal);
}

/** addNode adds a node that runs. node has what is known of it. */
export const addNode = (node, signal) => ask({
  title: 'Add a node?', verb: 'Add',
  fields: [
    h('p.muted', 'A node that has a member in its join list is added automatically.'),
    input('Id, as in the status of the new node', {name: 'id', value: node.id, required: true}),
    input('Raft address', {name: 'raft_addr', value: node.raft_addr, required: true,
      placeholder: '10.0.0.4:4792'}),
    field('Role', select({voter: 'Voter', replica: 'Read replica'}, 'voter', {name: 'role'})),
  ],
  plan: ({id, raft_addr, role}) => id && raft_addr && {
    say: [`Node ${nodeName(id)} at ${visible(raft_addr)} gets a copy of the stream, and ` +
      (role === 'voter' ? 'becomes a voter.' : 'serves readers. It never votes.'),
    afterwards(role === 'voter' ? [...voters(), {healthy: true}] : voters())],
    request: change('POST', 'v1/nodes', {id, raft_addr, voter: role === 'voter'}),
  } || null,
  done: () => 'The node is added. The list shows how it catches up.',
}, signal);
