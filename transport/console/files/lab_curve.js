// Draws read cost against the number of stores, both on logarithmic axes.
import {surface} from './chart.js';
import {compact} from './format.js';
import {rowOf} from './lab_cells.js';

// An optimum has the hue of the algorithm whose yardstick it is.
const hues = {
  'three-segments': 25, 'hash': 70, 'adaptive-even': 190, 'optimum': 190,
  'adaptive': 285, 'optimum-shared': 285, 'per-topic': 140,
};

// axis returns the place of a value between two pixels, and the powers of ten between them.
function axis(values, from, to) {
  const logs = values.map(v => Math.log10(Math.max(1, v)));
  const low = Math.max(0, Math.min(...logs) - .2), high = Math.max(low + 1, Math.max(...logs) + .1);
  const first = Math.ceil(low);
  return {
    at: v => from + (Math.log10(Math.max(1, v)) - low) / (high - low) * (to - from),
    ticks: Array.from({length: Math.floor(high) - first + 1}, (_, i) => 10 ** (first + i)),
  };
}

function drawGrid(c, ink, x, y, {left, right, top, bottom}) {
  Object.assign(c, {strokeStyle: ink.line, fillStyle: ink.muted, textAlign: 'right'});
  for (const v of y.ticks) {
    c.stroke(new Path2D(`M${left} ${Math.round(y.at(v)) + .5}H${right}`));
    c.fillText(`${compact(v)}×`, left - 8, y.at(v));
  }
  c.fillText('stores →', right, bottom + 30);
  c.textAlign = 'center';
  for (const v of x.ticks) {
    c.stroke(new Path2D(`M${Math.round(x.at(v)) + .5} ${top}V${bottom}`));
    c.fillText(compact(v), x.at(v), bottom + 14);
  }
  c.textAlign = 'left';
  c.fillText('↑ bytes read for each byte that is wanted', 0, 7);
}

function dot(c, [x, y], radius) {
  c.beginPath();
  c.arc(x, y, radius, 0, 2 * Math.PI);
  c.fill();
}

// drawLabels names the lines at the right edge, level with their ends if there is room.
function drawLabels(c, lines, {right, bottom}) {
  let free = bottom;
  for (const {name, color, points, chosen} of lines.sort((a, b) => b.end - a.end)) {
    const [x, y] = points.at(-1), at = Math.min(y, free);
    free = at - 14;
    Object.assign(c, {strokeStyle: color, fillStyle: color, lineWidth: 1, globalAlpha: .4});
    c.setLineDash([1, 3]);
    c.stroke(new Path2D(`M${x + 6} ${y}L${right + 4} ${at}`));
    c.globalAlpha = 1;
    c.save();
    if (chosen) c.font = `600 ${c.font}`;
    c.fillText(name, right + 8, at);
    c.restore();
  }
}

/** drawCurve draws a line for each algorithm, marks a budget, and stresses the chosen ones. */
export function drawCurve(canvas, ink, {rows: all, budget, chosen}) {
  const {context: c, width, height} = surface(canvas);
  const rows = all.filter(row => !row.problem);
  if (rows.length === 0) return;
  const frame = {left: 46, right: width - 104, top: 26, bottom: height - 38};
  const x = axis(rows.map(r => r.stores), frame.left, frame.right);
  const y = axis(rows.map(r => r.amplification), frame.bottom, frame.top);
  const place = row => [x.at(row.stores), y.at(row.amplification)];
  c.textBaseline = 'middle';
  drawGrid(c, ink, x, y, frame);
  const lines = [...Map.groupBy(rows, r => r.algorithm)].map(([name, own]) => ({
    name, color: ink.series(hues[name]), points: own.map(place), end: place(own.at(-1))[1],
    chosen: chosen.includes(name), now: rowOf(own, name, budget),
  })).sort((a, b) => a.chosen - b.chosen);
  for (const {name, color, points, chosen} of lines) {
    Object.assign(c, {strokeStyle: color, fillStyle: color, lineWidth: chosen ? 2.5 : 1.25});
    c.setLineDash(name.startsWith('optimum') ? [4, 3] : []);
    c.stroke(new Path2D(`M${points.join('L')}`));
  }
  for (const {color, now, chosen} of lines.filter(line => line.now)) {
    c.fillStyle = ink.surface;
    dot(c, place(now), chosen ? 7 : 5);
    c.fillStyle = color;
    dot(c, place(now), chosen ? 5.5 : 3.5);
  }
  drawLabels(c, lines, frame);
}
