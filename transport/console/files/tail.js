// The live tail. It asks for the newest messages when the stream has grown.
import {call, get} from './api.js';
import {h, render} from './dom.js';
import {count, plural} from './format.js';
import {live, onLive} from './live.js';
import {messageTable, previewBytes} from './message_table.js';
import {link, param} from './url.js';
import {view} from './view.js';
import {badge, button, empty} from './widgets.js';

const rest_ms = 250; // between two requests, so that a busy stream can be read

/** filtersOf returns the filters of the URL. */
export const filtersOf = () => param('filter', '**');

/**
 * tailView returns {element, draw(), restart()} for the newest cap() messages of the URL's filter.
 * open(message) is called for a click. A brief tail has fewer columns and does not mark gaps.
 */
export function tailView({cap, open, controls, brief}, signal) {
  const tools = h('div.row');
  let tail = fresh(), paused = false, timer;
  const request = after =>
    get('v1/tail', {filter: filtersOf(), limit: cap(), preview: previewBytes, after});
  const fetch = async signal => {
    const head = live.head;
    if (tail.position && (paused || tail.head === head)) return tail;
    const answer = await call(request(tail.position), signal).catch(error => {
      if (error.code !== 'forked') throw error;
      tail = fresh(); // the node has another stream now
      return call(request(), signal);
    });
    if (!paused || !tail.position) tail = {...extend(tail, answer, cap()), head};
    soon();
    return tail;
  };
  const soon = () => timer ??= setTimeout(() => {
    timer = null;
    if (!signal.aborted && (paused || tail.head !== live.head)) list.refresh();
  }, rest_ms);
  const pause = on => {
    paused = on;
    list.draw();
    list.refresh();
  };
  const show = tail => {
    render(tools, showState(tail, paused),
      button(paused ? 'Resume' : 'Pause', () => pause(!paused), '', {'aria-keyshortcuts': 'p'}));
    return tail.rows.length === 0 ? nothing(tail) :
      messageTable(brief ? messagesOf(tail) : tail.rows, open, brief);
  };
  const list = view({title: 'Live tail', tools, controls, request, fetch, show, rows: messagesOf},
    signal);
  // Rows must not move away under somebody who reads or selects them.
  list.element.addEventListener('pointerdown', e => e.pointerType === 'mouse' && hold(e));
  list.element.addEventListener('focusin', hold);
  function hold(event) {
    if (event.target.closest('tbody')) pause(true);
  }
  onLive('head', soon, signal);
  onLive('down', () => tail.head = undefined, signal); // another stream may have the same head
  const restart = () => {
    [tail, paused] = [fresh(), false];
    list.load();
  };
  return {...list, restart};
}

const fresh = () => ({rows: [], skipped: 0, more: false});
const messagesOf = tail => tail.rows.filter(row => !row.gap);

// extend returns the tail with the messages of an answer, newest first.
function extend(tail, {messages, seq, position, skipped, skipped_more}, cap) {
  const gaps = tail.position && (skipped || skipped_more) ?
    [gap(tail.seq + 1, (messages[0]?.seq ?? seq + 1) - 1, skipped, skipped_more)] : [];
  let kept = 0;
  return {
    seq, position,
    unseen: tail.position ? tail.unseen : skipped_more, // older messages that may match
    rows: [...messages.toReversed(), ...gaps, ...tail.rows]
      .filter(row => row.gap ? kept <= cap : ++kept <= cap).slice(0, 2 * cap),
    skipped: tail.skipped + (gaps.length && skipped),
    more: tail.more || gaps.length > 0 && !!skipped_more,
  };
}

const gap = (from, to, skipped, more) => ({
  seq: to,
  gap: () => h('a', {href: link('/search', {filter: filtersOf(), from, to})},
    badge(`${more ? 'at least ' : ''}${plural(skipped, 'message')} skipped`, 'warn')),
});

const showState = ({skipped, more, seq}, paused) => [
  h('span.muted.skipped', (skipped > 0 || more) && `${count(skipped)}${more ? '+' : ''} skipped`),
  paused ? badge(`paused, stream is ${count(Math.max(0, live.head - seq))} ahead`, 'warn') :
    badge('live', 'accent'),
];

function nothing({unseen}) {
  const filter = filtersOf(), listening = (...words) => empty('Listening', ...words);
  if (unseen) {
    return listening('No recent message matches. ',
      h('a', {href: link('/search', {filter})}, 'Search the older ones'), '.');
  }
  if (filter === '**') {
    return listening('Messages appear here as they arrive. Publish one, or run ',
      h('code', 'cantus replay'), ' for a recorded stream.');
  }
  return listening('No message matches yet. A subtree ends with /**, as in shop/**.');
}
