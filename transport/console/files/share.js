// Hands things to the user: through the clipboard, as files, and as short notices.
import {h} from './dom.js';
import {csv} from './table.js';
import {button} from './widgets.js';

/** toast shows a notice for a moment. */
export function toast(text) {
  document.querySelector('.toast')?.remove();
  const notice = h('div.toast', {popover: 'manual', role: 'status'});
  document.body.append(notice);
  notice.showPopover();
  notice.append(text);
  setTimeout(() => notice.remove(), 2500);
}

/** copy puts a text on the clipboard. navigator.clipboard is no help: it needs HTTPS. */
export function copy(text) {
  const fill = event => {
    event.clipboardData.setData('text/plain', text);
    event.preventDefault();
  };
  document.addEventListener('copy', fill);
  toast(document.execCommand('copy') ? 'Copied' : 'The browser does not allow copying');
  document.removeEventListener('copy', fill);
}

/** download saves a text or bytes as a file. */
export function download(name, content) {
  const href = URL.createObjectURL(new Blob([content], {type: 'application/octet-stream'}));
  h('a', {href, download: name}).click();
  setTimeout(() => URL.revokeObjectURL(href), 60_000);
}

/** exportButtons save the objects that rows() returns as name.csv or name.json. */
export const exportButtons = (name, rows) =>
  [['CSV', csv], ['JSON', list => JSON.stringify(list, null, 2)]].map(([kind, format]) =>
    button(kind, () => download(`${name}.${kind.toLowerCase()}`, format(rows())), 'quiet',
      {title: `Save what is shown as ${kind}`}));
