// What the event stream has said last, for the pages of this tab.
import {visible} from './format.js';
import {watch} from './watch.js';

/** live has the last Status, the newest seq, and why the node is down ('' if it is not). */
export const live = {status: null, head: null, down: ''};

const events = new EventTarget();

/** active reports whether this tab should make requests. */
export const active = () => !document.hidden && !live.down;

/** now returns the node's time in milliseconds. The browser's clock may be wrong. */
export const now = () => Date.parse(live.status.time);

/** nodeName returns the name of the node with this id, fit to be shown. */
export const nodeName = id => visible(live.status.nodes.find(n => n.id === id)?.name || id);

/** onLive calls listen now, and after each event 'status', 'head' or 'down' of this type. */
export function onLive(type, listen, signal) {
  if (signal?.aborted) return;
  events.addEventListener(type, () => listen(), {signal});
  listen();
}

function receive(type, data) {
  if (type === 'status') data.nodes.sort((a, b) => a.name.localeCompare(b.name));
  if (type === 'status') Object.assign(live, {status: data, down: ''});
  if (type === 'head') live.head = data.seq;
  if (type === 'down') live.down = data;
  events.dispatchEvent(new Event(type));
}

/** connect starts the events. A hidden tab gets none. */
export function connect() {
  let setVisible = globalThis.SharedWorker ? throughWorker(() => {
    setVisible = inPage();
    setVisible(!document.hidden);
  }) : inPage();
  setVisible(!document.hidden);
  document.addEventListener('visibilitychange', () => setVisible(!document.hidden));
}

function throughWorker(onerror) {
  const rules = {createScriptURL: () => new URL('worker.js', import.meta.url).href};
  const policy = globalThis.trustedTypes?.createPolicy('worker', rules) ?? rules;
  const worker = new SharedWorker(policy.createScriptURL(''), {type: 'module'});
  worker.onerror = onerror;
  worker.port.onmessage = ({data}) => receive(...data);
  return on => worker.port.postMessage(on);
}

function inPage() {
  let running;
  return on => {
    running?.abort();
    running = new AbortController();
    if (on) watch(receive, running.signal);
  };
}
