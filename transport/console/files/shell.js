// Writes command lines for bash and zsh. They have no character that a terminal acts on.
import {unseen} from './format.js';

/** maxArgument is below the 128 KiB that Linux allows for one argument of a command. */
export const maxArgument = 100_000;

/** quote makes one word of a text, or of bytes without a zero. */
export function quote(value) {
  if (typeof value !== 'string') return `$'${escapeBytes(value)}'`;
  if (/^[\w/.:,@+-][\w/.:,@+=-]*$/.test(value)) return value;
  if (value.search(unseen) >= 0) return quote(new TextEncoder().encode(value));
  return `'${value.replaceAll("'", "'\\''")}'`;
}

/** escapeBytes writes bytes as ASCII, with octal escapes that $'…' and printf understand. */
export const escapeBytes = bytes => Array.from(bytes, b =>
  b < 32 || b > 126 || "'\\%!".includes(String.fromCharCode(b)) ?
    `\\${b.toString(8).padStart(3, '0')}` : String.fromCharCode(b)).join('');
