// Small parts of pages. A tone is 'good', 'warn', 'bad', 'accent' or 'plain'.
import {h} from './dom.js';
import {visible} from './format.js';

/** heading is the title of a page, with a sentence about it and its buttons. */
export const heading = (title, about, ...tools) =>
  h('div.heading', h('div', h('h1', title), h('p', about)), tools);

/** panel is a box with a title, and with tools beside the title. */
export const panel = (title, tools, ...content) =>
  h('section.panel', h('header', h('h2', title), tools), content);

/** button is a button. Its kind is '', 'primary', 'danger' or 'quiet'. */
export const button = (label, onclick, kind = '', attributes = {}) =>
  h('button', {type: 'button', class: kind, onclick, ...attributes}, label);

/** badge is a word in the colour of a tone. */
export const badge = (text, tone = 'plain') => h(`span.badge.${tone}`, text);

/** note is a sentence in the colour of a tone. */
export const note = (tone, ...text) => h(`p.note.${tone}`, text);

/** empty stands where nothing is to show, and says what to do. */
export const empty = (title, ...advice) => h('div.empty', h('strong', title), h('p', advice));

/** name shows a name that others have chosen, so that it cannot pass for another one. */
export const name = text => h('bdi.mono', {dir: 'ltr'}, visible(text));

/** facts lists pairs of [label, value]. Entries that are not pairs are left out. */
export const facts = pairs => h('dl.facts',
  pairs.filter(Array.isArray).map(([label, value]) => [h('dt', label), h('dd', value)]));

/** stats shows large figures, each given as [label, value, remark]. */
export const stats = figures => h('dl.stats', figures.map(([label, value, remark]) =>
  h('div', h('dt', label), h('dd', value, h('small', remark)))));

/** field is a control with its label. */
export const field = (label, control, kind = '') =>
  h('label.field', {class: kind}, h('span', label), control);

/** input is a field for one line of text. */
export const input = (label, attributes, kind = 'grow') => field(label, h('input.mono',
  {autocomplete: 'off', autocapitalize: 'off', spellcheck: 'false', ...attributes}), kind);

/** select is a menu. options has the label of each value. */
export const select = (options, chosen, attributes) => h('select', attributes, Object
  .entries(options).map(([value, text]) => h('option', {value, selected: value === chosen}, text)));

/** choice is a row of buttons of which one is pressed. options has the label of each value. */
export function choice(label, options, chosen, choose) {
  const press = (target, value) => {
    for (const b of target.parentNode.children) b.ariaPressed = b === target;
    choose(value);
  };
  return h('div.choice', {role: 'group', 'aria-label': label},
    Object.entries(options).map(([value, text]) => button(text, e => press(e.target, value), '',
      {value, 'aria-pressed': String(value === chosen)})));
}

/** form is a form that stays on the page. submit gets its values by name. */
export function form(kind, submit, ...content) {
  const onsubmit = event => {
    event.preventDefault();
    submit(values(event.target));
  };
  return h('form', {class: kind, onsubmit}, content);
}

/** values returns the values of a form by name. */
export const values = form => Object.fromEntries(new FormData(form));
