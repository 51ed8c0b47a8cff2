/** Implements the bitmap commands on strings: SETBIT, GETBIT, BITCOUNT, BITPOS and BITOP. */

import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { comparedBytesPerStep } from '../../bytes/budget.js';
import { viewOf } from '../../bytes/byte-ranges.js';
import { parseInt64 } from '../../bytes/numbers.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import type { ApplyContext, KeyspaceSpec, ReadContext } from '../../specs/command-spec.js';
import { removeOrInvalidate } from '../../specs/key-access.js';
import { levelIf, levelOfRead } from '../../specs/newer-options.js';
import {
  notAnInteger,
  oneKey,
  readSpec,
  syntaxError,
  withKeyUses,
  writeSpec,
} from '../../specs/spec-helpers.js';
import { LookedUp, sendStreamed } from '../../values/streamed-replies.js';
import {
  type BitRange,
  badBitOffset,
  bitOffset,
  bitsWithin,
  countBits,
  countsInBits,
  findBit,
} from './bit-ranges.js';
import { extended, findString, peekString, stringBytes } from './string-values.js';

const group = 'bitmap' as const;
/** At this length or more, reading whole words saves more time than creating the views costs. */
const viewedBytes = 256;

function integerAt(args: Args, index: number) {
  return parseInt64(args.bytes, args.start(index), args.end(index));
}

function bitAt(context: ReadContext, record: number, offset: number): number {
  const { keyspace } = context;
  const byte = offset >>> 3;
  if (record === ABSENT || byte >= keyspace.valueLength(record)) return 0;
  const held = keyspace.valueBuffer(record)[keyspace.valueStart(record) + byte]!;
  return (held >>> (7 - (offset & 7))) & 1;
}

function checkSetBit(args: Args): string | null {
  if (bitOffset(args, 2, 0) < 0) return badBitOffset;
  const bit = integerAt(args, 3);
  return bit === 0 || bit === 1 ? null : 'ERR bit is not an integer or out of range';
}

/** Setting a bit to its current value doesn't count as a change, unless the value grows. */
function setBit(context: ApplyContext, args: Args, reply: ReplySink): void {
  const { keyspace } = context;
  const offset = bitOffset(args, 2, 0);
  const bit = Number(integerAt(args, 3));
  const found = peekString(context, args, 1, reply);
  if (found === null) return;
  const before = bitAt(context, found, offset);
  const byte = offset >>> 3;
  const grows = found === ABSENT || byte >= keyspace.valueLength(found);
  if (grows || bit !== before) {
    const record = extended(context, args, 1, found, byte, byte + 1);
    const at = keyspace.valueStart(record) + byte;
    const mask = 0x80 >>> (offset & 7);
    const bytes = keyspace.valueBuffer(record);
    bytes[at] = bit === 1 ? bytes[at]! | mask : bytes[at]! & ~mask;
    context.notify('$', 'setbit', args, 1);
  }
  reply.integer(before);
}

function getBit(context: ReadContext, args: Args, reply: ReplySink): void {
  const offset = bitOffset(args, 2, 0);
  if (offset < 0) return reply.error(badBitOffset);
  const record = findString(context, args, 1, reply);
  if (record !== null) reply.integer(bitAt(context, record, offset));
}

const wholeValue: BitRange = { from: 0, to: -1, inBits: false };

/** Parses BITCOUNT's start, end and unit. Returns null if the range is empty in either unit. */
function countRange(args: Args, level: number): BitRange | null | string {
  if (args.count === 2) return wholeValue;
  if ((args.count === 3 && level < Level.redis8Options) || args.count > 5) return syntaxError;
  const from = integerAt(args, 2);
  const to = args.count === 3 ? -1 : integerAt(args, 3);
  if (from === null || to === null) return notAnInteger;
  const inBits = countsInBits(args, 4);
  if (inBits === null && level >= Level.redis8Replies) return syntaxError;
  if (from < 0 && to < 0 && from > to) return null;
  return inBits === null ? syntaxError : { from, to, inBits };
}

/** Returns true if the range's error is sent before the key lookup. Older levels send it after. */
function failsAtOnce(context: ReadContext, range: BitRange | string | null): boolean {
  return typeof range === 'string' && levelOfRead(context) >= Level.redis8Replies;
}

function bitCount(context: ReadContext, args: Args, reply: ReplySink): void {
  const range = countRange(args, levelOfRead(context));
  if (failsAtOnce(context, range)) return reply.error(range as string);
  const { keyspace } = context;
  const record = findString(context, args, 1, reply);
  if (record === null) return;
  if (record === ABSENT) return reply.integer(0);
  if (typeof range === 'string') return reply.error(range);
  const bits = range === null ? null : bitsWithin(range, keyspace.valueLength(record));
  if (bits === null) return reply.integer(0);
  let count = 0;
  const look: Look = (part, first, last) => {
    count += countBits(part, first, last);
    return null;
  };
  replyLookedUp(context, record, bits, look, () => count, reply);
}

/** Inspects bits first..last of a part that begins `before` bits into the value. */
type Look = (part: Uint8Array, first: number, last: number, before: number) => number | null;

/**
 * Replies with the number that `look` finds in the bits of a value of any length. `look` gets one
 * part after the other until it returns a number. If it never does, the reply is the result of
 * `otherwise`.
 */
function replyLookedUp(
  context: ReadContext,
  record: number,
  bits: { readonly first: number; readonly last: number },
  look: Look,
  otherwise: () => number,
  reply: ReplySink,
): void {
  const from = bits.first >>> 3;
  const end = (bits.last >>> 3) + 1;
  let readBytes = 0;
  const readPart = (part: Uint8Array, at: number) => {
    const before = at * 8;
    const last = Math.min(bits.last - before, part.length * 8 - 1);
    const found = look(part, Math.max(0, bits.first - before), last, before);
    readBytes += found === null ? part.length : (found - before) / 8;
    return found;
  };
  const late = new LookedUp(
    context.keyspace.streamedReads.holdValue(record),
    from,
    end,
    readPart,
    otherwise,
  );
  sendStreamed(late, end - from > agreedLimits.streamedPieceBytes, reply);
  context.keyspace.budget.visitedForReply(readBytes / comparedBytesPerStep);
}

/** Parses BITPOS's optional start, end and unit. */
function searchRange(args: Args): BitRange | string {
  if (args.count === 3) return wholeValue;
  if (args.count > 6) return syntaxError;
  const from = integerAt(args, 3);
  if (from === null) return notAnInteger;
  const inBits = countsInBits(args, 5);
  if (inBits === null) return syntaxError;
  const to = args.count === 4 ? -1 : integerAt(args, 4);
  return to === null ? notAnInteger : { from, to, inBits };
}

/** If no end is given, the value counts as followed by an infinite number of zeros. */
function bitPos(context: ReadContext, args: Args, reply: ReplySink): void {
  const bit = integerAt(args, 2);
  if (bit === null) return reply.error(notAnInteger);
  if (bit !== 0 && bit !== 1) return reply.error('ERR The bit argument must be 1 or 0.');
  const range = searchRange(args);
  if (failsAtOnce(context, range)) return reply.error(range as string);
  const { keyspace } = context;
  const record = findString(context, args, 1, reply);
  if (record === null) return;
  if (record === ABSENT) return reply.integer(bit === 1 ? -1 : 0);
  if (typeof range === 'string') return reply.error(range);
  const length = keyspace.valueLength(record);
  const bits = bitsWithin(range, length);
  if (bits === null) return reply.integer(-1);
  const behind = bit === 0 && args.count < 5 ? length * 8 : -1;
  const look: Look = (part, first, last, before) => {
    const found = findBit(part, bit, first, last);
    return found < 0 ? null : before + found;
  };
  replyLookedUp(context, record, bits, look, () => behind, reply);
}

/** These operations combine the first source with the OR of all the others. */
const ofFirst = ['DIFF', 'DIFF1', 'ANDOR'] as const;
const newerOperations = [...ofFirst, 'ONE'] as const;
const bitOperations = ['AND', 'OR', 'XOR', 'NOT', ...newerOperations] as const;
type BitOperation = (typeof bitOperations)[number];

const isOneOf = (names: readonly string[], args: Args) => names.some((name) => args.is(1, name));

function checkBitOp(args: Args, level: number): string | null {
  const operation = bitOperations.find((name) => args.is(1, name));
  const isTooNew = level < Level.redis8Options && isOneOf(newerOperations, args);
  if (operation === undefined || isTooNew) return syntaxError;
  if (args.count === 4 && isOneOf(ofFirst, args)) {
    return `ERR BITOP ${operation} must be called with at least two source keys.`;
  }
  return operation === 'NOT' && args.count !== 4
    ? 'ERR BITOP NOT must be called with a single source key.'
    : null;
}

function longestSource(context: ReadContext, args: Args): number {
  let longest = 0;
  for (let index = 3; index < args.count; index++) {
    longest = Math.max(longest, stringBytes(context, args, index));
  }
  return longest;
}

function bitOp(context: ApplyContext, args: Args, reply: ReplySink): void {
  const operation = bitOperations.find((name) => args.is(1, name))!;
  const { keyspace } = context;
  const records: number[] = [];
  let length = 0;
  for (let index = 3; index < args.count; index++) {
    const record = findString(context, args, index, reply);
    if (record === null) return;
    records.push(record);
    if (record !== ABSENT) length = Math.max(length, keyspace.valueLength(record));
  }
  if (!keyspace.budget.admits(...costOf(context, operation, records, length), reply)) return;
  if (length > 0) {
    const result = combined(context, operation, records, length);
    const put = context.put(args, 2, result, 0);
    keyspace.markEdited(put);
    context.notify('$', 'set', args, 2);
  } else {
    const target = context.peek(args, 2);
    removeOrInvalidate(context, args, 2, target);
  }
  reply.integer(length);
}

/**
 * Returns BITOP's cost for a result of `length` bytes. The memory is the result, plus a second
 * buffer for DIFF, DIFF1, ANDOR and ONE. The work covers that memory and all sources. Older levels
 * treat each source as being as long as the result, and charge for up to four buffers.
 */
function costOf(
  { keyspace }: ApplyContext,
  operation: BitOperation,
  records: readonly number[],
  length: number,
): readonly [steps: number, bytes: number] {
  if (!keyspace.budget.countsRealCost) {
    return [
      ((1 + records.length) * length) / comparedBytesPerStep,
      Math.min(1 + records.length, 4) * length,
    ];
  }
  const read = records.reduce(
    (sum, record) => sum + (record === ABSENT ? 0 : keyspace.valueLength(record)),
    0,
  );
  const bytes = ['AND', 'OR', 'XOR', 'NOT'].includes(operation) ? length : 2 * length;
  return [(read + bytes) / comparedBytesPerStep, bytes];
}

/** Shorter values and missing keys count as padded with zeros. */
function combined(
  context: ApplyContext,
  operation: BitOperation,
  records: readonly number[],
  length: number,
): Uint8Array {
  const result = new Uint8Array(length);
  result.set(viewOfValue(context, records[0]!));
  if (operation === 'ONE') return inExactlyOne(context, result, records.slice(1));
  if (operation === 'DIFF' || operation === 'DIFF1' || operation === 'ANDOR') {
    const others = combined(context, 'OR', records.slice(1), length);
    const [firstMask, othersMask] = [
      operation === 'DIFF1' ? 0xff : 0,
      operation === 'DIFF' ? 0xff : 0,
    ];
    for (let at = 0; at < length; at++)
      result[at] = (result[at]! ^ firstMask) & (others[at]! ^ othersMask);
    return result;
  }
  if (operation === 'NOT') for (let at = 0; at < length; at++) result[at] = ~result[at]!;
  let shortest = length;
  const { keyspace } = context;
  for (let nth = 1; nth < records.length; nth++) {
    const record = records[nth]!;
    const end = record === ABSENT ? 0 : keyspace.valueLength(record);
    shortest = Math.min(shortest, end);
    if (end > 0)
      combine(operation, result, keyspace.valueBuffer(record), keyspace.valueStart(record), end);
  }
  return operation === 'AND' ? result.fill(0, shortest) : result;
}

/** Combines the first `length` bytes of `result` with `bytes` at `start`, by AND, OR or XOR. */
function combine(
  operation: BitOperation,
  result: Uint8Array,
  bytes: Uint8Array,
  start: number,
  length: number,
): void {
  // Two masks select the operation without branching, since OR is (a AND b) | (a XOR b).
  const common = operation === 'XOR' ? 0 : -1;
  const differing = operation === 'AND' ? 0 : -1;
  const wordsEnd = length < viewedBytes ? 0 : length - (length % 4);
  if (wordsEnd > 0) {
    const target = viewOf(result, 0, wordsEnd);
    const source = viewOf(bytes, start, start + wordsEnd);
    for (let at = 0; at < wordsEnd; at += 4) {
      target.setInt32(
        at,
        merged(target.getInt32(at, true), source.getInt32(at, true), common, differing),
        true,
      );
    }
  }
  for (let at = wordsEnd; at < length; at++)
    result[at] = merged(result[at]!, bytes[start + at]!, common, differing);
}

function merged(one: number, other: number, common: number, differing: number): number {
  return (one & other & common) | ((one ^ other) & differing);
}

/** Implements BITOP ONE: leaves in `first` the bits that are set in exactly one of the values. */
function inExactlyOne(context: ApplyContext, first: Uint8Array, records: readonly number[]) {
  const seen = first.slice();
  for (const record of records) {
    const other = viewOfValue(context, record);
    for (let at = 0; at < other.length; at++) {
      first[at] = (first[at]! & ~other[at]!) | (other[at]! & ~seen[at]!);
      seen[at]! |= other[at]!;
    }
  }
  return first;
}

function viewOfValue({ keyspace }: ApplyContext, record: number): Uint8Array {
  if (record === ABSENT) return new Uint8Array(0);
  const start = keyspace.valueStart(record);
  return keyspace.valueBuffer(record).subarray(start, start + keyspace.valueLength(record));
}

export const bitCommands: readonly KeyspaceSpec[] = [
  writeSpec(
    100,
    'setbit',
    4,
    {
      group,
      flags: ['denyoom'],
      since: '2.2.0',
      summary: 'Writes the bit at a bit offset in a string, and returns the old bit.',
      resultBytes: (context, args) =>
        Math.max(stringBytes(context, args, 1), (bitOffset(args, 2, 0) >>> 3) + 1),
      syntax: 'key offset value',
    },
    checkSetBit,
    setBit,
  ),
  readSpec(
    101,
    'getbit',
    3,
    {
      group,
      since: '2.2.0',
      summary: 'Reads the bit at a bit offset in a string.',
      syntax: 'key offset',
    },
    getBit,
  ),
  readSpec(
    102,
    'bitcount',
    -2,
    {
      group,
      flags: [],
      since: '2.6.0',
      complexity: 'O(N)',
      summary: 'Counts the 1 bits in a string.',
      syntax: 'key [start [end [BYTE | BIT]]]',
      levelOf: levelIf((args) => args.count === 3),
    },
    bitCount,
  ),
  readSpec(
    103,
    'bitpos',
    -3,
    {
      group,
      flags: [],
      since: '2.8.7',
      complexity: 'O(N)',
      summary: 'Returns the bit offset of the first 1 or 0 in a string.',
      syntax: 'key bit [start [end [BYTE | BIT]]]',
    },
    bitPos,
  ),
  writeSpec(
    104,
    'bitop',
    -4,
    {
      group,
      keys: withKeyUses({ ...oneKey, first: 2, last: -1 }, 'OW update', 'RO access'),
      flags: ['denyoom'],
      since: '2.6.0',
      complexity: 'O(N)',
      summary: 'Combines strings bit by bit and stores the result.',
      resultBytes: longestSource,
      syntax: `<${bitOperations.join(' | ')}> destination key [key ...]`,
      levelOf: levelIf((args) => isOneOf(newerOperations, args)),
    },
    checkBitOp,
    bitOp,
  ),
];
