// Charts of the last hour, as a node has measured them.
import {call, get} from './api.js';
import {timeChart} from './chart.js';
import {h} from './dom.js';
import {bytes, compact, duration, rate} from './format.js';
import {param, remember} from './url.js';
import {nodeMenu, view} from './view.js';
import {choice, heading} from './widgets.js';

const hour_ms = 3_600_000;
const units = {
  per_second: {format: rate},
  bytes_per_second: {format: n => n == null ? bytes(n) : `${bytes(n)}/s`, base: 1024},
  bytes: {format: bytes, base: 1024},
  seconds: {format: n => duration(n && n * 1000)},
  count: {format: compact},
};

/** show fills root with the page. */
export function show(root, params, signal) {
  const spans = {5: '5 min', 15: '15 min', 60: '1 hour'};
  const span = choice('Span', spans, param('minutes', '60'), minutes => {
    remember({minutes});
    charts.draw();
  });
  const charts = chartsView({title: 'Measurements', tools: [span, nodeMenu(() => charts.load())]},
    signal);
  root.append(heading('Charts', 'Each node keeps its last hour in memory, from its start.'),
    charts.element);
}

/** chartsView is a view with the charts of the node that the URL names, or `only` these. */
export function chartsView({title, tools, only}, signal) {
  const grid = h('div.charts');
  const charts = {}; // by name of the series
  let kept = {points: []}; // a point is {time, [name of a series]: value}
  const request = after => get('v1/charts', {node: param('node'), after});
  const fetch = async signal => {
    const node = param('node'), old = kept.node === node ? kept.points : [];
    const answer = await call(request(old.at(-1)?.time), signal);
    const series = answer.series.filter(s => only?.includes(s.name) ?? true);
    return kept = {node, series, points: extend(old, answer)};
  };
  const rows = ({points}) => within(points, param('minutes', 60) * 60_000);
  const show = answer => {
    const points = rows(answer), times = points.map(p => Date.parse(p.time));
    for (const {name, title, unit} of answer.series) {
      charts[name] ??= timeChart({title, ...units[unit]}, signal);
      if (!charts[name].element.parentNode) grid.append(charts[name].element);
      charts[name].update(times, points.map(p => p[name]));
    }
  };
  return view({title, tools, controls: grid, request, fetch, show, rows}, signal);
}

// extend adds the points of an answer. A node that was down leaves a gap.
function extend(old, {times, series, step_ms}) {
  const fresh = times.map((time, i) =>
    ({time, ...Object.fromEntries(series.map(s => [s.name, s.values[i]]))}));
  const gap = Date.parse(times[0]) - Date.parse(old.at(-1)?.time) > 3 * step_ms;
  return within([...old, ...gap ? [{time: times[0]}] : [], ...fresh], hour_ms);
}

const within = (points, span_ms) =>
  points.filter(p => Date.parse(points.at(-1).time) - Date.parse(p.time) <= span_ms);
