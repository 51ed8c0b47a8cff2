/** Formats and parses numbers like C's printf() and strtod(), identically on every machine. */
import { textOfInteger } from '../bytes/numbers.js';

const view = new DataView(new ArrayBuffer(8));

/** The digits of a positive number, rounded exactly, with ties to even as in C. */
interface Decimal {
  readonly digits: string;
  /** Position of the decimal point; 1 is after the first digit. */
  readonly point: number;
}

/** Returns the exact value as whole / 2^shift. */
export function fractionOf(value: number): { readonly whole: bigint; readonly shift: bigint } {
  view.setFloat64(0, value);
  const bits = view.getBigUint64(0);
  const exponent = Number((bits >> 52n) & 0x7ffn);
  const mantissa = (bits & 0xfffffffffffffn) | (exponent === 0 ? 0n : 1n << 52n);
  // 1075 is the exponent's bias of 1023, plus the mantissa's 52 fraction bits.
  const power = (exponent === 0 ? 1 : exponent) - 1075;
  return power >= 0
    ? { whole: mantissa << BigInt(power), shift: 0n }
    : { whole: mantissa, shift: BigInt(-power) };
}

/** Returns value * 10^decimals, rounded to an integer. */
function scaled(value: number, decimals: number): bigint {
  const { whole, shift } = fractionOf(value);
  const ten = 10n ** BigInt(Math.abs(decimals));
  const above = decimals >= 0 ? whole * ten : whole;
  const below = (1n << shift) * (decimals >= 0 ? 1n : ten);
  const [quotient, rest] = [above / below, (above % below) * 2n];
  const isUp = rest > below || (rest === below && (quotient & 1n) === 1n);
  return isUp ? quotient + 1n : quotient;
}

/** Returns the number with `digits` significant digits. */
function significant(value: number, digits: number): Decimal {
  if (value === 0) return { digits: '0'.repeat(digits), point: 1 };
  // The estimate must not be too high, and near a power of ten the logarithm may be rounded up. An
  // estimate that is too low is corrected below.
  let point = Math.floor(Math.log10(value) - 1e-9) + 1;
  for (;;) {
    const text = scaled(value, digits - point).toString();
    if (text.length <= digits) return { digits: text, point };
    // Rounding has changed 9.99 to 10.0, or the estimate was too low.
    point++;
  }
}

function exponentOf(point: number): string {
  const exponent = Math.abs(point - 1);
  return `${point < 1 ? '-' : '+'}${exponent < 10 ? '0' : ''}${exponent}`;
}

function withPoint(whole: string, fraction: string, keepsPoint: boolean): string {
  return fraction === '' && !keepsPoint ? whole : `${whole}.${fraction}`;
}

/** Formats like %e, without a sign. `keepsPoint` is the flag #, which keeps a trailing point. */
export function scientific(value: number, precision: number, keepsPoint = false): string {
  const { digits, point } = significant(value, precision + 1);
  return `${withPoint(digits[0]!, digits.slice(1), keepsPoint)}e${exponentOf(point)}`;
}

/** Formats like %f, without a sign. */
export function fixed(value: number, precision: number, keepsPoint = false): string {
  const digits = scaled(value, precision)
    .toString()
    .padStart(precision + 1, '0');
  const at = digits.length - precision;
  return withPoint(digits.slice(0, at), digits.slice(at), keepsPoint);
}

/** Formats like %g, without a sign. `keepsZeros` is the flag #. */
export function general(value: number, precision: number, keepsZeros = false): string {
  const digitsMax = Math.max(1, precision);
  const { digits, point } = significant(value, digitsMax);
  const kept = keepsZeros ? digits : digits.replace(/(?!^)0+$/, '');
  if (point - 1 < -4 || point > digitsMax) {
    return `${withPoint(kept[0]!, kept.slice(1), keepsZeros)}e${exponentOf(point)}`;
  }
  if (point <= 0) return `0.${'0'.repeat(-point)}${kept}`;
  const whole = kept.slice(0, point).padEnd(point, '0');
  return withPoint(whole, kept.slice(point), keepsZeros);
}

/** Integers below this have at most 14 digits, so %.14g prints them in full. */
const shortMax = 1e14;

const usualDigits = 14;

/** Formats a number as Lua does (%.14g), or with another number of digits. */
export function textOfNumber(value: number, digits = usualDigits): string {
  if (digits >= usualDigits && Number.isInteger(value) && Math.abs(value) < shortMax) {
    return Object.is(value, -0) ? '-0' : textOfInteger(value);
  }
  // On common machines, a NaN that results from an operation has its sign bit set.
  if (Number.isNaN(value)) return '-nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  const isNegative = value < 0 || Object.is(value, -0);
  return `${isNegative ? '-' : ''}${general(Math.abs(value), digits)}`;
}

/** Returns value * 2^power, even if 2^power itself is out of range. */
export function scaledBy(value: number, power: number): number {
  // Scaling doesn't change these values. The loops below also stop once they reach one, because
  // `power` may be so large that subtracting `step` would never reduce it.
  if (value === 0 || !Number.isFinite(value)) return value;
  const step = 1000;
  let scaled = value;
  let left = power;
  for (; left > step && Number.isFinite(scaled); left -= step) scaled *= 2 ** step;
  for (; left < -step && scaled !== 0; left += step) scaled *= 2 ** -step;
  return scaled * 2 ** Math.max(-1074, Math.min(1023, left));
}

/** The formats that C accepts after the sign. */
const forms = [
  '0x(?:([0-9a-f]+)\\.?([0-9a-f]*)|\\.([0-9a-f]+))(?:p([+-]?\\d+))?',
  '((?:\\d+\\.?\\d*|\\.\\d+)(?:e[+-]?\\d+)?)',
  '(inf(?:inity)?|nan(?:\\(\\w*\\))?)',
];
const numeral = new RegExp(`([+-]?)(?:${forms.join('|')})`, 'iy');
const blanks = /[ \t\n\v\f\r]*/y;

/**
 * Returns the number that begins at this position and the position after it, or null if there is
 * none.
 */
export function numeralAt(
  text: string,
  at: number,
): { readonly value: number; readonly end: number } | null {
  numeral.lastIndex = at;
  const found = numeral.exec(text);
  if (found === null) return null;
  const [all, sign, whole, fraction = '', onlyFraction, power, decimal, word] = found;
  let value: number;
  if (decimal !== undefined) value = Number(decimal);
  else if (word !== undefined) value = /^n/i.test(word) ? Number.NaN : Number.POSITIVE_INFINITY;
  else {
    const behind = onlyFraction ?? fraction;
    const digits = Number(`0x${whole ?? ''}${behind}`);
    value = scaledBy(digits, Number(power ?? 0) - 4 * behind.length);
  }
  return { value: sign === '-' ? -value : value, end: at + all.length };
}

function behindBlanks(text: string, at: number): number {
  blanks.lastIndex = at;
  return at + blanks.exec(text)![0].length;
}

/** A double holds any integer with this many digits exactly. */
const exactDigitsMax = 15;

/** Fast path for numerals that only have digits. Returns -1 for others. */
function digitsOf(text: string): number {
  if (text.length === 0 || text.length > exactDigitsMax) return -1;
  let value = 0;
  for (let at = 0; at < text.length; at++) {
    const digit = text.charCodeAt(at) - 48;
    if (digit < 0 || digit > 9) return -1;
    value = value * 10 + digit;
  }
  return value;
}

/** Returns null if the text is not a number. */
export function numberOfText(text: string): number | null {
  const digits = digitsOf(text);
  if (digits >= 0) return digits;
  const found = numeralAt(text, behindBlanks(text, 0));
  if (found === null) return null;
  const end = behindBlanks(text, found.end);
  // As in C, the text ends at a zero byte.
  return end === text.length || text[end] === '\0' ? found.value : null;
}
