// Dialogs, and actions that ask before they change something.
import {call} from './api.js';
import {h, render} from './dom.js';
import {onLive} from './live.js';
import {toast} from './share.js';
import {curlLine, failure} from './view.js';
import {button, form, note, values} from './widgets.js';

/** modal shows a dialog until it is closed or signal aborts, and returns it. */
export function modal(title, content, signal) {
  const dialog = h('dialog', {'aria-label': title, onclose: () => dialog.remove()},
    h('h2', title), content);
  signal?.addEventListener('abort', () => dialog.close());
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}

/** uncertain reports whether a request that has failed with this error may have had its effect. */
export const uncertain = error => ['no_answer', 'unknown', 'timeout', 'node_unreachable',
  'leader_unreachable', 'internal'].includes(error.code);

/**
 * ask says what an action will do, and does it if the user agrees. Its options are:
 *   title, verb, danger   the question, the label of the button, and whether something is lost
 *   fields                optional: controls with names
 *   plan(values, signal)  returns {say: [paragraphs], request}, or nothing if values are missing
 *   preview               plan asks the node, so it runs on a click, not on each key and status
 *   done(answer)          returns the sentence about the outcome
 * Only a request whose plan is on the screen is sent. It is not aborted, so that its outcome is
 * known: if the dialog is closed by then, a notice shows it.
 */
export function ask({title, verb, danger, fields, plan, preview, done}, signal) {
  const [words, outcome, foot] = [h('div.stack'), h('div', {role: 'status'}), h('footer')];
  let planned, planning, state = 'asking'; // then 'working', then 'ended' or 'refused'
  const draw = () => {
    const label = state === 'working' ? 'Working…' : planned || !preview ? verb : 'Preview';
    render(words, planned?.say.filter(Boolean).map(p => p instanceof Node ? p.cloneNode(true) :
      h('p', p)), planned && curlLine(planned.request));
    render(foot, button(state === 'asking' ? 'Cancel' : 'Close', () => dialog.close()),
      state !== 'ended' && button(label, null, danger && planned ? 'danger' : 'primary', {
        type: 'submit', onclick: event => event.detail < 2, // a double click does not agree
        'aria-disabled': String(state === 'working' || !(planned || preview)),
      }));
  };
  const replan = async run => {
    planning?.abort();
    const mine = AbortSignal.any([signal, (planning = new AbortController()).signal]);
    [state, planned] = ['asking', null];
    render(outcome);
    try {
      if (run) planned = await plan(values(body), mine);
    } catch (error) {
      if (!mine.aborted) render(outcome, failure(error));
    }
    draw();
  };
  const submit = async () => {
    if (state === 'working' || state === 'ended') return;
    if (!planned) return replan(true);
    [state, inputs.disabled] = ['working', true];
    draw();
    const result = await call(planned.request).then(a => note('good', done(a)), error => {
      if (fields && !uncertain(error)) [state, planned] = ['refused', null];
      return failed(error);
    });
    if (state === 'refused') inputs.disabled = false; // a mistake in a field can be corrected
    else state = 'ended';
    if (!dialog.open) return toast(result.textContent);
    render(outcome, result);
    draw();
    foot.firstChild.focus();
  };
  const onkeydown = event => { // Enter in a field shows the plan, and never agrees to it
    if (event.key !== 'Enter') return;
    event.preventDefault();
    replan(true);
  };
  const inputs = h('fieldset.stack', {onkeydown, oninput: () => replan(!preview), hidden: !fields},
    fields);
  const body = form('stack', submit, inputs, words, outcome, foot);
  draw();
  const dialog = modal(title, body, signal);
  replan(true);
  const open = new AbortController();
  dialog.addEventListener('close', () => {
    open.abort();
    if (state === 'ended') document.dispatchEvent(new Event('acted')); // views ask again
  });
  if (!preview) onLive('status', () => state === 'asking' && replan(true), open.signal);
}

const failed = error => !uncertain(error) ? failure(error) : note('warn',
  `It is not known whether this was done. Look before you try again. ${error.message}`);
