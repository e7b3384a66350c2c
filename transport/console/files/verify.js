// Compares the state and the files of all nodes, and shows how far that has come.
import {callLines, change} from './api.js';
import {h, render} from './dom.js';
import {count, plural, visible} from './format.js';
import {nodeName} from './live.js';
import {exportButtons} from './share.js';
import {curlLine, failure} from './view.js';
import {button, note, panel} from './widgets.js';

const request = {...change('POST', 'v1/verify', undefined, {progress: true}), limit_ms: 600_000};

/** verifyPanel returns a panel that verifies the cluster on a click. */
export function verifyPanel(signal) {
  const [tools, content, foot] = [h('div'), h('div.pad.stack', {role: 'status'}), h('div')];
  let running;
  const draw = (shown, result) => {
    render(tools, running ? button('Stop', () => running.abort()) : button('Verify', run));
    render(content, shown);
    render(foot, curlLine(request, result && exportButtons('verify', () => [result])));
  };
  const run = async () => {
    const mine = AbortSignal.any([signal, (running = new AbortController()).signal]);
    let result, problem = new Error('The answer has ended before its result. Verify again.');
    draw(showStep({step: 'Starting', done: 0, steps: 1}));
    const each = line => line.result ? result = line.result : draw(showStep(line));
    await callLines(request, mine, each).catch(error => problem = error);
    running = null;
    if (result) draw(showResult(result), result);
    else draw(mine.aborted ? h('p', 'Stopped.') : failure(problem));
  };
  draw(h('p.muted', 'Compares the state of all nodes at one seq, and the hashes of their files. ' +
    'No message changes, and publishes go on.'));
  return panel('Agreement', tools, content, foot);
}

const showStep = ({step, done, steps}) =>
  [h('progress', {value: done, max: steps, 'aria-label': 'Progress'}), h('p', visible(step))];

const showResult = v => [
  v.equal ? note('good', `The state of ${plural(v.nodes.length, 'node')} is equal at seq ` +
    `${count(v.seq)}, and so are ${plural(v.files, 'file')} of history.`) :
    note('bad', `The nodes are not known to be equal at seq ${count(v.seq)}.`),
  [...v.differences ?? [], ...v.behind ?? [],
    ...v.nodes.filter(n => n.error).map(n => `Node ${nodeName(n.id)}: ${n.error}`),
  ].slice(0, 100).map(text => h('p', visible(text))),
];
