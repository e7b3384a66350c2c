// The moving part of the map: the camera, and the sparks of the finds.
// Sparks have a canvas of their own, so the chart is drawn only when it changes.

import { drawChart, drawCities, star } from './chart.js';
import { cityOf } from './cities.js';

// What each board shows: longitude and latitude of the middle, width and height in degrees.
const views = {
  world: [14, 13, 372, 146],
  europe: [12, 52, 64, 38],
  asia: [108, 22, 110, 58],
  america: [-82, 15, 140, 102],
  africa: [18, 1, 90, 84],
  oceania: [144, -27, 104, 48],
};
const stretch = 1.3; // A degree of latitude is drawn taller than one of longitude.
const life = 1300; // of a spark, in milliseconds
const calm = matchMedia('(prefers-reduced-motion: reduce)');
const box = document.querySelector('#map');
const layers = [...box.children].map((canvas) => canvas.getContext('2d'));
const [chart, glitter, labels] = layers;

let board = 'world', home, width = 0, height = 0;
let camera = views.world, flight = null;
let sparks = [], seen = new Set(), frame = 0;

// showMap flies to the region of a board and marks the home of a player.
export function showMap(name, player) {
  board = name;
  home = player === null ? null : cityOf(player);
  flight = { from: camera, start: performance.now() };
  wake();
}

// sparkle shows the finds that the update before did not have.
export function sparkle(finds) {
  const fresh = document.hidden ? [] : finds.filter((find) => !seen.has(String(find)));
  seen = new Set(finds.map(String));
  for (const [player, x, y, points] of fresh) {
    const { lon, lat } = cityOf(player);
    const born = performance.now() + Math.random() * 250; // Fill the time until the next update.
    // Cities are drawn far larger than life.
    sparks.push({ lon: lon + (x - 500) / 100, lat: lat - (y - 500) / 130, points, born });
  }
  sparks = sparks.slice(-200);
  wake();
}

function project(lon, lat) {
  const scale = Math.min(width / camera[2], height / camera[3] / stretch);
  return [width / 2 + (lon - camera[0]) * scale, height / 2 - (lat - camera[1]) * scale * stretch];
}

function wake() {
  frame ||= requestAnimationFrame(draw);
}

function drawStill() {
  drawChart(chart, project);
  drawCities(labels, project, board, home);
}

function draw() {
  const now = performance.now();
  if (flight) {
    const t = calm.matches ? 1 : Math.min((now - flight.start) / 700, 1);
    camera = flight.from.map((v, i) => v + (views[board][i] - v) * t * t * (3 - 2 * t));
    drawStill();
    if (t === 1) flight = null;
  }
  glitter.clearRect(0, 0, width, height);
  sparks = sparks.filter((spark) => now < spark.born + life);
  for (const spark of sparks) if (now > spark.born) drawSpark(spark, (now - spark.born) / life);
  frame = flight || sparks.length ? requestAnimationFrame(draw) : 0;
}

// drawSpark draws a spark at an age from 0 to 1. With reduced motion it only fades.
function drawSpark({ lon, lat, points }, age) {
  const [x, y] = project(lon, lat);
  const glow = Math.sin(Math.PI * Math.sqrt(age)), move = calm.matches ? 0 : age;
  const radius = (4 + 1.5 * Math.cbrt(points)) * (width < 520 ? 0.65 : 1);
  const path = star(x, y, radius * (calm.matches ? 1 : glow), move);
  Object.assign(glitter, { globalAlpha: glow, fillStyle: '#ffc72e', strokeStyle: '#8f5200' });
  glitter.lineWidth = 1.5;
  glitter.stroke(path);
  glitter.fill(path);
  if (points < 100) return;
  Object.assign(glitter, { fillStyle: '#a32c1b', strokeStyle: '#fff6dc', lineWidth: 3 });
  glitter.strokeText(`+${points}`, x, y - radius - 16 * move);
  glitter.fillText(`+${points}`, x, y - radius - 16 * move);
}

new ResizeObserver(([entry]) => {
  ({ width, height } = entry.contentRect);
  for (const ctx of layers) {
    ctx.canvas.width = width * devicePixelRatio;
    ctx.canvas.height = height * devicePixelRatio;
    ctx.scale(devicePixelRatio, devicePixelRatio);
  }
  Object.assign(glitter, { font: 'bold 14px Georgia, serif', textAlign: 'center' });
  drawStill();
}).observe(box);
