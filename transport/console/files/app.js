// Starts the console: shows the page that the URL names, and the frame around it.
import {show as charts} from './charts_page.js';
import {show as config} from './config_page.js';
import {h, onRedraw, render} from './dom.js';
import {time, useUTC, visible} from './format.js';
import {show as group} from './group_page.js';
import {showState} from './health.js';
import {listenToKeys, showKeys} from './keys.js';
import {connect, live, nodeName, onLive} from './live.js';
import {show as messages} from './messages_page.js';
import {show as nodes} from './nodes_page.js';
import {show as overview} from './overview_page.js';
import {show as publish} from './publish_page.js';
import {show as readers} from './readers_page.js';
import {show as search} from './search_page.js';
import {show as storage} from './storage_page.js';
import {show as topics} from './topics_page.js';
import {route} from './url.js';
import {badge, button, choice, empty} from './widgets.js';

// A page is a function show(root, params, signal). signal aborts when the page is left. Only the
// lab is loaded late, so the others can be opened while the node is down.
const pages = [
  {path: '/', title: 'Overview', key: 'o', show: overview},
  {path: '/topics', title: 'Topics', key: 't', show: topics, section: 'Stream'},
  {path: '/messages', title: 'Messages', key: 'm', show: messages},
  {path: '/search', title: 'Search', key: 's', show: search},
  {path: '/publish', title: 'Publish', key: 'p', show: publish},
  {path: '/readers', title: 'Readers', key: 'r', show: readers},
  {path: '/group', title: 'Group', show: group, parent: '/readers'},
  {path: '/nodes', title: 'Nodes', key: 'n', show: nodes, section: 'Cluster'},
  {path: '/charts', title: 'Charts', key: 'c', show: charts},
  {path: '/storage', title: 'Storage', key: 'd', show: storage},
  {path: '/config', title: 'Configuration', key: 'f', show: config},
  {path: '/lab', title: 'Split lab', key: 'l', show: lab},
];
const listed = pages.filter(page => page.key);
const byID = id => document.getElementById(id);
let shown; // aborts the current page

async function lab(root, params, signal) {
  const page = await import('./lab_page.js').catch(() => null);
  if (signal.aborted) return;
  if (page) page.show(root, params, signal);
  else root.append(empty('The lab did not load', 'Reload this page when the node answers.'));
}

function lost(root) {
  root.append(empty('There is no such page', h('a', {href: '#/'}, 'Go to the overview')));
}

function showPage() {
  const {path, params} = route();
  const page = pages.find(p => p.path === path) ?? {title: 'Not found', show: lost};
  document.title = `${page.title} · Cantus`;
  render(byID('pages'), listed.map(p => [p.section && h('span', p.section), h('a',
    {href: `#${p.path}`, 'aria-current': p.path === (page.parent ?? path) && 'page'}, p.title)]));
  if (!live.status) return;
  shown?.abort();
  shown = new AbortController();
  const root = h('div.stack');
  byID('page').replaceChildren(root);
  page.show(root, params, shown.signal);
}

function showFrame() {
  const {status, down} = live;
  document.body.classList.toggle('down', !!down);
  render(byID('pulse'), down ? badge('no answer', 'bad') : status && showState(status),
    status && h('span', `node ${nodeName(status.node_id)}`));
  render(byID('banner'), down && banner(status, down));
  if (status && !shown) showPage();
}

function banner(status, reason) {
  const others = status?.nodes.filter(n => n.id !== status.node_id && n.http_addr) ?? [];
  return h('div.note.bad',
    h('strong', `${status ? `Node ${nodeName(status.node_id)}` : 'The node'} does not answer. `),
    visible(reason), status && ` What you see is from ${time(status.time)}.`,
    ' The console reconnects by itself.',
    others.length > 0 && h('div.row', 'Open it on another node:', others.map(n =>
      h('a', {href: `http://${n.http_addr}/${location.hash}`}, nodeName(n.id)))));
}

// setting is a choice that the browser keeps, if it is allowed to. The first option is the default.
function setting(label, options, apply) {
  const key = `cantus ${label}`;
  let storage = {};
  try {
    storage = localStorage ?? storage;
  } catch { /* the choice lasts as long as the tab */ }
  const chosen = storage[key] ?? Object.keys(options)[0];
  apply(chosen);
  return choice(label, options, chosen, value => {
    apply(storage[key] = value);
    document.dispatchEvent(new Event('redraw'));
  });
}

byID('settings').append(
  setting('Theme', {system: 'Auto', light: 'Light', dark: 'Dark'},
    theme => document.documentElement.dataset.theme = theme),
  setting('Time zone', {local: 'Local time', utc: 'UTC'}, zone => useUTC(zone === 'utc')),
  button(['Keyboard ', h('kbd', '?')], () => showKeys(listed), 'quiet'));
addEventListener('hashchange', () => {
  showPage();
  scrollTo(0, 0);
  byID('page').focus({preventScroll: true});
});
listenToKeys(listed);
showPage();
onLive('status', showFrame);
onLive('down', showFrame);
onRedraw(showFrame);
connect();
