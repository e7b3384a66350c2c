// Shortcuts of the keyboard.
import {modal} from './dialog.js';
import {h} from './dom.js';
import {button, facts} from './widgets.js';

const find = selector => document.querySelector(selector);

const shortcuts = {
  '/': ['Go to the first field', () => find('#page input')?.focus()],
  j: ['Next row', () => moveInRows(1)],
  k: ['Previous row', () => moveInRows(-1)],
  p: ['Pause or resume the live tail', () => find('[aria-keyshortcuts=p]')?.click()],
  t: ['Next theme', () => pressNext('Theme')],
  u: ['Local time or UTC', () => pressNext('Time zone')],
};

function moveInRows(step) {
  const rows = [...document.querySelectorAll('#page tbody tr:has(a, button)')];
  const at = rows.findIndex(row => row.contains(document.activeElement));
  rows[Math.max(0, at + step)]?.querySelector('a, button').focus();
}

function pressNext(label) {
  const pressed = find(`[aria-label="${label}"] [aria-pressed=true]`);
  (pressed.nextSibling ?? pressed.parentNode.firstChild).click();
}

/** showKeys shows the list of shortcuts. A page is {key, path, title}. */
export function showKeys(pages) {
  const others = Object.entries(shortcuts).map(([key, [text]]) => [h('kbd', key), text]);
  const dialog = modal('Keyboard', h('div.stack', h('div.keys',
    facts(pages.map(page => [[h('kbd', 'g'), ' ', h('kbd', page.key)], page.title])),
    facts([...others, [h('kbd', 'Esc'), 'Close a dialog'], [h('kbd', '?'), 'This list']])),
  h('footer', button('Close', () => dialog.close()))));
}

/** listenToKeys makes the shortcuts work outside of fields and dialogs. */
export function listenToKeys(pages) {
  let previous;
  addEventListener('keydown', event => {
    if (event.ctrlKey || event.metaKey || event.altKey || event.defaultPrevented) return;
    if (event.target.matches?.('input, textarea, select') || find('dialog[open]')) return;
    const page = previous === 'g' && pages.find(p => p.key === event.key);
    previous = event.key;
    if (page) location.hash = page.path;
    else if (event.key === '?') showKeys(pages);
    else if (event.key in shortcuts) shortcuts[event.key][1]();
    else return;
    event.preventDefault();
  });
}
