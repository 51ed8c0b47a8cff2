/**
 * The layout of a packed record page, which lets the table shrink without renumbering records. A
 * plain page is an array of records. A packed page is shorter, because it only stores the records
 * that were in use when it was packed:
 *
 *   bitmap | ranks | one empty record | the stored records, in order
 *
 * The bitmap has a bit per record number. For each of its words, the ranks give the number of bits
 * set in earlier words, so finding a record takes one population count. All missing records read as
 * the empty one.
 */
import { onesIn } from '../../bytes/word-scans.js';

export const RECORD_WORDS = 12;
export const RECORD_BYTES = RECORD_WORDS * 4;
export const RECORD_PAGE_SHIFT = 14;
export const PAGE_RECORDS = 1 << RECORD_PAGE_SHIFT;

const BIT_WORDS = PAGE_RECORDS / 32;
/** Positions in a packed page, counted in records. */
const EMPTY_UNIT = Math.ceil((2 * BIT_WORDS) / RECORD_WORDS);
const FIRST_UNIT = EMPTY_UNIT + 1;

/** Returns the length of a packed page with this number of records. */
export function packedBytes(records: number): number {
  return (FIRST_UNIT + records) * RECORD_BYTES;
}

export function recordsIn(packed: Int32Array): number {
  return packed.length / RECORD_WORDS - FIRST_UNIT;
}

/** Returns where a packed page stores its record number `inPage`, in units of one record. */
export function packedUnit(packed: Int32Array, inPage: number): number {
  const bits = packed[inPage >>> 5]!;
  const bit = 1 << (inPage & 31);
  if ((bits & bit) === 0) return EMPTY_UNIT;
  return FIRST_UNIT + packed[BIT_WORDS + (inPage >>> 5)]! + onesIn(bits & ~-bit);
}

/** Returns the numbers, relative to the page, of the records that a packed page stores. */
export function recordsInPackedPage(packed: Int32Array): number[] {
  const records: number[] = [];
  for (let word = 0; word < BIT_WORDS; word++) {
    for (let bits = packed[word]!; bits !== 0; bits &= bits - 1) {
      records.push(word * 32 + 31 - Math.clz32(bits & -bits));
    }
  }
  return records;
}

/** Writes the bitmap and ranks of a new packed page, which must be filled with zeros. */
export function writeHead(packed: Int32Array, records: readonly number[]): void {
  for (const record of records) packed[(record & (PAGE_RECORDS - 1)) >>> 5]! |= 1 << (record & 31);
  for (let word = 0, before = 0; word < BIT_WORDS; word++) {
    packed[BIT_WORDS + word] = before;
    before += onesIn(packed[word]!);
  }
}
