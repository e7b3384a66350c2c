// What the parts of the lab know about cells, algorithms and figures.
import {count, plural, visible} from './format.js';

/** about has a sentence for each algorithm. */
export const about = {
  'three-segments': 'A store for each path of three segments.',
  'hash': 'A hash of the topic picks one of the partition’s stores.',
  'adaptive-even': 'Cuts the tree by volume, with an equal budget for each partition.',
  'adaptive': 'Cuts the tree by volume, and partitions share the budget. The broker does this.',
  'optimum': 'The best that equal budgets allow, with a rule for nearly every topic.',
  'optimum-shared': 'The best that a shared budget allows, with a rule for nearly every topic.',
  'per-topic': 'A store for each topic. The reader of a subtree has to merge them all.',
  'lens': 'Adaptive, for the reads that you have marked in the lens.',
};

/** rowOf returns the figures of an algorithm for a budget, if they are known. */
export const rowOf = (rows, algorithm, budget) =>
  rows.find(r => r.algorithm === algorithm && (r.budget === budget || r.budget === 0));

const tenths = new Intl.NumberFormat('en', {minimumFractionDigits: 1, maximumFractionDigits: 1});

/** factor formats an amplification: 23.3×. */
export const factor = n => Number.isFinite(n) ? `${tenths.format(n)}×` : '–';

/** isSubtree reports whether a filter has more than one topic's name. */
export const isSubtree = filter => filter === '**' || filter.endsWith('/**');

/** segments returns those of the path of a filter. */
export const segments = filter => filter.split('/').filter(segment => segment !== '**');

/** above returns the subtree that holds a filter. */
export const above = filter => [...segments(filter).slice(0, -1), '**'].join('/');

const last = filter => visible(segments(filter).at(-1) ?? 'all topics');

/** label is the short name of a cell. */
export const label = cell => cell.count ? `${count(cell.count)} more` : last(cell.filter);

/** title is the whole name of a cell. */
export const title = cell => cell.count ?
  `${label(cell)}: ${last(cell.first)} to ${last(cell.last)}` : visible(cell.filter);

/** stores says in how many stores a cell is. */
export const stores = (paint, i) => plural(paint.counts[i], 'store');

const layouts = new WeakMap();

/** layout returns where each cell begins and ends, from 0 to 1. Without bytes, topics count. */
export function layout(cells) {
  if (!layouts.has(cells)) {
    const unit = cells[0].bytes > 0 ? 'bytes' : 'topics';
    const total = cells[0][unit] || 1, next = [0];
    layouts.set(cells, cells.map(cell => {
      const start = next[cell.level + 1] = next[cell.level];
      next[cell.level] += cell[unit];
      return [start / total, next[cell.level] / total];
    }));
  }
  return layouts.get(cells);
}
