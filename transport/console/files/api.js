// Calls the HTTP API. A request is a value, so that the same one can be sent and shown as cURL.
import {maxArgument, quote} from './shell.js';
import {query} from './url.js';

const root = new URL('../', import.meta.url); // has the path prefix of a proxy

/** get is a request that reads. A path is like 'v1/status'. Empty parameters are left out. */
export const get = (path, params) => ({method: 'GET', path, params, limit_ms: 15_000});

/** change is a request that changes something. Its body, if any, is sent as JSON. */
export const change = (method, path, body, params) =>
  ({method, path, params, body, limit_ms: 60_000});

/** address returns the absolute URL of a request. */
export const address = request => root + request.path + query(request.params);

/** curl returns the command line that sends a request. */
export function curl(request) {
  const url = quote(address(request));
  if (request.body === undefined) {
    return request.method === 'GET' ? `curl ${url}` : `curl -X ${request.method} ${url}`;
  }
  const body = quote(JSON.stringify(request.body));
  if (new Blob([body]).size < maxArgument) return `curl ${url} -d ${body}`;
  return `printf %s ${body} | curl ${url} --data-binary @-`; // printf is part of the shell
}

/**
 * call sends a request and returns the JSON of its answer. Its errors have the API's `code`, or
 * 'no_answer' if it is not known what the node did. If signal aborts, it throws the reason.
 */
export const call = (request, signal) => send(request, signal, response => response.json());

/** callLines is like call for an answer with one JSON value per line. It passes them to each. */
export const callLines = (request, signal, each) => send(request, signal, async response => {
  for await (const line of lines(response)) {
    const value = JSON.parse(line);
    if (value.error) throw problem(value.error);
    each(value);
  }
});

/** lines yields the lines of a response as they arrive. */
export async function* lines(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  for (let rest = '', part; !(part = await reader.read()).done;) {
    const all = (rest + part.value).split('\n');
    rest = all.pop();
    yield* all;
  }
}

async function send(request, signal, read) {
  const limit = AbortSignal.timeout(request.limit_ms);
  try {
    const response = await fetch(address(request), {
      method: request.method, body: JSON.stringify(request.body), cache: 'no-store',
      signal: signal ? AbortSignal.any([signal, limit]) : limit,
    });
    if (!response.ok) throw problem((await response.json()).error);
    const answer = await read(response);
    signal?.throwIfAborted();
    return answer;
  } catch (error) {
    signal?.throwIfAborted();
    if (error.fromAPI) throw error;
    throw problem({code: 'no_answer', message: limit.aborted ?
      `The node did not answer within ${request.limit_ms / 1000} s.` : 'The node did not answer.'});
  }
}

const problem = ({code, message}) => Object.assign(new Error(message), {code, fromAPI: true});
