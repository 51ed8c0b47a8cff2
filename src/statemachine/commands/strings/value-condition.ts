/** IFEQ, IFNE, IFDEQ and IFDNE, which make a write depend on the present value of its key. */
import type { Args } from '../../../resp/args.js';
import { equalBytes } from '../../bytes/byte-ranges.js';
import { xxh3Hex } from '../../bytes/xxh3.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ReadContext } from '../../specs/command-spec.js';

const words = ['IFEQ', 'IFNE', 'IFDEQ', 'IFDNE'] as const;
export type ConditionWord = (typeof words)[number];

export interface ValueCondition {
  readonly word: ConditionWord;
  /** Index of the argument with the value or digest. */
  readonly value: number;
}

export function conditionAt(args: Args, index: number): ConditionWord | null {
  return words.find((word) => args.is(index, word)) ?? null;
}

/**
 * Checks the condition. A missing key is not equal to any value. Returns an error text if the
 * digest is invalid.
 */
export function valueConditionHolds(
  context: ReadContext,
  args: Args,
  { word, value }: ValueCondition,
  record: number,
): boolean | string {
  const wantsEqual = word === 'IFEQ' || word === 'IFDEQ';
  if (record === ABSENT) return !wantsEqual;
  const byDigest = word === 'IFDEQ' || word === 'IFDNE';
  if (!byDigest) return valueIs(context, record, args, value) === wantsEqual;
  const digest = args.text(value).toLowerCase();
  if (!/^[0-9a-f]{16}$/.test(digest)) return 'ERR must be exactly 16 hexadecimal characters';
  return (digestOfValue(context, record) === digest) === wantsEqual;
}

/** Returns true if the record's value equals argument `index`. */
export function valueIs(
  { keyspace }: ReadContext,
  record: number,
  args: Args,
  index: number,
): boolean {
  const length = args.length(index);
  if (keyspace.valueLength(record) !== length) return false;
  const value = keyspace.valueBuffer(record);
  return equalBytes(value, keyspace.valueStart(record), args.bytes, args.start(index), length);
}

const hashedBytesPerStep = 16;

/** Returns the digest of a value in the format of DIGEST. */
export function digestOfValue({ keyspace }: ReadContext, record: number): string {
  const start = keyspace.valueStart(record);
  keyspace.budget.visited(keyspace.valueLength(record) / hashedBytesPerStep);
  return xxh3Hex(
    keyspace.valueBuffer(record).subarray(start, start + keyspace.valueLength(record)),
  );
}
