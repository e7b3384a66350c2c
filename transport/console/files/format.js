// Turns numbers, times and names into text for people. A missing value becomes a dash.

const missing = '–';
const whole = new Intl.NumberFormat('en', {maximumFractionDigits: 0});
const short = new Intl.NumberFormat('en', {notation: 'compact', maximumSignificantDigits: 3});
const digits = new Intl.NumberFormat('en', {maximumSignificantDigits: 3});
let utc = false;

/** count formats a whole number: 1,234,567. */
export const count = n => n == null ? missing : whole.format(n);

/** compact formats a number with three digits: 1.23M. */
export const compact = n => n == null ? missing : short.format(n);

/** plural formats a number of things: 1 topic, 2 topics. */
export const plural = (n, thing) => `${count(n)} ${thing}${n === 1 ? '' : 's'}`;

/** percent formats a share of 1: 12.3%. */
export const percent = share => `${digits.format(share * 100)}%`;

/** rate formats a number per second: 1.2K/s. */
export const rate = n => n == null ? missing : `${compact(Math.round(n * 100) / 100)}/s`;

/** bytes formats a size: 1.5 MiB. */
export function bytes(n) {
  if (n == null) return missing;
  const units = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
  for (; n >= 1024 && units.length > 1; n /= 1024) units.shift();
  return `${(n >= 100 ? whole : digits).format(n)} ${units[0]}`;
}

/** duration formats milliseconds: 250 ms, 1.5 h. */
export function duration(ms) {
  if (ms == null) return missing;
  const units = [['d', 864e5], ['h', 36e5], ['min', 6e4], ['s', 1e3], ['ms', 1], ['µs', 1e-3]];
  const [unit, size] = units.find(([, size]) => ms >= size) ?? ['ms', 1];
  return `${digits.format(ms / size)} ${unit}`;
}

/** useUTC chooses between UTC and the browser's time zone for all times. */
export function useUTC(on) {
  utc = on;
}

// wall returns a time as YYYY-MM-DDTHH:MM:SS.mmmZ, with the digits of the chosen zone.
function wall(when) {
  const date = new Date(when);
  return new Date(date - (utc ? 0 : date.getTimezoneOffset() * 6e4)).toISOString();
}

/** clock formats the time of day of an RFC 3339 text or of milliseconds since 1970: 12:00:08. */
export const clock = (when, length = 8) => wall(when).slice(11, 11 + length);

/** day formats the date of a time: 2026-01-31. */
export const day = when => wall(when).slice(0, 10);

/** time formats date and time: 2026-01-31 12:00:08 UTC. */
export const time = when => when ? `${day(when)} ${clock(when)}${utc ? ' UTC' : ''}` : missing;

/** place turns a seq or a time as the console shows it into what the API takes. */
export function place(text) {
  const [, bare, zone] = text.trim().match(/^(.*?)( UTC)?$/s);
  return /^\d{1,3}(,\d{3})+$/.test(bare) ? bare.replaceAll(',', '') :
    zoned(bare, utc || zone) ?? text.trim();
}

// zoned turns a date and time without a zone into RFC 3339, and any other text into null.
function zoned(text, utc) {
  if (!/^\d{4}-\d\d-\d\d[ T]\d\d:\d\d(:\d\d(\.\d+)?)?$/.test(text)) return null;
  const date = new Date(text.replace(' ', 'T') + (utc ? 'Z' : ''));
  return isNaN(date) ? null : date.toISOString();
}

/** unseen matches the characters that cannot be seen, or that change the order of others. */
export const unseen = /(?! )[\p{Cc}\p{Cf}\p{Z}\p{Default_Ignorable_Code_Point}]/gu;

/** visible replaces unseen characters, except those in keep, by their codes: ‹U+202E›. */
export const visible = (text, keep = '') => text.replace(unseen, c => keep.includes(c) ? c :
  `‹U+${c.codePointAt(0).toString(16).toUpperCase().padStart(4, '0')}›`);
