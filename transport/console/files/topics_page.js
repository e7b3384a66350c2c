// The topics, as a tree or as a list. The node filters, sorts and pages them.
import {call, get} from './api.js';
import {h} from './dom.js';
import {bytes, count, plural, rate, visible} from './format.js';
import {column, table} from './table.js';
import {changed, link, param, remember} from './url.js';
import {pager, view} from './view.js';
import {button, choice, empty, form, heading, input, name} from './widgets.js';

// These bound the rows on the page. Opening one more subtree closes the one opened first.
const pageRows = 50;
const maxOpen = 8;

// The tree cannot show the matches of a text without their parents, so a text makes it a list.
const isTree = () => param('view') !== 'list' && !param('contains');
const opened = () => isTree() ? param('open').split('\n').filter(Boolean).slice(-maxOpen) : [];
const below = (topic, parent) => `${topic}/`.startsWith(`${parent}/`);

/** show fills root with the page. */
export function show(root, params, signal) {
  // The cursor of each level that is shown, by its parent. That of the top level is ''.
  const cursors = new Map([['', {after: param('after'), back: []}]]);
  const restart = changes => {
    remember({...changes, after: ''});
    cursors.clear();
    topics.load();
  };
  const moved = () => {
    remember({after: cursors.get('')?.after});
    topics.load();
  };
  const filters = form('row pad controls', values => {
    restart({...values, open: ''});
    if (values.contains) shape.lastChild.click();
  }, input('Subtree', {name: 'filter', value: param('filter'), placeholder: 'shop/**'}),
  input('Name contains', {name: 'contains', value: param('contains')}), h('button', 'Apply'));
  const shape = choice('Shape', {tree: 'Tree', list: 'List'}, isTree() ? 'tree' : 'list', view => {
    if (view === 'tree') filters.elements.contains.value = '';
    restart({view, contains: filters.elements.contains.value});
  });
  const topics = view({
    title: 'Counts', tools: shape, controls: filters, every_ms: 3000,
    request: () => request('', cursors.get('')),
    fetch: signal => fetchLevels(cursors, signal),
    show: levels => showLevels(levels, moved, sort => restart({sort})),
    rows: levels => flatten(levels).map(line => line.row).filter(Boolean),
  }, signal);
  root.append(heading('Topics', 'Every topic is a path. A subtree has the sums of its topics.'),
    topics.element);
}

const request = (parent, cursor) => get('v1/topics', {
  filter: parent ? `${parent}/**` : param('filter'), depth: isTree() && 1, sort: param('sort'),
  contains: param('contains'), limit: pageRows, after: cursor?.after,
});

// fetchLevels returns the page of each level that can be seen, by its parent.
async function fetchLevels(cursors, signal) {
  const levels = new Map();
  const fetch = async parent => {
    if (!cursors.has(parent)) cursors.set(parent, {back: []});
    const cursor = cursors.get(parent);
    const page = await call(request(parent, cursor), signal).catch(error => {
      if (error.code !== 'cursor_expired') throw error;
      return call(request(parent, Object.assign(cursor, {after: '', back: []})), signal);
    });
    levels.set(parent, {...page, cursor, tree: isTree()});
    const open = page.topics.filter(row => opened().includes(row.topic) && !levels.has(row.topic));
    await Promise.all(open.map(row => fetch(row.topic)));
  };
  await fetch('');
  return levels;
}

// flatten returns the lines of the table. A line without a row has the buttons of its level.
function flatten(levels, parent = '', depth = 0) {
  const level = levels.get(parent);
  const most = Math.max(1, ...level.topics.map(row => row.bytes));
  const lines = level.topics.flatMap(row => {
    const open = row.topic !== parent && levels.has(row.topic);
    return [{row, level, parent, depth, open, share: row.bytes / most},
      ...open ? flatten(levels, row.topic, depth + 1) : []];
  });
  return parent && (level.next || level.cursor.after) ? [...lines, {level, parent, depth}] : lines;
}

function toggle(topic, open) {
  const rest = opened().filter(other => !below(other, topic));
  if (!open && rest.length >= maxOpen) {
    const oldest = rest.findIndex(other => !below(topic, other));
    if (oldest < 0) return location.hash = changed({filter: `${topic}/**`, open: '', after: ''});
    rest.splice(oldest, 1);
  }
  remember({open: [...rest, open ? '' : topic].filter(Boolean).join('\n')});
}

function showLevels(levels, moved, onsort) {
  const top = levels.get('');
  if (top.total === 0) return nothing();
  const number = (title, cell, sort) => column(title, l => l.row && cell(l.row, l), 'number', sort);
  const columns = [
    column('Topic', line => h('div.branch', {style: {'--depth': line.depth}},
      line.row ? showName(line, moved) : showPager(line.level, moved)), 'cut', 'name'),
    top.tree && number('Topics', row => count(row.topics)),
    number('Messages', row => count(row.messages), 'messages'),
    number('Bytes', (row, {share}) =>
      [bytes(row.bytes), h('span.share', {style: {'--share': share.toFixed(3)}})], 'bytes'),
    number('Rate', row => row.rate ? rate(row.rate) : h('span.muted', '–'), 'rate'),
    number('Last seq', row => row.last_seq > 0 && count(row.last_seq)),
  ].filter(Boolean);
  const key = line => `${line.parent}\n${line.row?.topic ?? ''}`;
  return [
    table(columns, flatten(levels), {label: 'Topics', key, sort: param('sort', 'name'), onsort}),
    h('div.pager', showPager(top, moved)),
  ];
}

const showPager = (level, moved) => [
  h('span.muted', `${level.topics.length} of ${plural(level.total, level.tree ? 'row' : 'topic')}`),
  pager(level.cursor, level.next, moved),
];

function showName({row, level, parent, open}, moved) {
  const subtree = level.tree && row.children > 0 && row.topic !== parent;
  const filter = subtree ? `${row.topic}/**` : row.topic;
  const flip = () => toggle(row.topic, open) ?? moved();
  return [
    subtree ? button('', flip, 'twist', {'aria-expanded': String(open),
      'aria-label': `Subtree ${visible(row.topic)}`}) : level.tree && h('span.twist'),
    h('a', {href: link('/messages', {filter}), title: `Messages of ${visible(filter)}`},
      name(parent && row.topic.slice(parent.length + 1) || row.topic)),
  ];
}

const nothing = () => param('filter') || param('contains') ?
  empty('No topic matches', 'A subtree ends with /**, as in shop/**. Case matters.') :
  empty('No topics yet', 'A topic begins with its first message. ',
    h('a', {href: '#/publish'}, 'Publish one'), ', or run ', h('code', 'cantus replay'), '.');
