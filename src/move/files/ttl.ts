/** Parses a record's TTL, accepting the localized number formats in which spreadsheets save it. */
import type { Fields } from './file-records.js';

/**
 * The accepted formats, each capturing the integer part and the fraction:
 *
 * - 1,234,567.0, or 12,34,567.0 with Indian digit grouping
 * - 1.234.567,0
 * - 1 234 567,0 or 1'234'567.0
 * - 1234567.0 or 1234567,0
 */
const forms = [
  /^([1-9]\d{0,2}(?:,\d{2,3})*,\d{3})(?:\.(\d*))?$/,
  /^([1-9]\d{0,2}(?:\.\d{3})+)(?:,(\d*))?$/,
  /^([1-9]\d{0,2}(?:[ '’]\d{3})+)(?:[.,](\d*))?$/,
  /^(-?\d+)(?:[.,](\d*))?$/,
];
const exponent = /^(\d)(?:[.,](\d+))?e\+?(\d\d?)$/i;
const charsMax = 40;

/** Returns NaN if the text is not a number. */
function numberIn(text: string): number {
  const [, digit, decimals = '', power] = exponent.exec(text) ?? [];
  if (digit !== undefined) return Number(`${digit}.${decimals}e${power}`);
  const [, whole = '', rest = ''] = forms.map((form) => form.exec(text)).find(Boolean) ?? [];
  return whole === '' ? Number.NaN : Number(`${whole.replace(/[^\d-]/g, '')}.${rest}`);
}

/** Returns undefined if the field is empty, and Infinity if the key does not expire. */
function msIn(name: 'ttl' | 'ttlMs', given: unknown): number | undefined {
  if (typeof given === 'object' && given !== null) throw new Error(`${name} must be a number`);
  // Normalize the narrow and no-break spaces that separate thousands, and the Unicode minus sign
  // that Scandinavian spreadsheets write.
  const text = String(given ?? '')
    .slice(0, charsMax + 1)
    .normalize('NFKC')
    .replace('\u2212', '-')
    .trim();
  if (text === '') return undefined;
  if (typeof given !== 'number' && /^[1-9]\d{0,2}\.\d{3}$/.test(text)) {
    const meanings = `${Number(text)} or ${text.replace('.', '')}`;
    throw new Error(`${name} '${text}' can mean ${meanings}: write it without a separator`);
  }
  const number = typeof given === 'number' ? given : numberIn(text);
  if (number === -1) return Number.POSITIVE_INFINITY;
  const ms = name === 'ttl' ? number * 1000 : number;
  if (Number.isInteger(number) && Number.isSafeInteger(ms) && ms > 0) return ms;
  throw new Error(
    `${name} must be a positive whole number, or -1 for a key that does not expire, not '${text}'`,
  );
}

/**
 * Returns the TTL in ms, or null if the key doesn't expire. The `ttl` field is in seconds. In
 * either field -1 means no expiry, as in the replies of TTL and PTTL. Throws if a TTL is invalid.
 */
export function ttlMsIn({ ttl, ttlMs }: Fields): number | null {
  const [rounded, exact] = [msIn('ttl', ttl), msIn('ttlMs', ttlMs)];
  const ms = exact ?? rounded ?? Number.POSITIVE_INFINITY;
  if (rounded !== undefined && rounded !== ms && Math.abs(rounded - ms) >= 1000) {
    throw new Error('ttl (seconds) and ttlMs (milliseconds) disagree: leave one of them out');
  }
  return ms === Number.POSITIVE_INFINITY ? null : ms;
}
