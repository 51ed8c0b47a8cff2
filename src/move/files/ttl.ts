/** Reads the TTL of a record. Its number may be written as spreadsheets save it. */
import type { Fields } from './file-records.js';

/** Numbers with separators between thousands, which are also between lakhs in India, or without. */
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
  // This replaces, among others, the narrow and no-break spaces between thousands, and the minus
  // sign of Scandinavian spreadsheets.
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
 * Returns the TTL in ms, or null if the key does not expire. `ttl` is in seconds, and -1 is what
 * TTL and PTTL answer. Throws an Error that explains what is wrong.
 */
export function ttlMsIn({ ttl, ttlMs }: Fields): number | null {
  const [rounded, exact] = [msIn('ttl', ttl), msIn('ttlMs', ttlMs)];
  const ms = exact ?? rounded ?? Number.POSITIVE_INFINITY;
  if (rounded !== undefined && rounded !== ms && Math.abs(rounded - ms) >= 1000) {
    throw new Error('ttl (seconds) and ttlMs (milliseconds) disagree: leave one of them out');
  }
  return ms === Number.POSITIVE_INFINITY ? null : ms;
}
