// Shows the one message that the URL's parameter `seq` names.
import {call, curl, get} from './api.js';
import {pubCommand, publishRequest} from './commands.js';
import {h, onRedraw, render} from './dom.js';
import {bytes, count, time, visible} from './format.js';
import {live} from './live.js';
import {fromBase64, hex, payloadOf} from './payload.js';
import {payloadView} from './payload_view.js';
import {copy, download, toast} from './share.js';
import {link, param, remember} from './url.js';
import {curlLine, failure} from './view.js';
import {badge, button, facts, name, panel} from './widgets.js';

/** messageRequest is the request for all of the message at a seq. */
export const messageRequest = seq => get(`v1/messages/${encodeURIComponent(seq)}`);

/** inspector returns {element, open(message)}. It calls changed when it shows another or none. */
export function inspector(changed, signal) {
  const element = h('aside.inspector', {'aria-label': 'Message'});
  let shown;
  const load = async seq => {
    shown?.abort();
    const mine = AbortSignal.any([signal, (shown = new AbortController()).signal]);
    element.hidden = !seq;
    if (!seq) return element.replaceChildren();
    const content = await call(messageRequest(seq), mine).then(m => showMessage(m, mine), failure);
    if (mine.aborted) return;
    const close = button('Close', () => open({}), 'quiet');
    element.replaceChildren(panel(`Message ${visible(seq)}`, close, h('div.pad.stack', content),
      curlLine(messageRequest(seq))));
    element.scrollIntoView({block: 'nearest'});
  };
  const open = ({seq}) => {
    remember({seq, as: ''});
    load(param('seq'));
    changed();
  };
  load(param('seq'));
  return {element, open};
}

function showMessage(m, signal) {
  const about = h('div');
  const draw = () => render(about, facts([
    ['Topic', h('a', {href: link('/messages', {filter: m.topic})}, name(m.topic))],
    ['Time', h('span', {title: m.time}, time(m.time))],
    ['Position', name(m.position)],
    ['Size', m.size < 1024 ? bytes(m.size) : `${bytes(m.size)} (${count(m.size)} bytes)`],
  ]));
  draw();
  onRedraw(draw, signal);
  const headers = [
    ...Object.entries(m.headers ?? {}).map(([key, value]) => [name(key), name(value)]),
    ...Object.entries(m.headers_base64 ?? {}).map(([key, value]) =>
      [name(key), [badge('binary'), ' ', name(hex(fromBase64(value)))]]),
  ];
  return [
    about,
    headers.length > 0 && h('div.headers', h('h3', 'Headers'), facts(headers)),
    payloadView(m),
    h('div.row', h('span.muted', 'Copy as'), h('div.row.joined',
      button('JSON', () => copy(JSON.stringify(m, null, 2))),
      button('cURL', () => copy(curl(publishRequest(m)))),
      button('cantus pub', () => copyCommand(m)))),
    h('div.row',
      button('Edit and publish again', () => location.hash = link('/publish', {seq: m.seq})),
      button('Save payload', () => download(`message-${m.seq}.bin`, payloadOf(m)))),
  ];
}

function copyCommand(message) {
  const {nodes, node_id} = live.status;
  const command = pubCommand(message, nodes.find(n => n.id === node_id)?.client_addr ?? '');
  copy(command ?? curl(publishRequest(message)));
  if (!command) toast('cantus pub cannot carry these bytes, so the cURL line was copied');
}
