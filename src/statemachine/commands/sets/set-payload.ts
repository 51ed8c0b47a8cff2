/** Converts sets, including their members' deadlines, to and from DUMP payloads. */

import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { deadlineAtWall } from '../../keyspace/records/deadline.js';
import { SetEncoding, type SetItems } from '../../keyspace/trees/set-items.js';
import { dumpedString, dumpOf } from '../../payloads/dump-format.js';
import { type DumpReader, packedBytesMax } from '../../payloads/dump-reader.js';
import { readListpack } from '../../payloads/listpack.js';
import { replyDumped } from '../../values/dumped-items.js';
import { HashStrings } from '../hashes/hash-values.js';
import {
  fieldsOf,
  isTime,
  packedTime,
  replyTimed,
  timedListpack,
  timeReader,
} from '../hashes/timed-payload.js';
import { addUntil } from './set-values.js';

/** The RDB type bytes for sets: plain strings, an intset, a listpack, and two with deadlines. */
export const Kind = { strings: 2, ints: 11, listpack: 20, timedListpack: 34, timed: 35 } as const;
/** An intset starts with the width (u32) and count (u32) of its integers. */
const intsAt = 8;

export function dumpSet(keyspace: StreamedView, set: SetItems, reply: ReplySink): void {
  const strings = new HashStrings(set, 'fields');
  if (!set.hasInts && !set.hasDeadlines)
    return replyDumped(keyspace, set, Kind.strings, strings, reply);
  if (set.isHashtable) return replyTimed(keyspace, set, Kind.timed, strings, reply);
  const payload = set.hasInts
    ? dumpOf(Kind.ints, dumpedString(packInts(set)))
    : timedListpack(Kind.timedListpack, fieldsOf(set, strings));
  reply.bulk(payload, 0, payload.length);
}

function packInts(set: SetItems): Uint8Array {
  const { tree, encoding, count } = set;
  const { nodes } = tree;
  const integers: bigint[] = [];
  tree.seekAt(0);
  for (let more = tree.exists(); more; more = tree.next()) {
    set.readField();
    integers.push(BigInt(parseInt64(nodes.bytes, nodes.start, nodes.end)!));
  }
  // The tree only keeps integers in numeric order while they fit in one leaf.
  integers.sort((one, other) => (one < other ? -1 : 1));
  // An intset's `encoding` is 0, 1 or 2, for integers of 2, 4 or 8 bytes.
  const width = 2 ** (encoding + 1);
  const bytes = new Uint8Array(intsAt + width * count);
  const view = new DataView(bytes.buffer);
  view.setUint32(0, width, true);
  view.setUint32(4, count, true);
  for (const [at, integer] of integers.entries()) {
    for (let byte = 0; byte < width; byte++) {
      bytes[intsAt + at * width + byte] = Number((integer >> BigInt(8 * byte)) & 0xffn);
    }
  }
  return bytes;
}

/** Returns the integers as strings, or null if the bytes are damaged. */
function unpackInts(bytes: Uint8Array): Uint8Array[] | null {
  if (bytes.length < intsAt || bytes.length > packedBytesMax) return null;
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  const [width, count] = [view.getUint32(0, true), view.getUint32(4, true)];
  if (![2, 4, 8].includes(width) || bytes.length !== intsAt + width * count) return null;
  const integers: bigint[] = [];
  for (let at = intsAt; at < bytes.length; at += width) {
    const integer = width === 8 ? view.getBigInt64(at, true) : BigInt(readShort(view, at, width));
    if (integers.length > 0 && integer <= integers.at(-1)!) return null;
    integers.push(integer);
  }
  return integers.map((integer) => latin1Bytes(String(integer)));
}

function readShort(view: DataView, at: number, width: number): number {
  return width === 2 ? view.getInt16(at, true) : view.getInt32(at, true);
}

/** Receives a member, and when it expires, in unix ms, or 0. */
type AddMember = (member: Uint8Array, timeMs: number) => unknown;

/**
 * Passes each member of a payload to `add`. Returns false if the payload is damaged or `add`
 * returns false. If given, `set` inherits the intset's width, because Redis doesn't narrow an
 * intset after its widest integer is removed.
 */
export function readMembers(payload: DumpReader, add: AddMember, set?: SetItems): boolean {
  if (payload.kind === Kind.strings) return readStrings(payload, add, () => 0);
  if (payload.kind === Kind.timed) return readStrings(payload, add, timeReader(payload));
  if (payload.kind === Kind.timedListpack) return readTimedListpack(payload, add);
  const packed = payload.string();
  if (packed === null) return false;
  const hasInts = payload.kind === Kind.ints;
  const members = hasInts ? unpackInts(packed) : readListpack(packed, payload.level);
  if (hasInts && members !== null && set !== undefined) set.encoding = Math.log2(packed[0]!) - 1;
  return members?.every((member) => add(member, 0) !== false) ?? false;
}

function readStrings(payload: DumpReader, add: AddMember, readTime: () => number): boolean {
  for (let left = payload.length(); left !== 0; left--) {
    const timeMs = left < 0 ? -1 : readTime();
    const member = isTime(timeMs) ? payload.string() : null;
    if (member === null || add(member, timeMs) === false) return false;
  }
  return true;
}

function readTimedListpack(payload: DumpReader, add: AddMember): boolean {
  const packed = (payload.time() ?? -1) < 0 ? null : payload.string();
  const strings = packed === null ? null : readListpack(packed, payload.level);
  if (strings === null || strings.length % 2 !== 0) return false;
  for (let at = 0; at < strings.length; at += 2) {
    const timeMs = packedTime(strings[at + 1]!);
    if (!isTime(timeMs) || add(strings[at]!, timeMs) === false) return false;
  }
  return true;
}

/** Adds the members of a payload to an empty set. Returns false if the payload is damaged. */
export function restoreMembers(
  set: SetItems,
  payload: DumpReader,
  keyspace: StreamedView,
): boolean {
  // Redis keeps the encoding of these payloads, however few members they have.
  if (payload.kind === Kind.timed) set.encoding = SetEncoding.timedHashtable;
  if (payload.kind === Kind.timedListpack) set.encoding = SetEncoding.listpackex;
  const add: AddMember = (member, timeMs) => {
    const deadline = timeMs === 0 ? 0 : deadlineAtWall(keyspace, timeMs);
    return deadline >= 0 && addUntil(set, member, 0, member.length, deadline);
  };
  return readMembers(payload, add, set);
}

/** Returns the length of the members in a payload. */
export function memberBytes(payload: DumpReader): number {
  if (payload.kind === Kind.strings || payload.kind === Kind.timed) return payload.byteLength;
  if (payload.kind === Kind.timedListpack) payload.time();
  return payload.stringBytes();
}
