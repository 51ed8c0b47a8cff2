/**
 * Converts between positions and geohashes. As in Redis, longitude and latitude each become a
 * 26-bit number, and their bits are interleaved into a 52-bit score (a Z-order curve). Nearby
 * positions therefore usually have similar scores.
 */

export const longitudeMax = 180;
/** The Mercator projection ends here. */
export const latitudeMax = 85.05112878;
/** The number of bits per coordinate in a score. */
export const scoreBits = 26;

const wordRange = 2 ** 32;

export interface Position {
  readonly longitude: number;
  readonly latitude: number;
}

/** Puts a zero bit before each of the lowest 16 bits. */
function spread(value: number): number {
  let bits = value & 0xffff;
  bits = (bits | (bits << 8)) & 0x00ff00ff;
  bits = (bits | (bits << 4)) & 0x0f0f0f0f;
  bits = (bits | (bits << 2)) & 0x33333333;
  return (bits | (bits << 1)) & 0x55555555;
}

/** Reverses spread(): packs bits 0, 2, 4, ... of a 32-bit value into 16 bits. */
function gather(value: number): number {
  let bits = value & 0x55555555;
  bits = (bits | (bits >>> 1)) & 0x33333333;
  bits = (bits | (bits >>> 2)) & 0x0f0f0f0f;
  bits = (bits | (bits >>> 4)) & 0x00ff00ff;
  return (bits | (bits >>> 8)) & 0xffff;
}

/** Interleaves two numbers: `even` supplies bits 0, 2, 4, ... and `odd` supplies 1, 3, 5, ... */
export function interleave(even: number, odd: number): number {
  const half = (shift: number) => (spread(even >>> shift) | (spread(odd >>> shift) << 1)) >>> 0;
  return half(16) * wordRange + half(0);
}

/** Returns which of 2^bits equal parts of the range from -max to max contains the value. */
export function cellOf(value: number, max: number, bits: number): number {
  return Math.floor(((value + max) / (2 * max)) * 2 ** bits);
}

export function scoreOf({ longitude, latitude }: Position): number {
  return interleave(
    cellOf(latitude, latitudeMax, scoreBits),
    cellOf(longitude, longitudeMax, scoreBits),
  );
}

/** Casts a score to a 64-bit integer as C does. ZADD can store scores that aren't geohashes. */
function wordsOf(score: number): readonly [high: number, low: number] {
  if (score >= 0 && score < 2 ** 53)
    return [Math.floor(score / wordRange), Math.floor(score) >>> 0];
  // Scores that don't fit in 64 bits become 0 if they are too high, and -2^63 if too low.
  if (!(score < 2 ** 64)) return [0, 0];
  if (score < -(2 ** 63)) return [2 ** 31, 0];
  const bits = BigInt.asUintN(64, BigInt(Math.trunc(score)));
  return [Number(bits >> 32n), Number(bits & 0xffffffffn)];
}

/** Returns a cell's lower edge, when the range from -max to max is divided into 2^bits cells. */
export function edgeOf(cell: number, max: number, bits: number): number {
  return -max + (cell / 2 ** bits) * (2 * max);
}

function middleOf(cell: number, max: number): number {
  const next = (cell + 1) >>> 0;
  const middle = (edgeOf(cell, max, scoreBits) + edgeOf(next, max, scoreBits)) / 2;
  return Math.max(-max, Math.min(max, middle));
}

export function positionOf(score: number): Position {
  const [high, low] = wordsOf(score);
  const even = (gather(high) * 2 ** 16 + gather(low)) >>> 0;
  const odd = (gather(high >>> 1) * 2 ** 16 + gather(low >>> 1)) >>> 0;
  return { latitude: middleOf(even, latitudeMax), longitude: middleOf(odd, longitudeMax) };
}

const alphabet = '0123456789bcdefghjkmnpqrstuvwxyz';
const standardLatitudeMax = 90;
const textDigits = 10;

/**
 * Returns the standard geohash string, whose latitudes span ±90° rather than the Mercator range. As
 * in Redis, the last digit is always 0.
 */
export function geohashText({ longitude, latitude }: Position): string {
  const bits = BigInt(
    interleave(
      cellOf(latitude, standardLatitudeMax, scoreBits),
      cellOf(longitude, longitudeMax, scoreBits),
    ),
  );
  let text = '';
  for (let digit = 1; digit <= textDigits; digit++) {
    text += alphabet[Number((bits >> BigInt(2 * scoreBits - 5 * digit)) & 31n)];
  }
  return `${text}0`;
}
