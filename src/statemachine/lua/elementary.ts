/**
 * Deterministic logarithms, powers and trigonometric functions. The last digit of JavaScript's Math
 * functions differs between versions, but all nodes must get the same result. So these are computed
 * in BigInt fixed-point arithmetic, with far more digits than a double has, and then rounded.
 */
import { fractionOf, scaledBy } from './numbers.js';

/** The usual number of fractional bits in fixed-point numbers. */
const usual = 200n;

/** Converts to a fixed-point number with `bits` fractional bits. */
function fixed(value: number, bits: bigint): bigint {
  const { whole, shift } = fractionOf(Math.abs(value));
  const scaled = (whole << bits) >> shift;
  return value < 0 ? -scaled : scaled;
}

function bitsOf(value: bigint): number {
  return value.toString(16).length * 4;
}

/** Returns value * 2^power, rounded once. */
function rounded(value: bigint, power: number): number {
  if (value < 0n) return -rounded(-value, power);
  const spare = Math.max(0, bitsOf(value) - 64);
  const kept = value >> BigInt(spare);
  // The bits that were cut off decide whether a tie is rounded up.
  const rest = kept << BigInt(spare) === value ? 0n : 1n;
  return scaledBy(Number((kept << 1n) | rest), power + spare - 1);
}

/** Returns atan(x) = x - x^3/3 + x^5/5 ..., or atanh(x), which adds all terms, if `sign` is 1. */
function oddSeries(x: bigint, bits: bigint, sign: 1n | -1n): bigint {
  const square = (x * x) >> bits;
  let power = x;
  let sum = x;
  for (let n = 3n; power !== 0n && power !== -1n; n += 2n) {
    power = (sign * power * square) >> bits;
    sum += power / n;
  }
  return sum;
}

const one = 1n << usual;
const ln2 = 2n * oddSeries(one / 3n, usual, 1n);
const pi = piOf(usual);

/** Computes pi by Machin's formula. */
function piOf(bits: bigint): bigint {
  const scale = 1n << bits;
  return 4n * (4n * oddSeries(scale / 5n, bits, -1n) - oddSeries(scale / 239n, bits, -1n));
}

function lnFixed(value: number): bigint {
  const { whole, shift } = fractionOf(value);
  // Write `whole` as part * 2^power, with `part` between 3/4 and 3/2.
  let power = BigInt(whole.toString(2).length);
  let part = (whole << usual) >> power;
  if (part < (3n * one) / 4n) {
    part <<= 1n;
    power--;
  }
  return 2n * oddSeries(((part - one) << usual) / (part + one), usual, 1n) + (power - shift) * ln2;
}

/** Returns e to the power of a fixed-point number, as a fixed-point number times a power of two. */
function expFixed(value: bigint): { readonly part: bigint; readonly power: number } {
  const power = value / ln2;
  const rest = value - power * ln2;
  let term = one;
  let sum = one;
  for (let n = 1n; term !== 0n && term !== -1n; n++) {
    term = ((term * rest) >> usual) / n;
    sum += term;
  }
  return { part: sum, power: Number(power) };
}

/** Beyond this magnitude of x, e^x overflows a double or rounds to 0. */
const exponentMax = 1100;

export function exp(value: number): number {
  if (Number.isNaN(value)) return value;
  if (value > exponentMax) return Number.POSITIVE_INFINITY;
  if (value < -exponentMax) return 0;
  const { part, power } = expFixed(fixed(value, usual));
  return rounded(part, power - Number(usual));
}

export function log(value: number): number {
  if (value === 0) return Number.NEGATIVE_INFINITY;
  if (!(value > 0) || value === Number.POSITIVE_INFINITY) return value > 0 ? value : Number.NaN;
  return rounded(lnFixed(value), -Number(usual));
}

export function log10(value: number): number {
  if (!(value > 0) || value === Number.POSITIVE_INFINITY) return log(value);
  const ln10 = lnFixed(10);
  return rounded((lnFixed(value) << usual) / ln10, -Number(usual));
}

const exactMax = 2 ** 53;

export function pow(base: number, exponent: number): number {
  return quickPower(base, exponent) ?? slowPower(base, exponent);
}

/**
 * Returns a power that needs no BigInts, or null if it takes slowPower(). Scripts aren't charged
 * for these powers, so a further shortcut needs a new level.
 */
export function quickPower(base: number, exponent: number): number | null {
  if (exponent === 2) return base * base;
  if (exponent === 0.5 && base > 0) return Math.sqrt(base);
  if (exponent === 0 || base === 1) return 1;
  const isPlain = Number.isFinite(base) && Number.isFinite(exponent) && base !== 0;
  // These results are exact. Unlike JavaScript, C returns 1 for -1 to an infinite power.
  if (!isPlain) return base === -1 && !Number.isNaN(exponent) ? 1 : base ** exponent;
  if (!Number.isInteger(exponent)) return base < 0 ? Number.NaN : null;
  if (Number.isInteger(base) && Math.abs(exponent) < 64) {
    let product = 1;
    let left = Math.abs(exponent);
    for (; left > 0 && Math.abs(product) < exactMax; left--) product *= base;
    // The product is exact, so its reciprocal is only rounded once.
    if (Math.abs(product) < exactMax) return exponent > 0 ? product : 1 / product;
  }
  // Rounding hides any difference in the logarithm's last digit.
  const twos = Math.round(Math.log2(Math.abs(base)));
  if (scaledBy(1, twos) !== Math.abs(base)) return null;
  return scaledBy(isNegativePower(base, exponent) ? -1 : 1, twos * exponent);
}

function isNegativePower(base: number, exponent: number): boolean {
  return base < 0 && exponent % 2 !== 0;
}

/** Both numbers must be finite and not 0, and a negative base needs a whole exponent. */
export function slowPower(base: number, exponent: number): number {
  const ln = lnFixed(Math.abs(base));
  const estimate = (Number(ln >> (usual - 60n)) / 2 ** 60) * exponent;
  let size: number;
  if (estimate > exponentMax) size = Number.POSITIVE_INFINITY;
  else if (estimate < -exponentMax) size = 0;
  else {
    const { whole, shift } = fractionOf(Math.abs(exponent));
    const product = (ln * whole) >> shift;
    const { part, power } = expFixed(exponent < 0 ? -product : product);
    size = rounded(part, power - Number(usual));
  }
  return isNegativePower(base, exponent) ? -size : size;
}

interface Circle {
  readonly sine: bigint;
  readonly cosine: bigint;
  /** Number of fractional bits. Large and very small angles need more. */
  readonly bits: bigint;
}

/** Returns an angle's sine and cosine as fixed-point numbers. */
function circle(value: number): Circle {
  const bits = usual + BigInt(Math.ceil(Math.abs(Math.log2(Math.abs(value) || 1))));
  const scale = 1n << bits;
  const quarter = piOf(bits) / 2n;
  const angle = fixed(value, bits);
  const turns = angle / quarter;
  const rest = angle - turns * quarter;
  const square = (rest * rest) >> bits;
  let [sine, cosine, term] = [0n, 0n, scale];
  for (let n = 0n; term !== 0n && term !== -1n; n += 2n) {
    cosine += term;
    const odd = (term * rest) / (scale * (n + 1n));
    sine += odd;
    term = -(term * square) / (scale * (n + 1n) * (n + 2n));
  }
  switch (((turns % 4n) + 4n) % 4n) {
    case 0n:
      return { sine, cosine, bits };
    case 1n:
      return { sine: cosine, cosine: -sine, bits };
    case 2n:
      return { sine: -sine, cosine: -cosine, bits };
    default:
      return { sine: -cosine, cosine: sine, bits };
  }
}

/** Below this, sin(x) and tan(x) round to x itself. */
const tiny = 2 ** -300;

export function sin(value: number): number {
  if (!Number.isFinite(value)) return Number.NaN;
  if (Math.abs(value) < tiny) return value;
  const { sine, bits } = circle(value);
  return rounded(sine, -Number(bits));
}

export function cos(value: number): number {
  if (!Number.isFinite(value)) return Number.NaN;
  const { cosine, bits } = circle(value);
  return rounded(cosine, -Number(bits));
}

export function tan(value: number): number {
  if (!Number.isFinite(value)) return Number.NaN;
  if (Math.abs(value) < tiny) return value;
  const { sine, cosine, bits } = circle(value);
  return rounded((sine << bits) / cosine, -Number(bits));
}

/** Returns the integer square root. */
function root(value: bigint): bigint {
  if (value < 2n) return value;
  let guess = 1n << BigInt(Math.ceil(value.toString(2).length / 2));
  for (;;) {
    const next = (guess + value / guess) >> 1n;
    if (next >= guess) return guess;
    guess = next;
  }
}

/**
 * Returns the angle whose tangent is y / x, with the usual number of fractional bits. Both must be
 * at least 0, and not both 0.
 */
function angleOf(y: bigint, x: bigint): bigint {
  if (y > x) return pi / 2n - angleOf(x, y);
  let slope = (y << usual) / x;
  let halved = 0n;
  // The series converges quickly for small values only, so the angle is halved several times.
  for (; slope > one >> 4n; halved++) {
    slope = (slope << usual) / (one + root(one * one + slope * slope));
  }
  return oddSeries(slope, usual, -1n) << halved;
}

/** Below this, functions such as asin(x) and sinh(x) round to x itself. */
const least = 2 ** -60;

export function atan2(y: number, x: number): number {
  const isExact = y === 0 || x === 0 || !Number.isFinite(x) || !Number.isFinite(y);
  const [height, width] = [Math.abs(y), Math.abs(x)];
  // The result is a multiple of an eighth of a full turn.
  if (isExact) return eighths(y, x);
  const ratio = height / width;
  let size: number;
  if (ratio < least && x > 0) size = ratio;
  else {
    const larger = Math.max(height, width);
    const power = Math.max(-1000, Math.min(1000, 60 - Math.floor(Math.log2(larger))));
    const [a, b] = [scaledBy(height, power), scaledBy(width, power)];
    const angle = angleOf(fixed(a, usual), fixed(b, usual));
    size = rounded(x < 0 ? pi - angle : angle, -Number(usual));
  }
  return y < 0 ? -size : size;
}

/** Returns atan2() for arguments of which at least one is zero, infinite or NaN. */
function eighths(y: number, x: number): number {
  if (Number.isNaN(x) || Number.isNaN(y)) return Number.NaN;
  const isLeft = x < 0 || Object.is(x, -0);
  const isInfinite = [!Number.isFinite(y), !Number.isFinite(x)] as const;
  let count: bigint;
  if (isInfinite[0] && isInfinite[1]) count = isLeft ? 3n : 1n;
  else if (isInfinite[0] || (x === 0 && y !== 0)) count = 2n;
  else count = isLeft ? 4n : 0n;
  const size = rounded((pi * count) / 4n, -Number(usual));
  return y < 0 || Object.is(y, -0) ? -size : size;
}

export function atan(value: number): number {
  return atan2(value, 1);
}

/** Returns sqrt(1 - value^2) as a fixed-point number. */
function otherSide(value: number): bigint {
  const side = fixed(value, usual);
  return root(one * one - side * side);
}

export function asin(value: number): number {
  if (!(Math.abs(value) <= 1)) return Number.NaN;
  if (Math.abs(value) < least) return value;
  const size = rounded(angleOf(fixed(Math.abs(value), usual), otherSide(value)), -Number(usual));
  return value < 0 ? -size : size;
}

export function acos(value: number): number {
  if (!(Math.abs(value) <= 1)) return Number.NaN;
  const angle = angleOf(otherSide(value), fixed(Math.abs(value), usual));
  return rounded(value < 0 ? pi - angle : angle, -Number(usual));
}

/** Returns e^x and e^-x with the usual number of fractional bits, for x of moderate size. */
function both(value: number): readonly [bigint, bigint] {
  const { part, power } = expFixed(fixed(value, usual));
  const up = power >= 0 ? part << BigInt(power) : part >> BigInt(-power);
  return [up, (one * one) / up];
}

/** From this magnitude on, e^-|x| is too small to affect a hyperbolic function's result. */
const flat = 60;

export function sinh(value: number): number {
  if (!(Math.abs(value) < flat)) return value > 0 ? exp(value) / 2 : -exp(-value) / 2;
  if (Math.abs(value) < least) return value;
  const [up, down] = both(value);
  return rounded(up - down, -Number(usual) - 1);
}

export function cosh(value: number): number {
  if (!(Math.abs(value) < flat)) return exp(Math.abs(value)) / 2;
  const [up, down] = both(value);
  return rounded(up + down, -Number(usual) - 1);
}

export function tanh(value: number): number {
  if (Number.isNaN(value) || Math.abs(value) < least) return value;
  if (Math.abs(value) >= flat) return Math.sign(value);
  const [up, down] = both(value);
  return rounded(((up - down) << usual) / (up + down), -Number(usual));
}
