// Shows a payload as JSON, msgpack, text or hex. A large one is shown in parts.
import {h, render} from './dom.js';
import {count, visible} from './format.js';
import {msgpackText} from './msgpack.js';
import {hexDump, indent, isJSON, payloadOf, tokens} from './payload.js';
import {param, remember} from './url.js';
import {button, choice} from './widgets.js';

const partSize = 4096; // characters of text, or bytes of hex
const labels = {json: 'JSON', msgpack: 'msgpack', text: 'Text', hex: 'Hex'};

/** payloadView returns an element that shows the payload of a message. */
export function payloadView(message) {
  const formats = formatsOf(message);
  const names = Object.keys(formats);
  const body = h('div.stack');
  const show = (name, parts = formats[name](), at = 0) => {
    const move = (label, to) => button(label, () => parts[to] && show(name, parts, to), 'quiet',
      {'aria-disabled': String(!parts[to])});
    render(body, h('pre.payload', {tabindex: 0, class: name, 'data-key': name + at}, parts[at]?.()),
      parts.length > 1 && h('div.row',
        h('span.muted.grow', `Part ${at + 1} of ${count(parts.length)}`),
        move('← Previous', at - 1), move('Next →', at + 1), move('Last', parts.length - 1)));
  };
  const first = names.includes(param('as')) ? param('as') : names[0];
  show(first);
  const options = Object.fromEntries(names.map(name => [name, labels[name]]));
  const format = choice('Format', options, first, as => {
    remember({as});
    show(as);
  });
  return h('div.stack', h('div.row', h('h3.grow', 'Payload'), format), body);
}

// formatsOf returns the formats that fit, the likeliest first. Each returns a function per part.
function formatsOf(message) {
  const bytes = payloadOf(message), binary = !!message.payload_base64;
  const text = new TextDecoder('utf-8', {ignoreBOM: true}).decode(bytes);
  const unpacked = msgpackText(bytes);
  const formats = {
    json: !binary && isJSON(text) && (() => split(indent(text), highlight)),
    msgpack: unpacked && (() => split(indent(unpacked), highlight)),
    text: () => split(text, part => visible(part, '\n\t')),
    hex: () => Array.from({length: Math.ceil(bytes.length / partSize)}, (_, i) => () =>
      hexDump(bytes.subarray(i * partSize, (i + 1) * partSize), i * partSize, 8)),
  };
  const order = binary ? ['msgpack', 'hex', 'text'] : ['json', 'text', 'msgpack', 'hex'];
  return Object.fromEntries(order.filter(name => formats[name]).map(name => [name, formats[name]]));
}

// split cuts a text into parts, at the end of a line if one is near, and never inside a character.
function split(text, show) {
  const parts = [];
  for (let start = 0; start < text.length;) {
    let part = text.slice(start, start + partSize);
    const line = part.lastIndexOf('\n') + 1;
    if (start + partSize < text.length) {
      part = line > partSize / 2 ? part.slice(0, line) : part.replace(/[\ud800-\udbff]$/, '');
    }
    parts.push(() => show(part));
    start += part.length;
  }
  return parts;
}

// highlight colours the keys and the numbers of indented JSON.
function highlight(text) {
  const pieces = text.split(new RegExp(`(${tokens.source})`));
  return pieces.map((piece, i) => {
    const shown = visible(piece, '\n');
    if (pieces[i + 2] === ':') return h('span.muted', shown);
    return /^[-\w]/.test(piece) ? h('span.literal', shown) : shown;
  });
}
