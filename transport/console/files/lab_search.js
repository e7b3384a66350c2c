// The search box of the lab.
import {h, render} from './dom.js';
import {bytes, count, visible} from './format.js';
import {above, isSubtree} from './lab_cells.js';
import {zoomTo} from './lab_picture.js';
import {button, name} from './widgets.js';

/** searchBox finds topics and subtrees by a part of their name. Enter takes the largest. */
export function searchBox(lab) {
  const results = h('div.lab-results');
  const choose = ({filter}) => {
    input.focus();
    close();
    lab.go({pick: filter, ...zoomTo({filter: isSubtree(filter) ? filter : above(filter)})});
  };
  const close = () => {
    lab.turn('search');
    render(results);
  };
  const search = async () => {
    if (!input.value) return close();
    const signal = lab.turn('search');
    const found = await lab.ask('search', {contains: input.value}, signal).catch(e => e);
    if (signal.aborted) return;
    render(results, found.matches?.map(m => button(
      [name(m.filter), h('span.muted', bytes(m.bytes))], () => choose(m))),
    h('p.muted', {role: 'status'}, found.matches ? summary(lab, found) : visible(found.message)));
  };
  const input = h('input', {type: 'search', placeholder: 'Find a topic', autocomplete: 'off',
    autocapitalize: 'off', spellcheck: 'false', 'aria-label': 'Find a topic', oninput: search});
  const onkeydown = event => {
    const stops = [input, ...results.querySelectorAll('button')];
    const step = {ArrowDown: 1, ArrowUp: -1}[event.key];
    if (step) stops[stops.indexOf(event.target) + step]?.focus();
    else if (event.key === 'Enter' && event.target === input) stops[1]?.click();
    else if (event.key === 'Escape') return close();
    else return;
    event.preventDefault();
  };
  results.onpointerdown = event => event.preventDefault(); // keeps the focus in the box
  const box = h('div.lab-search', {role: 'search', onkeydown}, input, results);
  box.addEventListener('focusout', event => box.contains(event.relatedTarget) || close());
  return box;
}

function summary({source}, {matches, total}) {
  const found = total === 0 ? 'No name has this text. Case matters.' :
    total > matches.length ? `The largest of ${count(total)}.` : `${count(total)} found.`;
  return found + (source.isStatic ? ' This page may lack the smallest topics.' : '');
}
