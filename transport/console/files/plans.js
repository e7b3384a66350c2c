// How history is split into stores.
import {change, get} from './api.js';
import {ask} from './dialog.js';
import {h} from './dom.js';
import {bytes, count, plural} from './format.js';
import {live} from './live.js';
import {showFilters} from './readers_page.js';
import {column, table} from './table.js';
import {param, remember} from './url.js';
import {pager, view} from './view.js';
import {badge, button, empty, form, input, name} from './widgets.js';

const maxStores = 100; // rows of one partition

/** plansView is a view of the split partitions, or of the stores of the one that the URL names. */
export function plansView(signal) {
  let cursor = {back: []};
  const choose = partition => {
    remember({partition});
    [controls.elements.partition.value, cursor] = [partition, {back: []}];
    plans.load();
  };
  const controls = form('row pad controls', values => choose(values.partition),
    input('Partition, or a topic in it', {name: 'partition', value: param('partition')}),
    h('button', 'Apply'));
  const show = ({partitions, next}) => {
    if (partitions.length === 0) return nothing();
    const buttons = pager(cursor, next, plans.load);
    return [param('partition') ? showStores(partitions[0]) : showPartitions(partitions, choose),
      buttons && h('div.pager', buttons)];
  };
  const plans = view({
    title: 'Split plans', tools: button('Plan now', () => planNow(signal)), controls, show,
    request: () => get('v1/plan',
      {partition: param('partition'), limit: param('partition') ? 1 : 20, after: cursor.after}),
    rows: answer => answer.partitions, every_ms: 5000,
  }, signal);
  return plans;
}

const seqs = p => `${count(p.first_seq)} to ${count(p.last_seq)}`;

const showPartitions = (partitions, choose) => table([
  column('Partition', p => button(name(p.partition), () => choose(p.partition), 'quiet'), 'cut'),
  column('State', p => p.written ? badge('written', 'good') : badge('being written', 'warn')),
  column('Generation', p => p.generation, 'number'),
  column('Seq', seqs, 'number'),
  column('Stores', p => count(p.stores.length), 'number'),
  column('Bytes', p => bytes(p.stores.reduce((sum, s) => sum + s.bytes, 0)), 'number'),
], partitions, {label: 'Partitions', key: p => `${p.generation} ${p.partition}`});

const showStores = p => [
  table([
    column('Store', s => s.store),
    column('Prefixes', s => showFilters(s.prefixes), 'wrap'),
    column('Messages', s => count(s.messages), 'number'),
    column('Bytes', s => bytes(s.bytes), 'number'),
  ], p.stores.toSorted((a, b) => b.bytes - a.bytes).slice(0, maxStores), {label: 'Stores'}),
  h('p.pager.muted', `Generation ${p.generation}, seq ${seqs(p)}: the largest ` +
    `${Math.min(maxStores, p.stores.length)} of ${plural(p.stores.length, 'store')}`),
];

const nothing = () => empty('Nothing is split yet', 'Old windows are sorted into stores by topic. ',
  h('a', {href: '#/lab'}, 'The lab'), ' shows what a plan would gain.');

const planNow = signal => ask({
  title: 'Plan now?', verb: 'Plan',
  plan: () => ({
    say: [`Of ${plural(live.status.history?.windows, 'sealed window')}, the leader plans ` +
      'those that have no plan yet. Every node then rewrites them into stores in the ' +
      'background, which takes disk and processor time. No message changes.'],
    request: change('POST', 'v1/plan'),
  }),
  done: ({generations}) => generations.map(g => `Generation ${g.generation} has the windows ` +
    `${g.first_window} to ${g.last_window}, and splits ${plural(g.split_partitions, 'partition')}.`)
    .join(' ') || 'There was nothing to plan.',
}, signal);
