/** Parses scores like C's strtod(), with the same result on every machine. */
import { latin1Text } from '../../bytes/latin1.js';
import { numeralBytesMax } from '../../bytes/long-double.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { numeralAt } from '../../lua/numbers.js';

export const notAFloat = 'ERR value is not a valid float';

const blanks = /^[ \t\n\v\f\r]*/;
/** Matches a numeral that isn't zero, however small it is. */
const notZero = /^[+-]?(?:0x[0.]*[1-9a-f]|[0.]*[1-9])/i;
const infinite = /inf/i;

/**
 * Parses a score, or returns NaN unless the bytes are exactly one number. As in Redis, a number
 * that overflows or underflows a double is invalid. -0 becomes 0, because sorted sets treat them as
 * equal.
 */
export function parseScore(bytes: Uint8Array, start: number, end: number): number {
  const integer = parseInt64(bytes, start, end);
  if (integer !== null) return Number(integer);
  if (end - start > numeralBytesMax) return Number.NaN;
  const text = latin1Text(bytes.subarray(start, end));
  const found = numeralAt(text, 0);
  if (found === null || found.end !== text.length) return Number.NaN;
  const { value } = found;
  const isTooSmall = value === 0 && notZero.test(text);
  const isTooLarge = Math.abs(value) === Number.POSITIVE_INFINITY && !infinite.test(text);
  if (isTooSmall || isTooLarge) return Number.NaN;
  return value === 0 ? 0 : value;
}

/**
 * Parses a ZRANGEBYSCORE bound, or returns NaN. Redis is more lenient here than for scores: it
 * accepts leading spaces, any magnitude, an empty string as 0, and anything after a zero byte.
 */
export function parseScoreLimit(bytes: Uint8Array, start: number, end: number): number {
  const integer = parseInt64(bytes, start, end);
  if (integer !== null) return Number(integer);
  if (end - start > numeralBytesMax) return Number.NaN;
  const text = latin1Text(bytes.subarray(start, end)).replace(/\0.*$/s, '');
  if (text === '') return 0;
  const found = numeralAt(text, blanks.exec(text)![0].length);
  return found?.end === text.length ? found.value : Number.NaN;
}
