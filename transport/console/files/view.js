// Panels that show the answer to a request, keep it fresh, and offer it as cURL and as a file.
import {call, curl, get} from './api.js';
import {h, onRedraw, render} from './dom.js';
import {visible} from './format.js';
import {active, live, nodeName, onLive} from './live.js';
import {copy, exportButtons} from './share.js';
import {param, remember} from './url.js';
import {button, note, panel, select} from './widgets.js';

/** curlLine shows the command line of a request, with a button that copies it, and more tools. */
export function curlLine(request, ...tools) {
  const line = curl(request);
  return h('div.curl', h('code', line.length > 600 ? `${line.slice(0, 600)}…` : line),
    button('Copy cURL', () => copy(line), 'quiet'), tools);
}

/** failure shows an error. */
export const failure = error => note('bad', visible(error.message, '\n'));

/**
 * view returns {element, load(), refresh(), draw()} for a panel. Its options are:
 *   title, tools   the head of the panel
 *   controls       an element above the content, which is never drawn anew
 *   request()      what to ask
 *   fetch(signal)  optional: gets the answer, if that is not just the one request
 *   show(answer)   the content
 *   rows(answer)   optional: the objects to export
 *   every_ms       the time between two requests; the status events are the clock
 * load asks at once, and drops a request that is under way. refresh asks unless one is under way,
 * the tab is hidden or the node is down. After an error the old content stays, marked as stale.
 */
export function view(options, signal) {
  const {title, tools, controls, request, show, rows, every_ms = 2000} = options;
  const {fetch = s => call(request(), s)} = options;
  const [problem, content, foot] = [h('div.problem'), h('div.content'), h('div')];
  const element = panel(title, tools, controls, problem, content, foot);
  let answer, error, running, due = 0;
  const draw = () => {
    element.classList.toggle('stale', !!(answer && error));
    render(problem, error && failure(error));
    render(content, answer ? show(answer) : !error && h('p.pad.muted', 'Loading…'));
    render(foot, curlLine(request(), rows && answer &&
      exportButtons(title.toLowerCase().replaceAll(' ', '-'), () => rows(answer))));
  };
  const drop = () => {
    running?.abort();
    running = null;
  };
  const load = async () => {
    drop();
    running = new AbortController();
    const mine = AbortSignal.any([signal, running.signal]);
    const result = await Promise.resolve(fetch(mine)).catch(e => e);
    if (mine.aborted) return;
    [answer, error] = result instanceof Error ? [answer, result] : [result, null];
    [running, due] = [null, performance.now() + every_ms - 500];
    draw();
  };
  const refresh = () => active() && !running && load();
  onRedraw(draw, signal);
  document.addEventListener('acted', refresh, {signal});
  onLive('down', drop, signal);
  queueMicrotask(() => { // the options may use the result of this function
    draw();
    onLive('status', () => performance.now() >= due && refresh(), signal);
  });
  return {element, load, refresh, draw};
}

/** statusView is a view of the status, which the event stream brings without a request. */
export const statusView = (options, signal) => view(
  {request: () => get('v1/status'), fetch: () => live.status, every_ms: 0, ...options}, signal);

/** pager returns buttons that move cursor, which is {after, back: []}, and then call moved. */
export function pager(cursor, next, moved) {
  const move = (label, possible, step) => button(label, () => {
    if (!possible) return;
    cursor.after = step();
    moved();
  }, 'quiet', {'aria-disabled': String(!possible)});
  const forward = () => {
    if (cursor.after !== next) cursor.back.push(cursor.after);
    return next;
  };
  return !!(cursor.after || next) &&
    [move('← Previous', cursor.after, () => cursor.back.pop()), move('Next →', next, forward)];
}

/** nodeMenu sets the URL's parameter `node`, and then calls chosen. One node needs no menu. */
export function nodeMenu(chosen) {
  const {nodes, node_id} = live.status;
  const onchange = ({target: {value}}) => {
    remember({node: value !== node_id && value});
    chosen();
  };
  const names = Object.fromEntries(nodes.map(n => [n.id, `Node ${nodeName(n.id)}`]));
  return nodes.length > 1 &&
    select(names, param('node', node_id), {'aria-label': 'Node', onchange});
}
