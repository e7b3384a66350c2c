// The form that publishes a message.
import {call} from './api.js';
import {publishRequest} from './commands.js';
import {uncertain} from './dialog.js';
import {h, render} from './dom.js';
import {count} from './format.js';
import {fromBase64, fromHex, hex, payloadOf, toBase64, utf8} from './payload.js';
import {toast} from './share.js';
import {link} from './url.js';
import {curlLine, failure} from './view.js';
import {button, field, form, input, note, select} from './widgets.js';

const encodings = {text: 'Text', hex: 'Hex', base64: 'Base64'};

/** publishForm returns a form that begins with a message of the API. A brief one has only text. */
export function publishForm(draft, brief) {
  const [outcome, foot] = [h('div', {role: 'status'}), h('div')];
  const headers = h('div.stack', headersOf(draft));
  const payload = editor(draft.payload_base64 ? null : draft.payload ?? '', payloadOf(draft),
    /\r/, h('textarea.mono', {name: 'payload', rows: brief ? 3 : 12, spellcheck: 'false'}));
  const request = () => publishRequest({topic: element.elements.topic.value,
    ...readPayload(payload), ...readHeaders(headers)});
  const draw = () => {
    try {
      render(foot, curlLine(request()));
    } catch (error) {
      render(foot, h('div.curl', error.message));
    }
  };
  const send = h('button.primary', {onclick: event => event.detail < 2}, 'Publish');
  const submit = async () => {
    if (send.ariaDisabled) return;
    send.ariaDisabled = true;
    render(outcome);
    const result = await publish(request);
    send.ariaDisabled = null;
    if (element.isConnected) render(outcome, result);
    else toast(result.textContent);
  };
  const element = form('', submit, h('div.pad.stack',
    input('Topic', {name: 'topic', value: draft.topic, required: true, placeholder: 'shop/orders'}),
    fold(field('Payload', payload.control), draft.size), !brief && headers,
    h('div.row', send, brief ? outcome : [
      button('Add a header', () => headers.append(headerRow('', ''))),
      h('span.grow'), h('label.row', 'The payload is', payload.encoding),
    ]), !brief && outcome), foot);
  element.oninput = element.onclick = draw;
  draw();
  return element;
}

// fold hides a large payload until it is wanted, as browsers take seconds to lay it out.
const fold = (content, size) => !(size > 65_536) ? content :
  h('details', h('summary', `Edit the payload of ${count(size)} bytes`), content);

async function publish(request) {
  let sent;
  try {
    const {seq} = await call(sent = request());
    return note('good', 'Published as ',
      h('a', {href: link('/messages', {seq})}, `seq ${count(seq)}`), '.');
  } catch (error) {
    if (!uncertain(error)) return failure(error);
    return note('warn', 'It is not known whether the message was published. ',
      h('a', {href: link('/messages', {filter: sent.body.topic})}, 'Look at its topic'),
      ` before you publish it again. (${error.message})`);
  }
}

// editor fills a control with a value. It uses hex if there is no text, or if the text has a
// character that the control would lose.
function editor(text, bytes, lost, control) {
  const plain = text != null && !lost.test(text);
  control.value = plain ? text : hex(bytes);
  return {control, encoding: select(encodings, plain ? 'text' : 'hex', {'aria-label': 'Encoding'})};
}

// base64Of returns the value of an editor as base64, or null if it is text.
function base64Of({control, encoding}, what) {
  if (encoding.value === 'text') return null;
  try {
    return toBase64((encoding.value === 'hex' ? fromHex : fromBase64)(control.value));
  } catch {
    throw new Error(`${what} is not ${encoding.value}: correct it, or choose Text.`);
  }
}

function readPayload(payload) {
  const payload_base64 = base64Of(payload, 'The payload');
  return payload_base64 == null ? {payload: payload.control.value} : {payload_base64};
}

const headersOf = ({headers = {}, headers_base64 = {}}) => [
  Object.entries(headers).map(([key, text]) => headerRow(key, text, utf8(text))),
  Object.entries(headers_base64).map(([key, value]) => headerRow(key, null, fromBase64(value))),
];

function headerRow(key, text, bytes) {
  const value = editor(text, bytes, /[\r\n]/, h('input.mono'));
  const row = h('div.row', input('Header', {value: key}), field('Value', value.control, 'grow'),
    value.encoding, button('Remove', () => row.remove()));
  return Object.assign(row, {value});
}

function readHeaders(list) {
  const found = {};
  for (const row of list.children) {
    const key = row.querySelector('input').value, base64 = base64Of(row.value, `Header ${key}`);
    if (!key && !row.value.control.value) continue;
    const kind = found[base64 == null ? 'headers' : 'headers_base64'] ??= Object.create(null);
    if (key in kind) throw new Error(`There are two headers ${key}: remove one.`);
    kind[key] = base64 ?? row.value.control.value;
  }
  return found;
}
