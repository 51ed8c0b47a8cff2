/** Stores and compares SORT's weights: the elements themselves, or the values that BY looks up. */

import { Level } from '../../../levels.js';
import type { Allowance } from '../../bytes/budget.js';
import { latin1Text } from '../../bytes/latin1.js';
import { numeralBytesMax } from '../../bytes/long-double.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { PackedStrings } from '../../bytes/packed-strings.js';
import { numeralAt } from '../../lua/numbers.js';

/** The smallest normal double. Older levels refuse smaller numbers, as Redis 7 does. */
const normalMin = 2 ** -1022;
/** Matches a valid numeral whose digits before the exponent are all 0. */
const zero = /^[+-]?(?:0x[0.]*(?:p|$)|[0.]*(?:e|$))/i;
/** Older levels also take many numerals for 0 that only begin with it, such as 0.1e-999. */
const legacyZero = /^[+-]?(0x)?[0.]*(?![1-9a-f])/i;

/** Parses a number as strtod() does. Returns null if there is more text, or it is out of range. */
function weightOf(bytes: Uint8Array, start: number, end: number, level: number): number | null {
  const integer = parseInt64(bytes, start, end);
  if (integer !== null) return Number(integer);
  if (end - start > numeralBytesMax) return null;
  const [text = ''] = latin1Text(bytes.subarray(start, end)).split('\0', 1);
  if (text === '') return 0;
  const from = /^[ \t\n\v\f\r]*/.exec(text)![0].length;
  const found = numeralAt(text, from);
  if (found === null || found.end !== text.length || Number.isNaN(found.value)) return null;
  const { value } = found;
  const isInfinite = /inf/i.test(text);
  const isInRange = Number.isFinite(value) && !isTooSmall(value, text.slice(from), level);
  return isInfinite || isInRange ? value : null;
}

function isTooSmall(value: number, numeral: string, level: number): boolean {
  if (level >= Level.tinySortWeights) return value === 0 && !zero.test(numeral);
  return value === 0 ? !legacyZero.test(numeral) : Math.abs(value) < normalMin;
}

/** A weight as bytes, or null if the element has none. */
type Weight = { readonly bytes: Uint8Array; readonly start: number; readonly end: number } | null;

export interface Weights {
  /** Adds the weight of the next element. Returns false if it is invalid. */
  add(weight: Weight): boolean;
  /** Returns a negative number if the first element comes first, and 0 if both weigh the same. */
  compare(one: number, other: number): number;
  readonly byteLength: number;
}

export class NumberWeights implements Weights {
  private readonly numbers: Float64Array;
  private used = 0;

  constructor(
    count: number,
    private readonly level: number,
  ) {
    this.numbers = new Float64Array(count);
  }

  get byteLength(): number {
    return this.numbers.byteLength;
  }

  add(weight: Weight): boolean {
    const number =
      weight === null ? 0 : weightOf(weight.bytes, weight.start, weight.end, this.level);
    if (number === null) return false;
    this.numbers[this.used++] = number;
    return true;
  }

  compare(one: number, other: number): number {
    const a = this.numbers[one]!;
    const b = this.numbers[other]!;
    return a < b ? -1 : a > b ? 1 : 0;
  }
}

/** The strings that BY looks up for an ALPHA sort. Elements without one come first. */
export class TextWeights implements Weights {
  private readonly texts: PackedStrings;
  private readonly isMissing: Uint8Array;

  constructor(count: number, allowance: Allowance) {
    this.texts = new PackedStrings(allowance);
    this.isMissing = new Uint8Array(count);
  }

  get byteLength(): number {
    return this.texts.byteLength + this.isMissing.length;
  }

  add(weight: Weight): boolean {
    if (weight === null) this.isMissing[this.texts.count] = 1;
    // A missing weight is stored as an empty range, for which any buffer will do.
    if (weight === null) this.texts.add(this.isMissing, 0, 0);
    else this.texts.add(weight.bytes, weight.start, weight.end);
    return true;
  }

  compare(one: number, other: number): number {
    return this.isMissing[other]! - this.isMissing[one]! || this.texts.compare(one, other);
  }
}
