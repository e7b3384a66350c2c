// The still part of the map: sea, land, compass and cities.

import { cities, regionOf } from './cities.js';
import { land, peaks } from './land.js';
import { title } from './names.js';

const ink = '#3d2812', red = '#a32c1b', paper = '#f6e7c1';
const sides = { left: [-1, 0], right: [1, 0], above: [0, -1], below: [0, 1] };

// star returns the outline of a star with four points.
export function star(x, y, radius, turn = 0) {
  const path = new Path2D();
  for (let i = 0; i < 8; i++) {
    const r = i % 2 ? radius * 0.27 : radius, angle = turn + i * Math.PI / 4;
    path.lineTo(x + r * Math.sin(angle), y - r * Math.cos(angle));
  }
  path.closePath();
  return path;
}

// paint outlines a path, and fills it if it is given a colour for that.
function paint(ctx, path, fill, stroke, lineWidth = 1) {
  Object.assign(ctx, { fillStyle: fill, strokeStyle: stroke, lineWidth, lineJoin: 'round' });
  ctx.stroke(path);
  if (fill) ctx.fill(path);
}

const ring = (x, y, r) => new Path2D(`M${x},${y - r} a${r},${r} 0 1 0 0.01,0 Z`);

// drawChart draws sea and land. The function project turns degrees into pixels.
export function drawChart(ctx, project) {
  const { clientWidth: width, clientHeight: height } = ctx.canvas;
  const small = width < 520;
  ctx.clearRect(0, 0, width, height);

  // Old sea charts have lines that run out from the compass.
  const size = small ? 18 : 40, cx = size * 1.9, cy = height - size * 1.9;
  for (let i = 0; i < 32; i++) {
    const [dx, dy] = [Math.sin, Math.cos].map((f) => f(i * Math.PI / 16) * (width + height));
    paint(ctx, new Path2D(`M${cx},${cy} l${dx},${dy}`), null, '#3d281218');
  }

  const coast = new Path2D(land.map((line) => `M${line.map((p) => project(...p))}Z`).join(''));
  for (const w of [22, 13, 6]) paint(ctx, coast, null, '#2f6b661c', small ? w / 2 : w);
  paint(ctx, coast, paper, '#6b4a24', 2);
  for (const peak of small ? [] : peaks) {
    const ridge = new Path2D(`M${project(...peak)} m-9,3 l6,-9 l6,9 m-2,-4 l3,-4 l5,8`);
    paint(ctx, ridge, null, '#b08f58');
  }

  for (const r of [0.72, 0.8]) paint(ctx, ring(cx, cy, size * r), null, '#6b4a24');
  paint(ctx, star(cx, cy, size * 0.68, Math.PI / 4), '#6b4a24', ink);
  paint(ctx, star(cx, cy, size), paper, ink, 2);
  paint(ctx, ring(cx, cy, size / 12), red, red);
  Object.assign(ctx, { font: 'italic bold 12px Georgia, serif', textAlign: 'center' });
  ctx.fillText('N', cx, cy - size - 5);
}

// drawCities draws the cities of a board, with an X on the city home, if any.
export function drawCities(ctx, project, board, home) {
  const { clientWidth: width, clientHeight: height } = ctx.canvas;
  const small = width < 520;
  ctx.clearRect(0, 0, width, height);
  ctx.font = `italic bold ${small ? 11 : 12}px Georgia, serif`;
  Object.assign(ctx, { textAlign: 'center', textBaseline: 'middle' });
  cities.forEach((city, i) => {
    const [x, y] = project(city.lon, city.lat);
    const active = board === 'world' || board === regionOf(i);
    if (city === home) {
      const cross = new Path2D(`M${x - 6},${y - 6} l12,12 m0,-12 l-12,12`);
      paint(ctx, cross, null, paper, 7);
      paint(ctx, cross, null, red, 4);
    } else {
      paint(ctx, ring(x, y, small ? 2.5 : 3.5), active ? red : '#a8946e', paper, 3);
    }
    // A phone has no room for all twenty names.
    if (!active || (small && board === 'world' && city !== home)) return;
    const name = title(city.name), [dx, dy] = sides[city.side];
    const at = [x + dx * (ctx.measureText(name).width / 2 + 10), y + dy * 15];
    Object.assign(ctx, { fillStyle: ink, strokeStyle: `${paper}b0`, lineWidth: 3 });
    ctx.strokeText(name, ...at);
    ctx.fillText(name, ...at);
  });
}
