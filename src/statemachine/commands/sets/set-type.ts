/** Defines the set value type: its commands, Redis encodings, payloads and JSON form. */

import { Level } from '../../../levels.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { SetEncoding, SetItems } from '../../keyspace/trees/set-items.js';
import { dumpedString, dumpOf } from '../../payloads/dump-format.js';
import { type DumpReader, packedBytesMax } from '../../payloads/dump-reader.js';
import { readListpack } from '../../payloads/listpack.js';
import { replyDumped } from '../../values/dumped-items.js';
import { arrayJson } from '../../values/json-members.js';
import { changesOf } from '../../values/member-commands.js';
import { newTree } from '../../values/tree-access.js';
import type { MemberCommands, ValueType } from '../../values/value-type.js';
import { HashStrings } from '../hashes/hash-values.js';
import { setReads } from './set-reads.js';
import { addMember, setCode } from './set-values.js';
import { setWrites } from './set-writes.js';

/** The RDB type bytes for sets: plain strings, an intset, or a listpack. */
const Kind = { strings: 2, ints: 11, listpack: 20 } as const;
/** An intset starts with the width (u32) and count (u32) of its integers. */
const intsAt = 8;

function open(keyspace: StreamedView, record: number): SetItems {
  keyspace.openTree(record, keyspace.collection(SetItems));
  return keyspace.collection(SetItems);
}

function encodingOf(keyspace: StreamedView, record: number): string {
  const set = open(keyspace, record);
  if (set.hasInts) return 'intset';
  return set.encoding === SetEncoding.listpack ? 'listpack' : 'hashtable';
}

function dump(keyspace: StreamedView, record: number, reply: ReplySink): void {
  const set = open(keyspace, record);
  if (!set.hasInts) {
    return replyDumped(keyspace, set, Kind.strings, new HashStrings(set, 'fields'), reply);
  }
  const payload = dumpOf(Kind.ints, dumpedString(packInts(set)));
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

/**
 * Passes each member of a payload to `add`. Returns false if the payload is damaged or `add`
 * returns false. If given, `set` inherits the intset's width, because Redis doesn't narrow an
 * intset after its widest integer is removed.
 */
function readMembers(
  payload: DumpReader,
  add: (member: Uint8Array) => unknown,
  set?: SetItems,
): boolean {
  if (payload.kind !== Kind.strings) {
    const packed = payload.string();
    if (packed === null) return false;
    const hasInts = payload.kind === Kind.ints;
    const members = hasInts ? unpackInts(packed) : readListpack(packed, payload.level);
    if (hasInts && members !== null && set !== undefined) set.encoding = Math.log2(packed[0]!) - 1;
    return members?.every((member) => add(member) !== false) ?? false;
  }
  for (let left = payload.length(); left !== 0; left--) {
    const member = left < 0 ? null : payload.string();
    if (member === null || add(member) === false) return false;
  }
  return true;
}

const memberCommands: MemberCommands = {
  names: ['sadd', 'srem'],
  commandsFor(keyspace, record, members) {
    const set = open(keyspace, record);
    const isHeld = (member: Uint8Array) => set.find(member, 0, member.length);
    return changesOf('sadd', 'srem', members, (member) => (isHeld(member) ? [member] : null));
  },
};

export const setType: ValueType = {
  code: setCode,
  name: 'set',
  level: Level.sets,
  commands: [...setWrites, ...setReads],
  isQueue: false,
  openMembers: (keyspace, record) => {
    const set = open(keyspace, record);
    return { collection: set, strings: new HashStrings(set, 'fields'), isOrdered: false };
  },
  json: arrayJson('set', Kind.strings, 'drop-duplicates', readMembers),
  memberCommands,
  encodingOf,
  dump,
  dumpKinds: Object.values(Kind),
  restore: (payload, keyspace) =>
    newTree(keyspace, keyspace.collection(SetItems), (set) =>
      readMembers(payload, (member) => addMember(set, member, 0, member.length), set),
    ),
  restoredBytes: (payload) =>
    payload.kind === Kind.strings ? payload.byteLength : payload.stringBytes(),
};
