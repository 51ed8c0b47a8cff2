/** A merge sort that yields every few milliseconds, so that other clients can be served. */

/** Number of elements that are sorted, or merged, in one step. */
const stepElements = 8192;
/** Up to this many elements are sorted by insertion. */
const insertedElements = 6;

/** Returns a negative number if the first one comes first. It must never return 0. */
export type Compare = (one: number, other: number) => number;

/** Returns the indexes 0 to count - 1, sorted by `compare`. It yields after each step. */
export function* sortInSteps(count: number, compare: Compare): Generator<void, Uint32Array> {
  let sorted = new Uint32Array(count);
  let merged = new Uint32Array(count);
  for (let index = 0; index < count; index++) sorted[index] = merged[index] = index;
  for (let from = 0; from < count; from += stepElements) {
    sortRun(merged, from, Math.min(count, from + stepElements), sorted, compare);
    yield;
  }
  for (let run = stepElements; run < count; run *= 2) {
    for (let from = 0; from < count; from += 2 * run) {
      yield* merge(sorted, from, from + run, from + 2 * run, merged, compare);
    }
    [sorted, merged] = [merged, sorted];
  }
  return sorted;
}

/**
 * Merge-sorts a range into `target`. Both arrays must start with the same elements in that range.
 * Unlike with the built-in sort of typed arrays, V8 can inline the comparison here.
 */
function sortRun(
  spare: Uint32Array,
  from: number,
  end: number,
  target: Uint32Array,
  compare: Compare,
): void {
  if (end - from <= insertedElements) return insertionSort(target, from, end, compare);
  const middle = (from + end) >>> 1;
  sortRun(target, from, middle, spare, compare);
  sortRun(target, middle, end, spare, compare);
  let one = from;
  let other = middle;
  let at = from;
  if (compare(spare[middle - 1]!, spare[middle]!) > 0) {
    while (one < middle && other < end) {
      target[at++] = spare[compare(spare[one]!, spare[other]!) > 0 ? other++ : one++]!;
    }
  }
  while (one < middle) target[at++] = spare[one++]!;
  while (other < end) target[at++] = spare[other++]!;
}

export function insertionSort(
  elements: Uint32Array,
  from: number,
  end: number,
  compare: Compare,
): void {
  for (let next = from + 1; next < end; next++) {
    const element = elements[next]!;
    let at = next;
    for (; at > from && compare(elements[at - 1]!, element) > 0; at--)
      elements[at] = elements[at - 1]!;
    elements[at] = element;
  }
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
    const takesFromOne =
      other === last || (one < oneEnd && compare(source[one]!, source[other]!) < 0);
    target[at] = source[takesFromOne ? one++ : other++]!;
    if (at % stepElements === 0) yield;
  }
}
