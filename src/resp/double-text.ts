/**
 * Formats doubles as Redis does in replies (d2string): with the fewest digits that represent the
 * same number.
 */

/** Integers up to this size are written with all digits. */
const wholeMax = 2 ** 62;

export function textOfDouble(value: number): string {
  if (Number.isInteger(value) && Math.abs(value) <= wholeMax) {
    if (value === 0) return Object.is(value, -0) ? '-0' : '0';
    return Number.isSafeInteger(value) ? String(value) : String(BigInt(value));
  }
  if (Number.isNaN(value)) return 'nan';
  if (!Number.isFinite(value)) return value > 0 ? 'inf' : '-inf';
  return textOfFraction(value);
}

/**
 * Formats a finite number, choosing between plain and scientific notation as Redis does. It uses an
 * exponent if the number needs more than six decimal places and lies outside 0.001 to 10,000, or if
 * it would end in more than seven zeros.
 */
export function textOfFraction(value: number): string {
  const scientific = value.toExponential();
  const [, sign, first, rest, exponent] = /^(-?)(\d)\.?(\d*)e(.*)$/.exec(scientific)!;
  const power = Number(exponent);
  const decimals = rest!.length - power;
  if (decimals > 0) return decimals <= 6 || Math.abs(power) <= 3 ? String(value) : scientific;
  const zerosMax = 7;
  if (power >= rest!.length + 1 + zerosMax) return scientific;
  return `${sign}${first}${rest}${'0'.repeat(-decimals)}`;
}
