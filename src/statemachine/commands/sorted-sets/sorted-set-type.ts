/** Defines the sorted set value type: its commands, Redis encodings, payloads and JSON form. */

import { Level } from '../../../levels.js';
import { textOfDouble } from '../../../resp/double-text.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { SortedSetItems } from '../../keyspace/trees/sorted-set-items.js';
import { dumpedDouble, dumpedString, dumpOf } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { listpackOf, readListpack } from '../../payloads/listpack.js';
import { readZiplist } from '../../payloads/ziplist.js';
import { replyDumped } from '../../values/dumped-items.js';
import { dumpOfMembers, entriesIn } from '../../values/json-members.js';
import { changesOf } from '../../values/member-commands.js';
import { newTree } from '../../values/tree-access.js';
import type { JsonForm, MemberCommands, ValueType } from '../../values/value-type.js';
import { blockingSortedSetPops } from './blocking-pops.js';
import { memberMoves } from './member-moves.js';
import { sortedSetRemovals } from './removals.js';
import { parseScore } from './scores.js';
import { sortedSetReads } from './sorted-set-reads.js';
import { addMember, Encoding, MemberStrings, sortedSetCode } from './sorted-set-values.js';
import { sortedSetResults } from './stored-results.js';
import { zaddCommands } from './zadd.js';

/**
 * The RDB type bytes for sorted sets: members with scores as text or as doubles, or everything in
 * one ziplist or listpack.
 */
const Kind = { texts: 3, doubles: 5, ziplist: 12, listpack: 17 } as const;

function open(keyspace: StreamedView, record: number): SortedSetItems {
  keyspace.openTree(record, keyspace.collection(SortedSetItems));
  return keyspace.collection(SortedSetItems);
}

function encodingOf(keyspace: StreamedView, record: number): string {
  return open(keyspace, record).encoding === Encoding.listpack ? 'listpack' : 'skiplist';
}

function dump(keyspace: StreamedView, record: number, reply: ReplySink): void {
  const set = open(keyspace, record);
  const strings = new MemberStrings('flat');
  // Redis writes the members of large sets from the last one to the first.
  if (set.encoding !== Encoding.listpack) {
    return replyDumped(keyspace, set, Kind.doubles, strings, reply, true);
  }
  const { tree } = set;
  const { nodes } = tree;
  const found: Uint8Array[] = [];
  for (let more = set.at(0); more; more = tree.next()) {
    tree.read();
    strings.locate(1, nodes.bytes, nodes.start, nodes.end);
    found.push(nodes.bytes.subarray(strings.start, strings.end));
    found.push(latin1Bytes(textOfDouble(strings.number!)));
  }
  const payload = dumpOf(Kind.listpack, dumpedString(listpackOf(found)));
  reply.bulk(payload, 0, payload.length);
}

type AddMember = (member: Uint8Array, score: number) => unknown;

/**
 * Passes each member of a payload to `add`. Returns false if the payload is damaged or `add`
 * returned false.
 */
function readMembers(payload: DumpReader, add: AddMember): boolean {
  if (payload.kind === Kind.listpack || payload.kind === Kind.ziplist) {
    return readPacked(payload, add);
  }
  for (let left = payload.length(); left !== 0; left--) {
    const member = left < 0 ? null : payload.string();
    const score = payload.kind === Kind.doubles ? payload.double() : payload.doubleText();
    if (member === null || Number.isNaN(score) || add(member, score) === false) return false;
  }
  return true;
}

function readPacked(payload: DumpReader, add: AddMember): boolean {
  const packed = payload.string();
  const read = payload.kind === Kind.ziplist ? readZiplist : readListpack;
  const strings = packed === null ? null : read(packed, payload.level);
  if (strings === null || strings.length % 2 !== 0) return false;
  for (let at = 0; at < strings.length; at += 2) {
    const text = strings[at + 1]!;
    const score = parseScore(text, 0, text.length);
    if (Number.isNaN(score) || add(strings[at]!, score) === false) return false;
  }
  return true;
}

/** JSON can't represent infinity, so use the strings `inf` and `-inf`, which ZADD accepts. */
const scoreJson = (score: number) => (Number.isFinite(score) ? score : textOfDouble(score));

const json: JsonForm = {
  read(payload, textOf) {
    const members: [string, string | number][] = [];
    readMembers(payload, (member, score) => members.push([textOf(member), scoreJson(score)]));
    return Object.fromEntries(members);
  },
  members(payload, jsonOf) {
    const members: unknown[] = [];
    readMembers(payload, (member, score) =>
      members.push({ member: jsonOf(member), score: scoreJson(score) }),
    );
    return members;
  },
  write(value, bytesOf) {
    const members = entriesIn(value).map(([member, score]) => [
      ...dumpedString(bytesOf(member)),
      dumpedDouble(scoreIn(member, score)),
    ]);
    return dumpOfMembers('zset', Kind.doubles, members);
  },
};

function scoreIn(member: string, score: unknown): number {
  const text = String(score).toLowerCase();
  const infinite = /^[+-]?inf(inity)?$/.test(text);
  const number = infinite ? (text.startsWith('-') ? -Infinity : Infinity) : Number(score);
  const isNumber = typeof score === 'number' || (typeof score === 'string' && text.trim() !== '');
  if (isNumber && !Number.isNaN(number)) return number;
  throw new Error(`the score of the member '${member}' is not a number`);
}

const memberCommands: MemberCommands = {
  names: ['zadd', 'zrem'],
  commandsFor(keyspace, record, members) {
    const set = open(keyspace, record);
    return changesOf('zadd', 'zrem', members, (member) => {
      const score = set.score(member, 0, member.length);
      return Number.isNaN(score) ? null : [textOfDouble(score), member];
    });
  },
};

export const sortedSetType: ValueType = {
  code: sortedSetCode,
  name: 'zset',
  level: Level.sortedSets,
  commands: [
    ...zaddCommands,
    ...sortedSetReads,
    ...sortedSetRemovals,
    ...blockingSortedSetPops,
    ...memberMoves,
    ...sortedSetResults,
  ],
  isQueue: true,
  openMembers: (keyspace, record) => ({
    collection: open(keyspace, record),
    strings: new MemberStrings('flat'),
    isOrdered: true,
  }),
  json,
  memberCommands,
  encodingOf,
  dump,
  dumpKinds: Object.values(Kind),
  restore: (payload, keyspace) =>
    newTree(keyspace, keyspace.collection(SortedSetItems), (set) =>
      readMembers(payload, (member, score) => addMember(set, score, member, 0, member.length)),
    ),
  restoredBytes: (payload) =>
    payload.kind === Kind.listpack || payload.kind === Kind.ziplist
      ? payload.stringBytes()
      : payload.byteLength,
};
