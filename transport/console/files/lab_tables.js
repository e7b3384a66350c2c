// The tables of the lab: the figures, the parts of the picture, and what one reader reads.
import {h} from './dom.js';
import {bytes, count, duration, plural} from './format.js';
import {factor, label, rowOf, title} from './lab_cells.js';
import {open} from './lab_picture.js';
import {column, table} from './table.js';
import {button, name} from './widgets.js';

const hundredths =
  new Intl.NumberFormat('en', {minimumFractionDigits: 2, maximumFractionDigits: 2});

const isShown = (lab, algorithm) => [lab.state.upper, lab.state.lower].includes(algorithm);

/** figureRows returns the row of each algorithm for the budget. It may have only its name. */
export const figureRows = ({overview: {algorithms, rows}, state}) =>
  algorithms.map(algorithm => rowOf(rows, algorithm, state.budget) ?? {algorithm});

/** figures is the table of "cantus bench split". */
export function figures(lab) {
  const {taken, progress} = lab.overview;
  const figure = (head, cell) =>
    column(head, r => r.problem ? '–' : r.stores == null ? '…' : cell(r), 'number');
  const churn = r => r.churn != null ? `${hundredths.format(r.churn * 100)}%` :
    taken || !progress.doing ? h('span.muted', 'not known') : '…';
  const rows = figureRows(lab);
  return [
    table([
      column('Algorithm', r => r.algorithm),
      figure('Stores', r => count(r.stores)),
      figure('Amplification', r => h('b', factor(r.amplification))),
      figure('With subtrees', r => factor(r.all_amplification)),
      figure('Largest store', r => bytes(r.max_store_bytes)),
      figure('Mean fan-in', r => hundredths.format(r.fan_in_mean)),
      figure('Most fan-in', r => count(r.fan_in_max)),
      figure('Churn a day', churn),
      figure('Time to plan', r => duration(Math.round(r.plan_ms * 10) / 10)),
    ], rows, {label: 'Figures', current: r => isShown(lab, r.algorithm)}),
    h('p.lab-remark', '“optimum” is the best with equal budgets, as adaptive-even has them. The ',
      'yardstick of adaptive is “optimum-shared”.'),
    h('p.lab-remark', 'Amplification is the bytes read for each byte wanted, if every topic is ',
      'read once; “with subtrees” adds a read of every subtree. Fan-in is the number of stores ',
      'that a read of a subtree merges. Churn is the share of bytes that change their store from ',
      'one day’s plan to the next',
      taken ? ': a node has only the totals of its topics, so it takes a recording to know. ' :
        ', over the last seven days. ',
      rows.filter(r => r.problem).map(r => `No ${r.algorithm} here: ${r.problem}. `)),
  ];
}

/** partRows returns the parts of the first cell, the largest first. */
export const partRows = (cells, plans) => cells
  .flatMap((cell, i) => cell.level !== 1 ? [] : {
    ...cell,
    upper_stores: plans[0].paint?.counts[i], upper_read_bytes: plans[0].paint?.read_bytes[i],
    lower_stores: plans[1].paint?.counts[i], lower_read_bytes: plans[1].paint?.read_bytes[i],
  }).sort((a, b) => b.bytes - a.bytes);

const fewParts = 8;

/** parts is the twin of the picture, for the keyboard and for screen readers. */
export function parts(lab, rows) {
  const cost = side => column(lab.state[side], r => r[`${side}_stores`] == null ? '–' : [
    factor(r[`${side}_read_bytes`] / r.bytes),
    h('span.muted', ` in ${count(r[`${side}_stores`])}`)], 'number');
  const all = lab.state.parts === 'all';
  return [
    table([
      column('Part', r => button(h('bdi', r.count ? title(r) : label(r)), () => lab.go(open(r)),
        'quiet', {title: title(r)}), 'cut'),
      column('Topics', r => count(r.topics), 'number'),
      column('Size', r => bytes(r.bytes), 'number'),
      cost('upper'), cost('lower'),
    ], all ? rows : rows.slice(0, fewParts),
    {label: 'Parts of the picture', current: r => !r.count && r.filter === lab.state.pick}),
    h('p.lab-remark', 'What a reader of each part reads, and in how many stores. ',
      rows.length > fewParts && button(all ? 'Show the largest' : `Show all ${count(rows.length)}`,
        () => lab.set({parts: all ? '' : 'all'}), 'quiet')),
  ];
}

/** reading shows what a reader of a filter reads with each algorithm, against what it wants. */
export function reading(lab, filter, {wanted_bytes: wanted, topics, costs}) {
  const most = Math.max(1, ...costs.map(c => c.read_bytes));
  const bar = c => h('div.lab-bar', {style: {width: `${100 * c.read_bytes / most}%`}},
    h('i', {style: {width: `${100 * wanted / Math.max(1, c.read_bytes)}%`}}));
  return [
    h('p.pad.lab-wants', 'A reader of ', name(filter), ' wants ', h('b', bytes(wanted)),
      topics > 1 && ` of ${plural(topics, 'topic')}`, '.'),
    table([
      column('Algorithm', c => c.algorithm),
      column('Wanted, and the rest', bar, 'lab-bars'),
      column('Reads', c => bytes(c.read_bytes), 'number'),
      column('Factor', c => h('b', factor(c.read_bytes / wanted)), 'number'),
      column('Stores', c => count(c.stores), 'number'),
    ], costs, {label: 'What a reader reads', current: c => isShown(lab, c.algorithm)}),
  ];
}
