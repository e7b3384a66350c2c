// The shared worker: one event stream for all tabs. The browser ends it with its last tab.
import {watch} from './watch.js';

const tabs = new Set(); // the ports of the visible tabs
const newest = new Map(); // the last event of each type, in the order of arrival

watch((type, data) => {
  if (type === 'status') newest.delete('down');
  newest.delete(type);
  newest.set(type, data);
  for (const tab of tabs) tab.postMessage([type, data]);
}, new AbortController().signal);

// A tab says whether it is visible. If it is, it gets at once what it has missed.
self.onconnect = ({ports: [tab]}) => {
  tab.onmessage = ({data: visible}) => {
    if (!visible) return tabs.delete(tab);
    tabs.add(tab);
    for (const event of newest) tab.postMessage(event);
  };
};
