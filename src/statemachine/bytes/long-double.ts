/**
 * The numbers of INCRBYFLOAT. Redis computes with x87 long doubles (a mantissa of 64 bits, rounded
 * half to even), reads them with strtold and prints them with "%.17Lf". This is done here with
 * integers, so that every replica gets the same digits as Redis on any machine.
 */
import { latin1Text } from './latin1.js';

/** The number is mantissa * 2^exponent. */
export interface LongDouble {
  readonly mantissa: bigint;
  readonly exponent: number;
}

const mantissaBits = 64;
/**
 * Exponent of the lowest bit of the smallest number. bitsMax is one more than the exponent of the
 * highest bit of the largest one.
 */
const exponentMin = -16_445;
const bitsMax = 16_384;
/** MAX_LONG_DOUBLE_CHARS of Redis. Longer text is not accepted as a number. */
export const numeralBytesMax = 5 * 1024;
/** Any number with a larger exponent is out of range. */
const writtenExponentMax = 100_000;
/** Number of decimals that Redis prints; trailing zeros are removed. */
const printedDigits = 17;

export const longDoubleMax: LongDouble = {
  mantissa: 2n ** BigInt(mantissaBits) - 1n,
  exponent: bitsMax - mantissaBits,
};

/**
 * Returns null if the text isn't a valid float or is out of range. For inf, it returns 'infinite',
 * which parses, but is an error as the result of an addition.
 */
export function parseLongDouble(bytes: Uint8Array): LongDouble | 'infinite' | null {
  if (bytes.length >= numeralBytesMax) return null;
  const text = latin1Text(bytes).toLowerCase();
  if (/^[+-]?inf(inity)?$/.test(text)) return 'infinite';
  const parsed = parseDecimal(text) ?? parseHexadecimal(text);
  return parsed === 'infinite' ? null : parsed;
}

function parseDecimal(text: string): LongDouble | 'infinite' | null {
  const parts = /^([+-]?)(\d*)(?:\.(\d*))?(?:e([+-]?\d+))?$/.exec(text);
  if (parts === null) return null;
  const [, sign, whole = '', fraction = '', written = '0'] = parts;
  if (whole === '' && fraction === '') return null;
  const digits = BigInt(`${sign}${whole}${fraction}`.replace('+', ''));
  if (digits === 0n) return { mantissa: 0n, exponent: 0 };
  if (Math.abs(Number(written)) > writtenExponentMax) return null;
  const exponent = Number(written) - fraction.length;
  const power = 10n ** BigInt(Math.abs(exponent));
  return exponent >= 0 ? round(digits * power, 1n, 0) : round(digits, power, 0);
}

/** Parses the hexadecimal floats of C: 0x1.8p3 is 12. */
function parseHexadecimal(text: string): LongDouble | 'infinite' | null {
  const parts = /^([+-]?)0x([\da-f]*)(?:\.([\da-f]*))?(?:p([+-]?\d+))?$/.exec(text);
  if (parts === null) return null;
  const [, sign, whole = '', fraction = '', written = '0'] = parts;
  if (whole === '' && fraction === '') return null;
  const digits = BigInt(`0x${whole}${fraction}`);
  if (digits === 0n) return { mantissa: 0n, exponent: 0 };
  if (Math.abs(Number(written)) > writtenExponentMax) return null;
  return round(sign === '-' ? -digits : digits, 1n, Number(written) - 4 * fraction.length);
}

/** Returns 'infinite' if the sum is too large. */
export function addLongDoubles(a: LongDouble, b: LongDouble): LongDouble | 'infinite' {
  const exponent = Math.min(a.exponent, b.exponent);
  const at = (one: LongDouble) => one.mantissa << BigInt(one.exponent - exponent);
  const sum = at(a) + at(b);
  // A nonzero sum is at least 2^exponent, which a long double can represent. So it can't underflow,
  // and round() doesn't return null.
  return sum === 0n ? { mantissa: 0n, exponent: 0 } : round(sum, 1n, exponent)!;
}

export function negateLongDouble({ mantissa, exponent }: LongDouble): LongDouble {
  return { mantissa: -mantissa, exponent };
}

/**
 * Returns a negative number, 0 or a positive number if `a` is less than, equal to or greater than
 * `b`.
 */
export function compareLongDoubles(a: LongDouble, b: LongDouble): number {
  const exponent = Math.min(a.exponent, b.exponent);
  const at = (one: LongDouble) => one.mantissa << BigInt(one.exponent - exponent);
  return at(a) < at(b) ? -1 : at(a) > at(b) ? 1 : 0;
}

/**
 * Returns the long double closest to n / d * 2^exponent, or null if it is too small, which strtold
 * reports as an error. `last` is the exponent of the result's lowest bit.
 */
function round(n: bigint, d: bigint, exponent: number): LongDouble | 'infinite' | null {
  const size = n < 0n ? -n : n;
  let last = bitLength(size) - bitLength(d) - mantissaBits + exponent;
  // The quotient has either mantissaBits bits or one more.
  if (scaled(size, d, exponent - last).quotient >> BigInt(mantissaBits) > 0n) last++;
  last = Math.max(last, exponentMin);
  const mantissa = scaledToEven(size, d, exponent - last);
  if (mantissa === 0n) return null;
  if (bitLength(mantissa) + last > bitsMax) return 'infinite';
  return { mantissa: n < 0n ? -mantissa : mantissa, exponent: last };
}

/** Returns n / d * 2^shift as quotient, remainder and divisor. */
function scaled(n: bigint, d: bigint, shift: number) {
  const numerator = shift > 0 ? n << BigInt(shift) : n;
  const divisor = shift < 0 ? d << BigInt(-shift) : d;
  return { quotient: numerator / divisor, rest: numerator % divisor, divisor };
}

function scaledToEven(n: bigint, d: bigint, shift: number): bigint {
  const { quotient, rest, divisor } = scaled(n, d, shift);
  const twice = rest * 2n;
  const up = twice > divisor || (twice === divisor && quotient % 2n !== 0n);
  return up ? quotient + 1n : quotient;
}

/** Counts 4 bits per hex digit, minus the first digit's leading zeros, which are clz32() - 28. */
function bitLength(value: bigint): number {
  const text = value.toString(16);
  return text.length * 4 - Math.clz32(Number.parseInt(text[0]!, 16)) + 28;
}

/** Formats the number like "%.17Lf" in Redis, without trailing zeros. */
export function formatLongDouble({ mantissa, exponent }: LongDouble): string {
  const size = mantissa < 0n ? -mantissa : mantissa;
  const digits = scaledToEven(size * 10n ** BigInt(printedDigits), 1n, exponent);
  const text = String(digits).padStart(printedDigits + 1, '0');
  const fraction = text.slice(-printedDigits).replace(/0+$/, '');
  const body = text.slice(0, -printedDigits) + (fraction === '' ? '' : `.${fraction}`);
  return mantissa < 0n && body !== '0' ? `-${body}` : body;
}
