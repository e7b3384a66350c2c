// Shows the lab in lab.html, without the rest of the console.
import {showLab} from './lab.js';
import {route} from './url.js';
import {choice} from './widgets.js';

/** showAlone shows the lab of a source, and again whenever the URL is changed. */
export function showAlone(source) {
  const themes = {auto: 'Auto', light: 'Light', dark: 'Dark'};
  document.querySelector('header').append(choice('Theme', themes, 'auto', theme => {
    document.documentElement.dataset.theme = theme;
    document.dispatchEvent(new Event('redraw'));
  }));
  let shown;
  const show = () => {
    shown?.abort();
    shown = new AbortController();
    showLab(document.querySelector('main'), source, route().params, shown.signal);
  };
  addEventListener('hashchange', show);
  show();
}
