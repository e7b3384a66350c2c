// The source of a lab that asks the routes below /v1/lab. lab.js says what a source is.
import {call, change, get} from './api.js';
import {curlLine} from './view.js';

const request = (route, params) => get(`v1/lab${route && '/'}${route}`, params);

/** server asks again for as long as the server computes. The server paces that. */
export const server = {
  async ask(route, params, signal) {
    for (;;) {
      const answer = await call(request(route, params), signal);
      if (!answer.pending) return answer;
    }
  },
  refresh: signal => call(change('POST', 'v1/lab/refresh'), signal),
  footer: (route, params, ...tools) => curlLine(request(route, params), ...tools),
};
