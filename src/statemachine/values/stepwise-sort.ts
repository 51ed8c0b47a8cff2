/** Sorts many numbers in steps of some ms, so that others can be served in between. */

/** Number of elements that are sorted, or merged, in one step. */
const stepElements = 8192;

/** Returns a negative number if the first one comes first. It must never return 0. */
export type Compare = (one: number, other: number) => number;

/** Sorts the numbers below `count` and returns them. Each yield is the end of a step. */
export function* sortInSteps(count: number, compare: Compare): Generator<void, Uint32Array> {
  let sorted = Uint32Array.from({ length: count }, (_, index) => index);
  for (let from = 0; from < count; from += stepElements) {
    sorted.subarray(from, from + stepElements).sort(compare);
    yield;
  }
  let merged = new Uint32Array(count > stepElements ? count : 0);
  for (let run = stepElements; run < count; run *= 2) {
    for (let from = 0; from < count; from += 2 * run) {
      yield* merge(sorted, from, from + run, from + 2 * run, merged, compare);
    }
    [sorted, merged] = [merged, sorted];
  }
  return sorted;
}

/**
 * Merges the runs that begin at `from` and at `middle` into another array, at the same position.
 */
function* merge(
  source: Uint32Array,
  from: number,
  middle: number,
  end: number,
  target: Uint32Array,
  compare: Compare,
): Generator<void, void> {
  const last = Math.min(end, source.length);
  let one = from;
  let other = Math.min(middle, last);
  const oneEnd = other;
  for (let at = from; at < last; at++) {
    const isOne = other === last || (one < oneEnd && compare(source[one]!, source[other]!) < 0);
    target[at] = source[isOne ? one++ : other++]!;
    if (at % stepElements === 0) yield;
  }
}
