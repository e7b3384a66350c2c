// Shows the health of the cluster, in the sentences of `cantus status`.
import {visible} from './format.js';
import {badge, note} from './widgets.js';

const tones = {healthy: 'good', ok: 'good', degraded: 'warn', down: 'bad', bad: 'bad'};

/** showState shows the state of the cluster as one word. */
export const showState = status => badge(status.state, tones[status.state]);

/** showHealth shows the health of a node as one word, or as this text. */
export const showHealth = (node, text = node.health) => badge(text, tones[node.health]);

/** showProblems shows everything that is wrong. */
export const showProblems = ({problems = [], warnings = [], damaged_folders = []}) => [
  problems.map(text => note('bad', visible(text))),
  [...warnings, ...damaged_folders].map(text => note('warn', visible(text))),
];
