// Lists of messages, for the tail and the search.
import {h} from './dom.js';
import {bytes, clock, count, day, time, visible} from './format.js';
import {now} from './live.js';
import {hex, payloadOf} from './payload.js';
import {column, table} from './table.js';
import {link, param} from './url.js';
import {name} from './widgets.js';

/** previewBytes is how much of each payload a list asks for. */
export const previewBytes = 160;

/**
 * messageTable shows messages, and calls open(message) for a click on one. A row may also be
 * {gap, seq}: the content of a line that stands before the message with this seq.
 */
export function messageTable(rows, open, brief) {
  const seq = m => h('a', {href: link('/messages', {seq: m.seq})}, count(m.seq));
  const of = cell => m => !m.gap && cell(m);
  const list = table([
    column('Seq', of(seq), 'number'),
    column('Time', of(m => h('span.muted', {title: time(m.time)}, when(m.time)))),
    column('Topic', m => m.gap?.() ?? name(m.topic), 'cut'),
    column('Payload', of(m => h('span.mono.muted', preview(m))), 'cut'),
    !brief && column('Size', of(m => bytes(m.size)), 'number'),
  ].filter(Boolean), rows, {
    label: 'Messages', key: m => m.gap ? `gap ${m.seq}` : m.seq,
    current: m => !m.gap && String(m.seq) === param('seq'),
  });
  const onclick = event => {
    const key = event.target.closest('tr')?.dataset.key;
    const message = rows.find(m => !m.gap && String(m.seq) === key);
    const selects = !getSelection().isCollapsed && !event.target.closest('a');
    if (!message || selects || event.ctrlKey || event.metaKey) return;
    event.preventDefault();
    open(message);
  };
  return h('div.messages', {onclick}, list);
}

const when = t => day(t) === day(now()) ? clock(t, 12) : `${day(t)} ${clock(t)}`;

const preview = m => m.payload_base64 ? hex(payloadOf(m).subarray(0, 32)) :
  visible((m.payload ?? '').replace(/[\t\r\n ]+/g, ' '));
