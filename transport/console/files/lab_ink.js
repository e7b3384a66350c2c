// The colours of the lab's canvases, and how they draw boxes and labels.
import {color} from './chart.js';

const storeColors = 233; // so many golden angles are nearly whole turns

/** palette returns the colours of the current theme. It is slow, so keep the result. */
export function palette() {
  const names = ['surface', 'line', 'ink', 'muted'];
  const colors = Object.fromEntries(names.map(name => [name, color(name)]));
  const dark = parseInt(colors.surface.slice('rgb('.length)) < 128;
  const lights = dark ? [.72, .65, .79] : [.74, .67, .81];
  // The golden angle keeps the hues of the largest stores far apart.
  const stores = swatches(storeColors, i => `oklch(${lights[i % 3]} .125 ${285 + i * 137.508})`);
  return {
    ...colors,
    onStore: '#17141f',
    hatch: hatch('#ffffff90'),
    store: ({rank}) => stores[rank % storeColors],
    series: hue => `oklch(${dark ? .76 : .52} .14 ${hue})`,
  };
}

// swatches returns n colours as #rrggbb, which a canvas reads several times faster than oklch().
function swatches(n, colorOf) {
  const c = new OffscreenCanvas(n, 1).getContext('2d', {willReadFrequently: true});
  for (let i = 0; i < n; i++) fill(c, colorOf(i), i, 0, 1, 1);
  const pixels = new DataView(c.getImageData(0, 0, n, 1).data.buffer);
  return Array.from({length: n},
    (_, i) => `#${(pixels.getUint32(4 * i) >>> 8).toString(16).padStart(6, '0')}`);
}

// hatch returns a pattern of diagonal stripes.
function hatch(stripe) {
  const size = Math.round(6 * devicePixelRatio);
  const c = new OffscreenCanvas(size, size).getContext('2d');
  Object.assign(c, {strokeStyle: stripe, lineWidth: size * .25, lineCap: 'square'});
  for (const x of [-size, 0, size]) c.stroke(new Path2D(`M${x} ${size}l${size} ${-size}`));
  const pattern = c.createPattern(c.canvas, 'repeat');
  pattern.setTransform(new DOMMatrix().scale(1 / devicePixelRatio));
  return pattern;
}

/** snapper returns a function that rounds CSS pixels to the pixels of the screen. */
export const snapper = (ratio = devicePixelRatio) => x => Math.round(x * ratio) / ratio;

/** fill fills a box with a colour or a pattern. */
export function fill(c, style, x, y, width, height) {
  c.fillStyle = style;
  c.fillRect(x, y, width, height);
}

/** write draws the first of the texts that fits a width, or the beginning of the last one. */
export function write(c, style, texts, x, y, width) {
  if (width < 22) return;
  c.fillStyle = style;
  let text = texts.find(t => c.measureText(t).width <= width);
  if (text === undefined) {
    const letters = [...texts.at(-1)];
    const fit = Math.floor(letters.length * width / c.measureText(texts.at(-1)).width) - 2;
    if (fit < 3) return;
    text = `${letters.slice(0, fit).join('')}…`;
  }
  c.fillText(text, x, y, width);
}
