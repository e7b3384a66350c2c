// One group: its jobs, members and dead letters.
import {get} from './api.js';
import {h} from './dom.js';
import {count, duration, time, visible} from './format.js';
import {groupPath, redriveGroup, removeGroup, rewindGroup} from './reader_actions.js';
import {showFilters} from './readers_page.js';
import {column, table} from './table.js';
import {link} from './url.js';
import {view} from './view.js';
import {button, facts, heading, name, note, stats} from './widgets.js';

const maxMembers = 100;

/** show fills root with the page. */
export function show(root, params, signal) {
  const group = params.get('name') ?? '';
  root.append(heading(`Group ${visible(group)}`, h('a', {href: '#/readers'}, 'All readers')), view({
    title: 'Jobs', request: () => get(groupPath(group)), show: g => showGroup(g, signal),
    rows: g => [g],
  }, signal).element);
}

const seq = column('Seq', m => h('a', {href: link('/messages', {seq: m.seq})}, count(m.seq)));
const topic = column('Topic', m => name(m.topic ?? ''), 'cut');
const part = (label, columns, rows, key) => rows.length > 0 &&
  h('section.part', {'data-key': label}, h('h3', label), table(columns, rows, {label, key}));

function showGroup(g, signal) {
  const jobs = [g.oldest, ...g.stuck.filter(job => job.seq !== g.oldest?.seq)].filter(Boolean);
  return [
    stats([
      ['Lag', count(g.lag), `finished up to seq ${count(g.seq)}`],
      ['In flight', count(g.in_flight), `of at most ${count(g.settings.max_in_flight)}`],
      ['Ready', count(g.ready), `${count(g.delayed)} more are delayed`],
      ['Acknowledged', count(g.acked)],
      ['Dead letters', count(g.dead)],
    ]),
    h('div.part.pad.stack', showSettings(g.settings), h('div.row',
      button('Set position', () => rewindGroup(g, signal)),
      g.dead > 0 && button('Redrive all', () => redriveGroup(g, null, signal)),
      button('Remove', () => removeGroup(g, signal))),
    g.full && note('warn', 'The group is full. It reads no further until some jobs end.')),
    part('Members', [
      column('Name', m => name(m.name)),
      column('In flight', m => count(m.in_flight), 'number'),
      column('Last lease', m => time(m.last_lease), 'number'),
    ], g.members.slice(0, maxMembers), m => m.name),
    part('The oldest job, and stuck ones', [
      seq, topic,
      column('Held by', job => name(job.member ?? '–')),
      column('Age', job => duration(job.age_ms), 'number'),
      column('Attempts', job => count(job.attempts), 'number'),
      column('Waiting for it', job => count(job.behind) + (job.parked ? '+' : ''), 'number'),
    ], jobs, job => job.seq),
    part('The oldest dead letters', [
      seq, topic,
      column('Reason', letter => visible(letter.reason ?? ''), 'wrap'),
      column(null, letter => button('Redrive', () => redriveGroup(g, letter, signal), 'quiet'),
        'number'),
    ], g.dead_letters, letter => letter.seq),
  ];
}

const showSettings = s => facts([
  ['Filters', showFilters(s.filters)],
  ['Order', {0: 'none', 32: 'by topic'}[s.order_by] ?? `by the first ${s.order_by} segments`],
  ['Deliveries', `${s.deliveries}, with a lease of ${duration(s.lease_ms)} and pauses of ` +
    `${duration(s.backoff_ms)} to ${duration(s.max_backoff_ms)}`],
  ['Dead letters go to', name(s.dead_letters)],
]);
