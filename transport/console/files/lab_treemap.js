// Draws stores as boxes whose areas are their sizes.
import {surface} from './chart.js';
import {bytes, count} from './format.js';
import {fill, snapper, write} from './lab_ink.js';

const maxBoxes = 400;

// items returns the largest stores that the first cell touches, and one item for all others.
function items(paint) {
  const list = paint.stores.map((store, i) => ({i, bytes: store.bytes}))
    .filter(item => item.bytes > 0).sort((a, b) => b.bytes - a.bytes).slice(0, maxBoxes);
  const rest = list.reduce((left, item) => left - item.bytes, paint.read_bytes[0]);
  return rest > 0 ? [...list, {bytes: rest, more: paint.counts[0] - list.length}] : list;
}

// arrange gives each item x, y, w and h. It adds items to a strip along the shorter side for as
// long as they become more like squares (Bruls, Huizing and van Wijk, "Squarified treemaps", 2000).
function arrange(list, w, h) {
  const scale = w * h / list.reduce((sum, item) => sum + item.bytes, 0);
  for (let x = 0, y = 0, from = 0, to; from < list.length; from = to) {
    const upright = w >= h, side = Math.min(w, h);
    let area = 0, worst = Infinity;
    for (to = from; to < list.length && !(list[to].more && to > from); to++) {
      const square = ((area + list[to].bytes * scale) / side) ** 2 / scale;
      const aspect = Math.max(list[from].bytes / square, square / list[to].bytes);
      if (aspect > worst) break;
      [area, worst] = [area + list[to].bytes * scale, aspect];
    }
    const thick = area / side;
    let at = 0;
    for (const item of list.slice(from, to)) {
      const long = item.bytes * scale / thick;
      Object.assign(item,
        upright ? {x, y: y + at, w: thick, h: long} : {x: x + at, y, w: long, h: thick});
      at += long;
    }
    if (upright) [x, w] = [x + thick, w - thick];
    else [y, h] = [y + thick, h - thick];
  }
  return list;
}

/**
 * drawTreemap draws the stores of a paint, and returns their boxes {i, x, y, w, h, bytes}. The box
 * of the small ones has their number, `more`. If store is the index of a store, all others fade.
 */
export function drawTreemap(canvas, ink, {paint, store}) {
  const {context: c, width, height} = surface(canvas);
  const list = arrange(items(paint), width + 1, height + 1), snap = snapper();
  for (const item of list) {
    const x = snap(item.x), y = snap(item.y), gap = Math.min(item.w, item.h) > 3 ? 1 : 0;
    const w = snap(item.x + item.w) - x - gap, h = snap(item.y + item.h) - y - gap;
    c.globalAlpha = store == null || item.more || item.i === store ? 1 : .18;
    fill(c, item.more ? ink.line : ink.store(paint.stores[item.i]), x, y, w, h);
    if (h < 18 || w < 52) continue;
    write(c, item.more ? ink.ink : ink.onStore,
      [item.more ? `${count(item.more)} more` : bytes(item.bytes)], x + 4, y + 13, w - 6);
  }
  return list;
}
