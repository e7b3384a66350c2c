// Draws on canvases. A chart has five lines, as a staff has.
import {h, onRedraw} from './dom.js';
import {clock} from './format.js';

/** color returns the value of a colour of base.css, such as 'accent', in the current theme. */
export function color(name) {
  const probe = document.body.appendChild(h('i', {style: {color: `var(--${name})`}}));
  const value = getComputedStyle(probe).color;
  probe.remove();
  return value;
}

/** surface clears a canvas and returns {context, width, height}, in CSS pixels and sharp. */
export function surface(canvas) {
  const {clientWidth: width, clientHeight: height} = canvas;
  canvas.width = width * devicePixelRatio;
  canvas.height = height * devicePixelRatio;
  const context = canvas.getContext('2d');
  context.scale(devicePixelRatio, devicePixelRatio);
  context.font = `11px ${getComputedStyle(canvas).fontFamily}`;
  return {context, width, height};
}

/** keepDrawn calls draw when the size of a canvas or the theme changes, until signal aborts. */
export function keepDrawn(canvas, draw, signal) {
  const observer = new ResizeObserver(() => draw());
  observer.observe(canvas);
  signal?.addEventListener('abort', () => observer.disconnect());
  onRedraw(draw, signal);
}

/**
 * timeChart returns {element, update(times, values)}. Times are milliseconds, and a value of null
 * is a gap. format turns a value into text. base is 1024 for bytes, so that the lines are round.
 */
export function timeChart({title, format, base = 1000}, signal) {
  const readout = h('span');
  const canvas = h('canvas', {role: 'img', 'aria-label': title});
  let times = [], values = [], pointer = null;
  const draw = () => {
    const top = roundUp(Math.max(...values), base);
    const at = plot(surface(canvas), {times, values, top, format, pointer});
    readout.textContent = at < 0 ? 'no point yet' :
      (pointer == null ? '' : `${clock(times[at])} · `) + format(values[at]);
    canvas.ariaLabel = `${title}: at most ${format(Math.max(0, ...values))}`;
  };
  canvas.onpointermove = canvas.onpointerleave = event => {
    pointer = event.type === 'pointermove' ? event.offsetX : null;
    draw();
  };
  keepDrawn(canvas, draw, signal);
  return {
    element: h('figure.chart', h('figcaption', h('h3', title), readout), canvas),
    update(...data) {
      [times, values] = data;
      draw();
    },
  };
}

// roundUp returns the next round number that is at least n.
function roundUp(n, base) {
  if (!(n > 0)) return 2;
  const unit = base ** Math.floor(Math.log(n) / Math.log(base));
  const power = unit * 10 ** Math.floor(Math.log10(n / unit));
  return power * ([1, 2, 3, 4, 6, 8].find(step => step * power >= n) ?? 10);
}

// plot draws a chart, and returns the index of the marked point: that at the pointer, or the last.
function plot({context: c, width, height}, {times, values, top, format, pointer}) {
  const left = 66, right = width - 6, bottom = height - 22;
  const end = times.at(-1), span = Math.max(end - times[0], 30_000);
  const x = t => right - (end - t) / span * (right - left);
  const y = v => Math.round(bottom - v / top * (bottom - 8)) + .5;
  Object.assign(c, {fillStyle: color('muted'), strokeStyle: color('line'), textAlign: 'right'});
  for (let i = 0; i <= 4; i++) {
    c.stroke(new Path2D(`M${left} ${y(top * i / 4)}H${right}`));
    if (i % 2 === 0) c.fillText(format(top * i / 4), left - 8, y(top * i / 4) + 4);
  }
  if (times.length === 0) return -1;
  ['right', 'center', 'left'].forEach((align, i) => {
    c.textAlign = align;
    c.fillText(clock(end - span * i / 2), x(end - span * i / 2), height - 4);
  });
  const accent = color('accent');
  Object.assign(c, {fillStyle: accent, strokeStyle: accent, lineJoin: 'round', lineCap: 'round'});
  for (const run of runs(values)) {
    const line = `M${run.map(i => `${x(times[i])} ${y(values[i])}`).join('L')}`;
    c.globalAlpha = .1;
    c.fill(new Path2D(`${line}V${bottom}H${x(times[run[0]])}z`));
    c.globalAlpha = 1;
    c.lineWidth = run.length > 1 ? 1.5 : 4; // a value between two gaps is a dot
    c.stroke(new Path2D(`${line}h.01`));
  }
  const at = Math.max(0, times.findLastIndex(t => x(t) <= (pointer ?? right) + 2));
  if (values[at] != null) c.fill(new Path2D(`M${x(times[at])} ${y(values[at]) - 5}l4 5-4 5-4-5z`));
  return at;
}

// runs returns the indexes of the values between gaps.
function runs(values) {
  const all = [[]];
  values.forEach((value, i) => value == null ? all.push([]) : all.at(-1).push(i));
  return all.filter(run => run.length > 0);
}
