// The configuration in force on a node, with the source of each value.
import {get} from './api.js';
import {h} from './dom.js';
import {visible} from './format.js';
import {column, table} from './table.js';
import {param, remember} from './url.js';
import {nodeMenu, view} from './view.js';
import {choice, empty, heading, input, name} from './widgets.js';

const isSet = entry => !entry.origin.startsWith('default');

const columns = [
  column('Key', e => name(e.key)),
  column('Value', e => name(e.value), 'wrap'),
  column('Source', e => h(isSet(e) ? 'span.literal' : 'span.muted',
    visible(e.origin.replace(e.env, '')))),
  column('Variable', e => h('span.mono.muted', e.env)),
];

/** show fills root with the page. */
export function show(root, params, signal) {
  const narrow = changes => {
    remember(changes);
    config.draw();
  };
  const rows = entries => entries.filter(e => (param('only') !== 'set' || isSet(e)) &&
    `${e.key} ${e.value} ${e.env}`.toLowerCase().includes(param('text').toLowerCase()));
  const config = view({
    title: 'Keys', every_ms: 10_000, rows,
    tools: [choice('Keys', {all: 'All', set: 'Not default'}, param('only', 'all'),
      only => narrow({only})), nodeMenu(() => config.load())],
    controls: h('div.row.pad.controls', input('Key or value contains',
      {value: param('text'), oninput: event => narrow({text: event.target.value})})),
    request: () => get('v1/config', {node: param('node')}),
    show: entries => rows(entries).length === 0 ? empty('No key matches', 'Try a shorter text.') :
      table(columns, rows(entries), {label: 'Configuration', key: e => e.key}),
  }, signal);
  root.append(heading('Configuration',
    'To change a value, set it in the file or the environment of the node, and restart that.'),
  config.element);
}
