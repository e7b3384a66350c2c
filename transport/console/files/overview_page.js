// The first page: health, traffic, the newest messages, and a form to publish one.
import {chartsView} from './charts_page.js';
import {h, render} from './dom.js';
import {bytes, count, plural} from './format.js';
import {showHealth, showProblems} from './health.js';
import {live, nodeName, onLive} from './live.js';
import {publishForm} from './publish_form.js';
import {tailView} from './tail.js';
import {link} from './url.js';
import {heading, panel, stats} from './widgets.js';

const titles = {
  healthy: 'The cluster is healthy',
  degraded: 'The cluster works, but needs attention',
  down: 'The cluster is down',
  waiting: 'This node waits for its cluster',
};

/** show fills root with the page. */
export function show(root, params, signal) {
  const top = h('div.stack');
  const draw = () => render(top, summary(live.status));
  onLive('status', draw, signal);
  onLive('down', draw, signal);
  const open = message => location.hash = link('/messages', {seq: message.seq});
  const draft = {topic: 'hello/world', payload: '{"greeting": "Hello"}'};
  const tools = h('a', {href: '#/charts'}, 'All charts');
  root.append(top,
    h('div.split', tailView({cap: () => 7, open, brief: true}, signal).element,
      panel('Publish', h('a', {href: '#/publish'}, 'With headers'), publishForm(draft, true))),
    chartsView({title: 'Traffic', only: ['messages', 'topics'], tools}, signal).element);
}

function summary(s) {
  const tolerance = s.summary.find(line => line.name === 'can lose')?.text;
  const nodes = s.nodes.slice(0, 7).map(n =>
    h('a', {href: '#/nodes'}, showHealth(n, `${nodeName(n.id)}: ${n.health}`)));
  const left = s.nodes.some(n => n.id === s.node_id && n.role === 'left');
  const [title, about] = live.down ? ['The health of the cluster is unknown'] :
    left ? ['This node has left the cluster', 'Open the console of another node.'] :
    [titles[s.state], `It can lose ${tolerance}.`];
  return [
    heading(title, about, h('div.row.members', nodes)),
    h('div.panel', stats([
      ['Messages kept', count(s.applied_seq && s.applied_seq - s.first_seq + 1),
        s.applied_seq ? `up to seq ${count(s.applied_seq)}` : 'none published yet'],
      ['Topics', count(s.topics), h('a', {href: '#/topics'}, 'Open the tree')],
      ['History here', bytes(s.history?.bytes),
        s.history ? `in ${plural(s.history.files, 'file')}` : 'not kept'],
      ['Leader', s.leader ? nodeName(s.leader) : 'none', `term ${s.term}`],
    ])),
    showProblems(s),
  ];
}
