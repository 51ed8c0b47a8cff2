/**
 * Sorts members by score, in steps. Large inputs use an LSD radix sort with 16-bit digits, which is
 * several times faster than a comparison sort. Only members with equal scores are compared.
 */
import { type Compare, insertionSort, sortInSteps } from '../../values/stepwise-sort.js';

/** Below this many members, a comparison sort is faster. */
const manyMembers = 10_000;
/** The number of members moved between two yields, at which other clients can be served. */
const stepMembers = 16_384;
const digits = 2 ** 16;
/** Members with equal scores, up to this number, are sorted by insertion. */
const fewEqual = 8;

/**
 * Returns the indexes 0 to count - 1 in score order. No score may be -0. `compare` breaks ties, and
 * must never return 0.
 */
export function* sortByScore(
  scores: Float64Array,
  count: number,
  compare: Compare,
): Generator<void, Uint32Array> {
  if (count < manyMembers) {
    return yield* sortInSteps(count, (one, other) => {
      const first = scores[one]!;
      const second = scores[other]!;
      return first < second ? -1 : first > second ? 1 : compare(one, other);
    });
  }
  const order = yield* sortBits(scores, count);
  let left = stepMembers;
  for (let from = 0, end = 0; from < count; from = end) {
    const score = scores[order[from]!];
    do end++;
    while (end < count && scores[order[end]!] === score);
    if (end - from > stepMembers) yield* sortMany(order.subarray(from, end), compare);
    else if (end - from > fewEqual) order.subarray(from, end).sort(compare);
    else insertionSort(order, from, end, compare);
    left -= end - from;
    if (left > 0) continue;
    left = stepMembers;
    yield;
  }
  return order;
}

function* sortMany(order: Uint32Array, compare: Compare): Generator<void, void> {
  const numbers = order.slice();
  const sorted = yield* sortInSteps(numbers.length, (one, other) =>
    compare(numbers[one]!, numbers[other]!),
  );
  for (let at = 0; at < sorted.length; at++) order[at] = numbers[sorted[at]!]!;
}

/** Radix-sorts the indexes by their scores' bits, starting with the least significant digit. */
function* sortBits(scores: Float64Array, count: number): Generator<void, Uint32Array> {
  const words = sortableWords(scores, count);
  let order = Uint32Array.from({ length: count }, (_, index) => index);
  let sorted = new Uint32Array(count);
  for (let word = 0; word < 2; word++) {
    for (const shift of [0, 16]) {
      const positions = firstPositions(words, count, word, shift);
      yield;
      // Skip a digit that all scores share, which is common when they are small integers.
      if (positions === null) continue;
      for (let from = 0; from < count; from += stepMembers) {
        const end = Math.min(count, from + stepMembers);
        for (let at = from; at < end; at++) {
          const number = order[at]!;
          sorted[positions[(words[2 * number + word]! >>> shift) & (digits - 1)]!++] = number;
        }
        yield;
      }
      [order, sorted] = [sorted, order];
    }
  }
  return order;
}

/** Maps each score to two words, low word first, whose unsigned order matches the scores' order. */
function sortableWords(scores: Float64Array, count: number): Uint32Array {
  const words = new Uint32Array(scores.slice(0, count).buffer);
  for (let low = 0; low < words.length; low += 2) {
    const isNegative = words[low + 1]! >= 0x80000000;
    if (isNegative) words[low] = ~words[low]!;
    words[low + 1]! ^= isNegative ? 0xffffffff : 0x80000000;
  }
  return words;
}

/** Returns each digit's first output position, or null if all members have the same digit. */
function firstPositions(
  words: Uint32Array,
  count: number,
  word: number,
  shift: number,
): Uint32Array | null {
  const positions = new Uint32Array(digits);
  for (let at = word; at < words.length; at += 2)
    positions[(words[at]! >>> shift) & (digits - 1)]!++;
  let next = 0;
  for (let digit = 0; digit < digits; digit++) {
    const held = positions[digit]!;
    if (held === count) return null;
    positions[digit] = next;
    next += held;
  }
  return positions;
}
