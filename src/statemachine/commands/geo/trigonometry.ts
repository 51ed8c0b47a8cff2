/**
 * Computes sine, cosine and arcsine with Taylor series, so that all nodes get identical results.
 * The functions in Math can differ between Node.js versions, and those in lua/elementary.ts are
 * correct to the last digit but too slow for thousands of points.
 */

/** Pi, split into its nearest double and the remainder, to keep subtractions from it accurate. */
const [pi, piRest] = [Math.PI, 1.2246467991473532e-16];

/**
 * The coefficients of the Taylor series, highest power first. `first` is the power of the leading
 * term, which is left out: 1 for the sine, and 0 for the cosine.
 */
const series = (first: number): readonly number[] => {
  const found: number[] = [];
  let factorial = 1;
  for (let power = 1; power <= 18; power++) {
    factorial *= power;
    if (power % 2 === first % 2 && power > first) {
      found.unshift((power - first) % 4 === 0 ? 1 / factorial : -1 / factorial);
    }
  }
  return found;
};
const sineSeries = series(1);
const cosineSeries = series(0);

/** The arcsine's Taylor coefficients, with enough terms for inputs up to 0.5. */
const arcsineSeries: readonly number[] = (() => {
  const found: number[] = [];
  let factor = 1;
  for (let term = 1; term <= 26; term++) {
    factor *= (2 * term - 1) / (2 * term);
    found.unshift(factor / (2 * term + 1));
  }
  return found;
})();

/** Evaluates a polynomial in `square` that has no constant term, by Horner's method. */
function sum(coefficients: readonly number[], square: number): number {
  let total = 0;
  for (const coefficient of coefficients) total = total * square + coefficient;
  return total * square;
}

/** The sine and cosine of numbers up to pi / 4. */
const smallSine = (value: number) => value + value * sum(sineSeries, value * value);
const smallCosine = (value: number) => 1 + sum(cosineSeries, value * value);

/** Reduces an angle to the range from -pi to pi. */
function reduced(value: number): number {
  const turns = Math.round(value / (2 * pi));
  return turns === 0 ? value : value - turns * 2 * pi - turns * 2 * piRest;
}

export function sin(value: number): number {
  const angle = reduced(value);
  let size = Math.abs(angle);
  if (size > pi / 2) size = pi - size + piRest;
  const sine = size <= pi / 4 ? smallSine(size) : smallCosine(pi / 2 - size + piRest / 2);
  return angle < 0 ? -sine : sine;
}

export function cos(value: number): number {
  const size = Math.abs(reduced(value));
  const isFar = size > pi / 2;
  const near = isFar ? pi - size + piRest : size;
  const cosine = near <= pi / 4 ? smallCosine(near) : smallSine(pi / 2 - near + piRest / 2);
  return isFar ? -cosine : cosine;
}

/** Returns the arcsine of a number from 0 to 1. */
export function asin(value: number): number {
  if (value <= 0.5) return value + value * sum(arcsineSeries, value * value);
  return pi / 2 - 2 * asin(Math.sqrt((1 - Math.min(1, value)) / 2)) + piRest / 2;
}
