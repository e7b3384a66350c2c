// Reads the node's event stream. It runs in the shared worker, or else in the page.
import {address, get, lines} from './api.js';

const silence_ms = 6000; // the node sends a status at least every 2 s
const retry_ms = 1000;

/**
 * watch calls emit(type, data) for the events 'status' and 'head', and with 'down' and a sentence
 * when the stream is lost. It connects again and again, until signal aborts.
 */
export async function watch(emit, signal) {
  while (!signal.aborted) {
    const reason = await read(emit, signal);
    if (signal.aborted) return;
    emit('down', reason);
    await new Promise(resolve => setTimeout(resolve, retry_ms));
  }
}

// read reads one connection to its end, and returns why it has ended.
async function read(emit, signal) {
  const hung = new AbortController();
  let type, timer = setTimeout(() => hung.abort(), silence_ms);
  try {
    const response = await fetch(address(get('v1/watch')),
      {cache: 'no-store', signal: AbortSignal.any([signal, hung.signal])});
    if (!response.ok) return (await response.json()).error.message;
    for await (const line of lines(response)) {
      clearTimeout(timer);
      timer = setTimeout(() => hung.abort(), silence_ms);
      if (line.startsWith('event:')) type = line.slice(6).trim();
      if (!line.startsWith('data:')) continue;
      const data = JSON.parse(line.slice(5));
      if (type === 'error') return data.error.message;
      emit(type, data);
    }
  } catch {
    if (hung.signal.aborted) return `It seems to hang: no event for ${silence_ms / 1000} s.`;
  } finally {
    clearTimeout(timer);
  }
  return 'The connection is lost.';
}
