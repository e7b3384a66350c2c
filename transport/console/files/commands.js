// The request and the command line that publish a message again, byte for byte.
import {change} from './api.js';
import {fromBase64, payloadOf, utf8} from './payload.js';
import {escapeBytes, maxArgument, quote} from './shell.js';

/** publishRequest returns the request that publishes a message of the API. */
export function publishRequest({topic, payload = '', payload_base64, headers, headers_base64}) {
  const content = payload_base64 ? {payload_base64} : {payload};
  return change('POST', 'v1/publish', {topic, ...content, headers, headers_base64});
}

/**
 * pubCommand returns the line of `cantus pub` for a message, or null if a header cannot be an
 * argument. A payload that cannot be one goes to standard input.
 */
export function pubCommand(message, server) {
  const text = Object.entries(message.headers ?? {});
  const binary = Object.entries(message.headers_base64 ?? {});
  const headers = [...text.map(([key, value]) => `${key}=${value}`),
    ...binary.map(([key, value]) => Uint8Array.from([...utf8(`${key}=`), ...fromBase64(value)]))];
  if ([...text, ...binary].some(([key]) => key.includes('='))) return null;
  if (headers.some(header => header.includes(typeof header === 'string' ? '\0' : 0))) return null;
  const command = ['cantus pub --server', quote(server),
    ...headers.map(header => `--header ${quote(header)}`)].join(' ');
  const topic = `-- ${quote(message.topic)}`;
  const bytes = payloadOf(message);
  if (!bytes.includes(0) && bytes.length < maxArgument && message.payload !== '-') {
    return `${command} ${topic} ${quote(message.payload_base64 ? bytes : message.payload ?? '')}`;
  }
  return `printf -- '${escapeBytes(bytes)}' | ${command} --file - ${topic}`;
}
