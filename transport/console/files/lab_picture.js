// The picture of the lab: two plans above each other, each an icicle with a treemap beside it.
import {keepDrawn} from './chart.js';
import {h, render} from './dom.js';
import {bytes, count, plural, visible} from './format.js';
import {about, above, factor, isSubtree, label, segments, stores, title} from './lab_cells.js';
import {drawIcicle} from './lab_icicle.js';
import {drawTreemap} from './lab_treemap.js';
import {button, note} from './widgets.js';

/** zoomTo returns the change of the state that shows a cell. */
export const zoomTo = ({filter, skip = 0, count = 0}) => ({zoom: filter, skip, count});

/** open returns the change of the state for a click on a cell. */
export function open(cell) {
  if (cell.count) return zoomTo(cell);
  return {pick: cell.filter, ...isSubtree(cell.filter) && zoomTo(cell)};
}

/** picture returns {element, show(cells, plans)}. A plan is {paint, row} or {error}. */
export function picture(lab, signal) {
  const crumbs = h('nav.lab-crumbs', {'aria-label': 'Zoom'}), axis = h('div.lab-axis');
  const tip = h('div.lab-tip', {hidden: true}), remark = h('div');
  const lanes = ['upper', 'lower'].map(side => lane(lab, side, tip, signal));
  return {
    element: h('div.lab-picture.pad',
      crumbs, remark, lanes[0].element, axis, lanes[1].element, legend(), tip),
    show(cells, plans) {
      lanes.forEach((l, i) => l.draw(cells, plans[i]));
      lanes.forEach((l, i) => l.describe(plans[i]));
      tip.hidden = true;
      render(crumbs, trail(lab, cells[0]));
      render(axis, [0, 1, 2, 3, 4].map(i => h('span', bytes(cells[0].bytes * i / 4))));
      render(remark, lab.source.isStatic && cells.length === 1 && cells[0].topics > 1 && note(
        'plain', 'This page ends here. For smaller topics, run “cantus lab” with the recording.'));
    },
  };
}

function trail(lab, cell) {
  const path = segments(cell.filter);
  const steps = Array.from({length: path.length + 1},
    (_, n) => ({filter: [...path.slice(0, n), '**'].join('/')}));
  if (cell.count) steps.push(cell);
  return [
    steps.map((step, i) => i === steps.length - 1 ?
      h('strong', step.count ? title(step) : label(step)) :
      [button(label(step), () => lab.go(zoomTo(step)), 'quiet'), h('span.muted', '/')]),
    h('span.muted.lab-sum', `${plural(cell.topics, 'topic')} · ${bytes(cell.bytes)}`),
  ];
}

const legend = () => h('ul.lab-legend',
  h('li', h('i.one'), 'in one store: the same colour is the same store'),
  h('li', h('i.many'), 'in several stores'),
  h('li', h('i.most'), 'in several, coloured by the main one'),
  h('li', 'Click to zoom in, or on the top row to zoom out.'));

const boxAt = (boxes, {offsetX: x, offsetY: y}) =>
  boxes.find(b => x >= b.x && x < b.x + b.w && y >= b.y && y < b.y + b.h);

// lane shows the plan of one algorithm. side is its name in the state.
function lane(lab, side, tip, signal) {
  const icicle = h('canvas.lab-icicle', {role: 'img'});
  const treemap = h('canvas.lab-treemap', {role: 'img'});
  const menu = h('select', {'aria-label': `Algorithm of the ${side} picture`, name: side,
    onchange: () => lab.set({[side]: menu.value})});
  const words = h('p.muted'), figures = h('p.lab-figures'), problem = h('div.lab-problem');
  let cells, paint, picked, store, cellBoxes = [], storeBoxes = [];
  const draw = () => {
    icicle.style.visibility = treemap.style.visibility = paint ? '' : 'hidden';
    if (!paint) return;
    cellBoxes = drawIcicle(icicle, lab.ink, {cells, paint, store, picked});
    storeBoxes = drawTreemap(treemap, lab.ink, {paint, store});
  };
  const point = (event, stressed, text) => {
    if (store !== stressed) {
      store = stressed;
      draw();
    }
    showTip(tip, event, text);
  };
  icicle.onpointermove = event => {
    const i = boxAt(cellBoxes, event)?.i;
    point(event, paint.counts[i] === 1 ? paint.main[i] : undefined,
      i >= 0 && cellTip(cells[i], paint, i));
  };
  treemap.onpointermove = event => {
    const box = boxAt(storeBoxes, event);
    point(event, box?.i, box && storeTip(box, paint));
  };
  icicle.onpointerleave = treemap.onpointerleave = event => point(event);
  icicle.onclick = event => {
    const i = boxAt(cellBoxes, event)?.i, {filter, count} = cells[0];
    if (i > 0) lab.go(open(cells[i]));
    else if (i === 0) lab.go(zoomTo({filter: count ? filter : above(filter)}));
  };
  keepDrawn(icicle, draw, signal);
  return {
    element: h('div.lab-lane', h('div.lab-name', menu, words), figures, icicle, treemap, problem),
    draw(newCells, plan) {
      if (paint && paint === plan.paint && cells === newCells && picked === lab.state.pick) return;
      [cells, paint, picked, store] = [newCells, plan.paint, lab.state.pick];
      draw();
    },
    describe({row, error}) {
      const algorithm = lab.state[side];
      render(menu, lab.algorithms().map(name => h('option', name)));
      menu.value = algorithm;
      render(words, about[algorithm]);
      render(figures, row && !error && [h('b', factor(row.amplification)),
        algorithm === 'lens' ? ' unweighted, ' : ' read, ',
        h('b', count(row.stores)), row.stores === 1 ? ' store' : ' stores',
        algorithm !== 'lens' && ' in all']);
      render(problem, error && note('warn', visible(error.message)));
      icicle.ariaLabel = `The topic tree, coloured by the stores of ${algorithm}. ` +
        'The table “Parts of the picture” has the same.';
      treemap.ariaLabel = paint ? `The sizes of ${stores(paint, 0)} of ${algorithm}` : 'No stores';
    },
  };
}

const cellTip = (cell, paint, i) => [
  h('bdi.mono', {dir: 'ltr'}, title(cell)),
  h('p', `${bytes(cell.bytes)} in ${plural(cell.topics, 'topic')}`),
  h('p', `A reader reads ${bytes(paint.read_bytes[i])} from ${stores(paint, i)}: `,
    h('b', factor(paint.read_bytes[i] / cell.bytes))),
];

const storeTip = (box, paint) => h('p', box.more ?
  `${plural(box.more, 'more store')} with ${bytes(box.bytes)}` :
  `A store with ${bytes(box.bytes)} of ${plural(paint.stores[box.i].topics, 'topic')}`);

function showTip(tip, {clientX, clientY}, text) {
  tip.hidden = !text;
  if (!text) return;
  render(tip, text);
  const left = Math.min(clientX + 14, document.documentElement.clientWidth - tip.offsetWidth - 8);
  const below = clientY + 18 + tip.offsetHeight < innerHeight;
  tip.style.translate = `${left}px ${below ? clientY + 18 : clientY - tip.offsetHeight - 10}px`;
}
