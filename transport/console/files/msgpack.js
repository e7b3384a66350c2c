// Decodes MessagePack (https://msgpack.org) into text that looks like JSON.
import {hex} from './payload.js';

const maxDepth = 64;
const decoder = new TextDecoder('utf-8', {fatal: true, ignoreBOM: true});

/**
 * msgpackText returns the one value that bytes hold, or null if they hold anything else. Integers
 * are exact. Binary values and extensions are written as bin(hex) and ext5(hex). Each value takes
 * at least a byte, so a false length cannot cause more work than the bytes allow.
 */
export function msgpackText(bytes) {
  const input = {bytes, at: 0};
  try {
    const text = value(input, 0);
    return input.at === bytes.length ? text : null;
  } catch {
    return null;
  }
}

function take(input, n) {
  if (n > input.bytes.length - input.at) throw new RangeError('the value is cut');
  return input.bytes.subarray(input.at, input.at += n);
}

const unsigned = bytes => bytes.reduce((n, b) => n << 8n | BigInt(b), 0n);
const signed = bytes => BigInt.asIntN(8 * bytes.length, unsigned(bytes));

function value(input, depth) {
  if (depth > maxDepth) throw new RangeError('the value is too deep');
  const [type] = take(input, 1);
  const sized = first => take(input, 1 << type - first); // 1, 2, 4… bytes for first, first + 1…
  const length = first => Number(unsigned(sized(first)));
  if (type < 0x80) return String(type);
  if (type < 0x90) return map(input, type - 0x80, depth);
  if (type < 0xa0) return array(input, type - 0x90, depth);
  if (type < 0xc0) return string(input, type - 0xa0);
  if (type === 0xc1) throw new RangeError('the type is never used');
  if (type < 0xc4) return ['null', '', 'false', 'true'][type - 0xc0];
  if (type < 0xc7) return `bin(${hex(take(input, length(0xc4)), '')})`;
  if (type < 0xca) return extension(input, length(0xc7));
  if (type < 0xcc) return float(sized(0xc8));
  if (type < 0xd0) return String(unsigned(sized(0xcc)));
  if (type < 0xd4) return String(signed(sized(0xd0)));
  if (type < 0xd9) return extension(input, 1 << type - 0xd4);
  if (type < 0xdc) return string(input, length(0xd9));
  if (type < 0xde) return array(input, length(0xdb), depth);
  if (type < 0xe0) return map(input, length(0xdd), depth);
  return String(type - 0x100);
}

const string = (input, n) => JSON.stringify(decoder.decode(take(input, n)));
const extension = (input, n) => `ext${signed(take(input, 1))}(${hex(take(input, n), '')})`;
const array = (input, n, depth) => `[${repeat(n, () => value(input, depth + 1))}]`;
const map = (input, n, depth) =>
  `{${repeat(n, () => `${value(input, depth + 1)}:${value(input, depth + 1)}`)}}`;

function repeat(n, next) {
  const items = [];
  while (items.length < n) items.push(next());
  return items.join(',');
}

// float keeps the point and the sign of zero, so that a float is not taken for an integer.
function float(bytes) {
  const data = new DataView(bytes.buffer, bytes.byteOffset);
  const n = bytes.length === 4 ? data.getFloat32(0) : data.getFloat64(0);
  return Object.is(n, -0) ? '-0.0' : String(n).replace(/^-?\d+$/, '$&.0');
}
