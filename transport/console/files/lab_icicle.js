// Draws the topic tree: x is bytes in the order of topics, y is depth, the colour is the store.
import {surface} from './chart.js';
import {label, layout, stores} from './lab_cells.js';
import {fill, snapper, write} from './lab_ink.js';

const minRow = 19, maxRow = 40; // pixels

// boxes returns the boxes of the cells that can be seen. A box without parts reaches the floor.
function boxes(cells, width, height) {
  const levels = cells.reduce((most, cell) => Math.max(most, cell.level + 1), 1);
  const rows = Math.min(levels, Math.floor(height / minRow));
  const row = Math.min(maxRow, Math.floor(height / rows)), list = [];
  const snap = snapper();
  layout(cells).forEach(([start, end], i) => {
    const {level} = cells[i], x = snap(start * width), w = snap(end * width) - x;
    if (w === 0 || level >= rows) return;
    const leaf = level === rows - 1 || !(cells[i + 1]?.level > level);
    list.push({i, x, y: level * row, w, h: leaf ? height - level * row : row, row, leaf});
  });
  return list;
}

/**
 * drawIcicle draws cells with the colours of a paint, and returns their boxes {i, x, y, w, h}.
 * picked is a filter to outline. If store is the index of a store, all others fade.
 */
export function drawIcicle(canvas, ink, {cells, paint, picked, store}) {
  const {context: c, width, height} = surface(canvas);
  const list = boxes(cells, width, height);
  c.textBaseline = 'middle';
  for (const box of list) {
    const {i, x, y, h, row, leaf} = box, w = box.w > 5 ? box.w - 1 : box.w;
    const mixed = paint.counts[i] !== 1;
    const plain = mixed && !leaf || paint.main[i] < 0;
    const color = plain ? ink.line : ink.store(paint.stores[paint.main[i]]);
    const strength = store == null || plain || paint.main[i] === store ? 1 : .18;
    c.fillStyle = color;
    c.globalAlpha = strength * (mixed ? .62 : .82);
    if (h > row) c.fillRect(x, y + row - 1, w, h - row + 1);
    c.globalAlpha = strength;
    c.fillRect(x, y, w, row - 1);
    if (mixed && leaf) fill(c, ink.hatch, x, y, w, row - 1);
    c.globalAlpha = Math.max(strength, .4);
    if (w < 30) continue;
    const name = label(cells[i]), texts = mixed ? [`${name} · ${stores(paint, i)}`, name] : [name];
    write(c, plain ? ink.ink : ink.onStore, texts, x + 5, y + row / 2, w - 8);
  }
  const box = list.find(({i}) => i > 0 && cells[i].filter === picked && !cells[i].count);
  Object.assign(c, {globalAlpha: 1, strokeStyle: ink.ink, lineWidth: 2});
  if (box) c.strokeRect(box.x, box.y + 1, Math.max(box.w - 1, 2), height - box.y - 2);
  return list;
}
