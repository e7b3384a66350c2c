// Tables, and their export.
import {h} from './dom.js';

/**
 * table shows rows. A column is {title, cell(row), kind, sort}. Its kind is 'number', 'wrap' for
 * text of several lines, or 'cut' for text that gives way. A column without a title has buttons.
 * The options are: label, for screen readers; key(row), which is unique; current(row), which marks
 * a row; sort, the order in force; and onsort(sort), for a click on a column that has `sort`.
 */
export function table(columns, rows, {label, key, current, sort, onsort} = {}) {
  const title = c => {
    const order = c.kind === 'number' ? 'descending' : 'ascending';
    const text = c.title ?? h('span.unseen', 'Actions');
    return h('th', {scope: 'col', class: c.kind, 'aria-sort': !!sort && c.sort === sort && order},
      c.sort ? h('button', {type: 'button', onclick: () => onsort(c.sort)}, text) : text);
  };
  const line = row => h('tr', {'data-key': key?.(row), 'aria-current': !!current?.(row) && 'true'},
    columns.map(c => h('td', {class: c.kind}, c.cell(row))));
  return h('div.scroll', {tabindex: 0, role: 'group', 'aria-label': label},
    h('table', h('thead', h('tr', columns.map(title))), h('tbody', rows.map(line))));
}

/** column is a column of a table. */
export const column = (title, cell, kind, sort) => ({title, cell, kind, sort});

/** csv formats objects, with a column for each key. Spreadsheets take no cell for a formula. */
export function csv(rows) {
  const keys = [...new Set(rows.flatMap(Object.keys))];
  const lines = [keys, ...rows.map(row => keys.map(key => row[key] ?? ''))];
  return lines.map(line => `${line.map(csvCell).join(',')}\r\n`).join('');
}

function csvCell(value) {
  if (typeof value === 'number') return value;
  const text = typeof value === 'string' ? value : JSON.stringify(value);
  return `"${text.replace(/^(?=\s*[=+\-@]|[\t\r])/, "'").replaceAll('"', '""')}"`;
}
