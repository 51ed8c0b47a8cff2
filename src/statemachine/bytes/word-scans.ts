/** Counts bits and skips runs of equal bytes in bitmaps, reading 32-bit words for speed. */

/**
 * The loops are unrolled to read a block of this many words at a time. They add offsets with `|`,
 * which needs no overflow check.
 */
const blockWords = 16;
const blockBytes = 4 * blockWords;
const noWords = new Int32Array(0);

/** Counts the set bits in a 32-bit word. */
export function onesIn(word: number): number {
  const pairs = (word - ((word >>> 1) & 0x55555555)) | 0;
  const nibbles = (pairs & 0x33333333) + ((pairs >>> 2) & 0x33333333);
  return Math.imul((nibbles + (nibbles >>> 4)) & 0x0f0f0f0f, 0x01010101) >>> 24;
}

/** Returns the first position from `from` on at which a word can begin, but at most `end`. */
function aligned({ byteOffset }: Uint8Array, from: number, end: number): number {
  return Math.min(end, from + (-(byteOffset + from) & 3));
}

/** Returns the whole blocks that begin at an aligned position and fit before `end`. */
function blocksOf(bytes: Uint8Array, from: number, end: number): Int32Array {
  const blocks = Math.floor((end - from) / blockBytes);
  if (blocks === 0) return noWords;
  return new Int32Array(bytes.buffer, bytes.byteOffset + from, blocks * blockWords);
}

/** Counts the set bits in the bytes from `from` to before `end`. */
export function countOnes(bytes: Uint8Array, from: number, end: number): number {
  const wordsAt = aligned(bytes, from, end);
  const words = blocksOf(bytes, wordsAt, end);
  let count = countInBlocks(words);
  for (let at = from; at < wordsAt; at++) count += onesIn(bytes[at]!);
  for (let at = wordsAt + words.byteLength; at < end; at++) count += onesIn(bytes[at]!);
  return count;
}

/**
 * Uses the Harley-Seal method: each of the 32 bit positions has a binary counter, whose digits are
 * in `ones` to `eights`. Only the carries out of the last digit need to be counted.
 */
function countInBlocks(words: Int32Array): number {
  let ones = 0;
  let twos = 0;
  let fours = 0;
  let eights = 0;
  let sixteens = 0;
  for (let at = 0, { length } = words; at < length; at += blockWords) {
    let word = words[at]!;
    let pair = word ^ words[at | 1]!;
    let twosA = carryOf(ones, word, pair);
    ones ^= pair;
    word = words[at | 2]!;
    pair = word ^ words[at | 3]!;
    let twosB = carryOf(ones, word, pair);
    ones ^= pair;
    let foursA = carryOf(twos, twosA, twosA ^ twosB);
    twos ^= twosA ^ twosB;
    word = words[at | 4]!;
    pair = word ^ words[at | 5]!;
    twosA = carryOf(ones, word, pair);
    ones ^= pair;
    word = words[at | 6]!;
    pair = word ^ words[at | 7]!;
    twosB = carryOf(ones, word, pair);
    ones ^= pair;
    let foursB = carryOf(twos, twosA, twosA ^ twosB);
    twos ^= twosA ^ twosB;
    const eightsA = carryOf(fours, foursA, foursA ^ foursB);
    fours ^= foursA ^ foursB;
    word = words[at | 8]!;
    pair = word ^ words[at | 9]!;
    twosA = carryOf(ones, word, pair);
    ones ^= pair;
    word = words[at | 10]!;
    pair = word ^ words[at | 11]!;
    twosB = carryOf(ones, word, pair);
    ones ^= pair;
    foursA = carryOf(twos, twosA, twosA ^ twosB);
    twos ^= twosA ^ twosB;
    word = words[at | 12]!;
    pair = word ^ words[at | 13]!;
    twosA = carryOf(ones, word, pair);
    ones ^= pair;
    word = words[at | 14]!;
    pair = word ^ words[at | 15]!;
    twosB = carryOf(ones, word, pair);
    ones ^= pair;
    foursB = carryOf(twos, twosA, twosA ^ twosB);
    twos ^= twosA ^ twosB;
    const eightsB = carryOf(fours, foursA, foursA ^ foursB);
    fours ^= foursA ^ foursB;
    sixteens = (sixteens + onesIn(carryOf(eights, eightsA, eightsA ^ eightsB))) | 0;
    eights ^= eightsA ^ eightsB;
  }
  return 16 * sixteens + 8 * onesIn(eights) + 4 * onesIn(fours) + 2 * onesIn(twos) + onesIn(ones);
}

/** Returns the carries of adding two words to a digit, given the first word and their XOR. */
function carryOf(digit: number, first: number, differing: number): number {
  return first ^ ((first ^ digit) & differing);
}

/** Returns the position of the first byte that isn't `skipped`, or `end` if there is none. */
export function skipBytes(bytes: Uint8Array, from: number, end: number, skipped: number): number {
  const wordsAt = aligned(bytes, from, end);
  let at = from;
  while (at < wordsAt && bytes[at] === skipped) at++;
  if (at === wordsAt)
    at += 4 * skipBlocks(blocksOf(bytes, at, end), Math.imul(skipped, 0x01010101));
  while (at < end && bytes[at] === skipped) at++;
  return at;
}

/** Returns how many leading words equal `skipped`, rounded down to half a block. */
function skipBlocks(words: Int32Array, skipped: number): number {
  let at = 0;
  for (const { length } = words; at < length; at += blockWords / 2) {
    const differing =
      (words[at]! ^ skipped) |
      (words[at | 1]! ^ skipped) |
      (words[at | 2]! ^ skipped) |
      (words[at | 3]! ^ skipped) |
      (words[at | 4]! ^ skipped) |
      (words[at | 5]! ^ skipped) |
      (words[at | 6]! ^ skipped) |
      (words[at | 7]! ^ skipped);
    if (differing !== 0) break;
  }
  return at;
}
