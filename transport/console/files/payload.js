// Turns payloads into text and back. No number passes through a float.

/** utf8 returns the bytes of a text. */
export const utf8 = text => new TextEncoder().encode(text);

/** fromBase64 decodes base64. It throws if the text is none. */
export function fromBase64(text) {
  const raw = atob(text);
  return new Uint8Array(raw.length).map((_, i) => raw.charCodeAt(i));
}

/** toBase64 encodes bytes. */
export function toBase64(bytes) {
  let raw = '';
  for (let i = 0; i < bytes.length; i += 8192) {
    raw += String.fromCharCode.apply(null, bytes.subarray(i, i + 8192));
  }
  return btoa(raw);
}

/** hex writes bytes as pairs of digits. */
export const hex = (bytes, between = ' ') =>
  Array.from(bytes, b => b.toString(16).padStart(2, '0')).join(between);

/** fromHex is the reverse of hex. It throws if the text is not made of pairs of digits. */
export function fromHex(text) {
  const digits = text.replace(/\s/g, '');
  if (digits.length % 2 || /[^\da-f]/i.test(digits)) throw new Error('not hex');
  return new Uint8Array(digits.length / 2).map((_, i) => parseInt(digits.substr(2 * i, 2), 16));
}

/** payloadOf returns the bytes of a message of the API. */
export const payloadOf = m =>
  m.payload_base64 ? fromBase64(m.payload_base64) : utf8(m.payload ?? '');

/** hexDump writes lines of offset, bytes and letters. The first byte has the offset start. */
export function hexDump(bytes, start, width) {
  const letter = b => b < 32 || b > 126 ? '·' : String.fromCharCode(b);
  return Array.from({length: Math.ceil(bytes.length / width)}, (_, i) => {
    const line = bytes.subarray(i * width, (i + 1) * width);
    return [(start + i * width).toString(16).padStart(6, '0'), hex(line).padEnd(3 * width - 1),
      Array.from(line, letter).join('')].join('  ');
  }).join('\n');
}

/** isJSON reports whether a text is JSON. */
export function isJSON(text) {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** tokens matches strings, empty brackets, signs, and the words between them. */
export const tokens = /"[^"\\]*(?:\\.[^"\\]*)*"|\{\s*\}|\[\s*\]|[{}[\],:]|[^\s"{}[\],:]+/g;

const maxIndent = 16; // levels; more would let a deep payload grow without bounds

/** indent lays JSON out in lines. It changes only white space, so it works on the text. */
export function indent(json) {
  let depth = 0;
  const newline = step => `\n${'  '.repeat(Math.min(depth += step, maxIndent))}`;
  return json.match(tokens).map(token => {
    if (token === '{' || token === '[') return token + newline(1);
    if (token === '}' || token === ']') return newline(-1) + token;
    return token === ',' ? `,${newline(0)}` : token === ':' ? ': ' : token;
  }).join('');
}
