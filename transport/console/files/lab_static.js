// Starts the page that "cantus lab --out" writes. It answers from the exports that the page holds.
import {h} from './dom.js';
import {showAlone} from './lab_frame.js';

const packed = Uint8Array.from(atob(document.getElementById('exports').text), c => c.charCodeAt(0));
const exported = await new Response(
  new Blob([packed]).stream().pipeThrough(new DecompressionStream('gzip'))).json();

// find returns the indexes of a cell and of the cell after its parts.
function find(cells, {filter = '**', skip = 0, count = 0}) {
  const from = cells.findIndex(c =>
    c.filter === filter && (c.skip ?? 0) === skip && (c.count ?? 0) === count);
  if (from < 0) throw new Error(`This page has nothing on ${filter}.`);
  const to = cells.findIndex((c, i) => i > from && c.level <= cells[from].level);
  return [from, to < 0 ? cells.length : to];
}

const hasBudget = (row, budget) => row.budget === budget || row.budget === 0;

const routes = {
  '': ({overview}) => overview,
  cells({cells}, zoom) {
    const part = cells.slice(...find(cells, zoom));
    return {cells: part.map(cell => ({...cell, level: cell.level - part[0].level}))};
  },
  stores({overview: {rows}, cells, paints}, {algorithm, budget, ...zoom}) {
    const at = rows.findIndex(row => row.algorithm === algorithm && hasBudget(row, budget));
    const [paint, range] = [paints[at], find(cells, zoom)];
    if (range[0] === 0) return paint;
    const main = paint.main.slice(...range);
    const places = new Map([...new Set(main)].map((store, place) => [store, place]));
    return {
      stores: [...places.keys()].map(store => paint.stores[store]),
      main: main.map(store => places.get(store)),
      counts: paint.counts.slice(...range), read_bytes: paint.read_bytes.slice(...range),
    };
  },
  reading({overview: {rows}, cells, paints}, {filter, budget}) {
    const [at] = find(cells, {filter});
    const costs = rows.flatMap((row, i) => row.problem || !hasBudget(row, budget) ? [] : {
      algorithm: row.algorithm, stores: paints[i].counts[at], read_bytes: paints[i].read_bytes[at],
    });
    return {wanted_bytes: cells[at].bytes, topics: cells[at].topics, costs};
  },
  search({cells}, {contains}) {
    const all = cells.filter(c =>
      c.level > 0 && !c.count && c.filter.replace(/\/\*\*$/, '').includes(contains));
    return {matches: all.sort((a, b) => b.bytes - a.bytes).slice(0, 20), total: all.length};
  },
};

showAlone({
  isStatic: true,
  async ask(route, {source = 0, ...params}) {
    if (!exported[source]) throw new Error('This page has no such recording.');
    return routes[route](exported[source], params);
  },
  footer: (route, params, ...tools) => tools.length > 0 && h('div.lab-tools', tools),
});
