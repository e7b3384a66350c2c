// The lens: the user marks how often subtrees are read, and sees the plan that this gives.
import {h, render} from './dom.js';
import {bytes, count, percent, visible} from './format.js';
import {factor} from './lab_cells.js';
import {button, empty, form, input, name, note, stats} from './widgets.js';

const parse = mark => mark.split(/:(.*)/s);

/** lens returns {element, show(weighed), suggest(filter)}. weighed is an answer or an Error. */
export function lens(lab) {
  if (lab.source.isStatic) {
    return {show() {}, suggest() {}, element: empty('The lens needs a server',
      'It makes new plans, and this page is only a file. Run “cantus lab” with the recording to ',
      'mark how often subtrees are read.')};
  }
  const problem = h('div'), list = h('ul.lab-marks'), result = h('div', {role: 'status'});
  const without = filter => lab.state.marks.filter(mark => parse(mark)[1] !== filter);
  const add = async ({filter, reads}) => {
    const signal = lab.turn('mark');
    const error = await lab.ask('reading', {filter}, signal).then(() => null, e => e);
    if (signal.aborted) return;
    render(problem, error && note('bad', visible(error.message)));
    if (error) return;
    lab.set({marks: [...without(filter), `${Number(reads)}:${filter}`],
      upper: 'adaptive', lower: 'lens'});
  };
  const fields = form('row', add,
    input('Subtree or topic', {name: 'filter', required: true, placeholder: 'shop/berlin/**'}),
    input('Times as often', {name: 'reads', type: 'number', required: true, value: 100, min: 1,
      max: lab.overview.max_reads}, 'lab-reads'),
    h('button.primary', 'Mark'));
  return {
    element: h('div.lab-body', h('div.stack.pad', h('p.muted',
      'The figures assume that all topics are read equally often. Mark what you read more often, ',
      'and the lower picture shows the plan that this gives.'), fields, problem, list), result),
    suggest(filter) {
      fields.elements.filter.value = filter;
    },
    show(weighed) {
      render(list, lab.state.marks.map(parse).map(([reads, filter = '']) => h('li',
        h('b', `${count(reads)}×`), name(filter), button('Remove',
          () => lab.set({marks: without(filter)}), 'quiet', {'aria-label': `Remove ${filter}`}))));
      render(result, lab.state.marks.length > 0 && outcome(weighed));
    },
  };
}

function outcome(weighed) {
  if (!weighed) return h('p.lab-remark', 'Planning…');
  if (weighed instanceof Error) return h('div.pad', note('bad', visible(weighed.message)));
  const {wanted_bytes: wanted, before_bytes: before, after_bytes: after} = weighed;
  const change = before > 0 ? after / before - 1 : 0;
  return stats([
    ['Read before', bytes(before), `${factor(before / wanted)} with adaptive`],
    ['Read after', bytes(after), `${factor(after / wanted)} with the lens`],
    ['Difference', `${change > 0 ? '+' : change < 0 ? '−' : ''}${percent(Math.abs(change))}`,
      `for ${bytes(wanted)} wanted`],
  ]);
}
