// The page of the split lab.
import {showLab} from './lab.js';
import {server} from './lab_server.js';
import {live} from './live.js';

/** show fills root with the page. params are those of the URL. signal aborts when it is left. */
export const show = (root, params, signal) =>
  showLab(root, {...server, topics: live.status.topics}, params, signal);
