/** Defines the stream value type: its commands, payloads and JSON form, and what links send. */

import { Level } from '../../../levels.js';
import { ByteRange } from '../../bytes/byte-ranges.js';
import { latin1Bytes, latin1Text } from '../../bytes/latin1.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { StreamBlock } from '../../keyspace/trees/stream-block.js';
import { noConsumer, shiftGroupTimes } from '../../keyspace/trees/stream-groups.js';
import { type StreamId, textOfId } from '../../keyspace/trees/stream-ids.js';
import { Reported, StreamItems } from '../../keyspace/trees/stream-items.js';
import { dumpedLength, dumpOf } from '../../payloads/dump-format.js';
import { newTree } from '../../values/tree-access.js';
import type { JsonForm, MemberCommands, ValueType, Words } from '../../values/value-type.js';
import { claims } from './claims.js';
import { deliveries } from './deliveries.js';
import { progressOf } from './group-progress.js';
import { groupReads } from './group-reads.js';
import { addedUpTo } from './group-values.js';
import { groupWrites } from './group-writes.js';
import { olderDump } from './older-payload.js';
import { producerCommands } from './producers.js';
import { releases } from './releases.js';
import { parseId } from './stream-id-arguments.js';
import {
  BlockNodes,
  dumpedId,
  dumpedNode,
  dumpStream,
  joined,
  Kind,
  readEntries,
  readFacts,
  readHead,
  repeatedNameBytes,
} from './stream-payload.js';
import { streamReads } from './stream-reads.js';
import { streamCode } from './stream-values.js';
import { streamWrites } from './stream-writes.js';

function open(keyspace: StreamedView, record: number): StreamItems {
  keyspace.openTree(record, keyspace.collection(StreamItems));
  return keyspace.collection(StreamItems);
}

/** Each entry is an array, in which the fields follow the ID: `["1-0", "field", "value"]`. */
const json: JsonForm = {
  read(payload, textOf) {
    const entries: string[][] = [];
    let newestId = 0n;
    readEntries(payload, (id, fields) => {
      newestId = id;
      entries.push([textOfId(id), ...fields.map(textOf)]);
    });
    // This form can't express empty streams, groups, producers, or a deleted last ID that must not
    // be reused. Those streams need a DUMP payload.
    const facts = readHead(payload);
    const isPlain = payload.kind === Kind.counted && facts?.groups === 0;
    const isWhole = isPlain && entries.length > 0 && facts.lastId === newestId;
    return isWhole ? entries : null;
  },
  members(payload, jsonOf) {
    const entries: unknown[] = [];
    readEntries(payload, (id, fields) =>
      entries.push({ id: textOfId(id), fields: fields.map(jsonOf) }),
    );
    return entries;
  },
  write(value, bytesOf) {
    const entries = entriesIn(value);
    const nodes = entries.flatMap(({ id, words }) => {
      const strings = words.map(bytesOf);
      // A payload groups entries into nodes, whose entries can share one list of field names. Here,
      // each entry gets its own node and spells out its field names.
      return dumpedNode(id, [], [{ id, isSame: false, strings }]);
    });
    const ids = [entries.at(-1)!.id, entries[0]!.id, 0n].flatMap(dumpedId);
    const count = dumpedLength(entries.length);
    // The payload has the node count, the nodes, the entry count, three IDs (last, first and
    // highest deleted), the number of entries ever added, and the number of groups.
    return dumpOf(Kind.counted, [count, ...nodes, count, ...ids, count, dumpedLength(0)]);
  },
};

/** Returns each entry as a text of its ID, and the lengths and bytes of its fields. */
function* entriesInBlock(bytes: Uint8Array, start: number): Generator<Uint8Array> {
  const block = new StreamBlock(bytes, start);
  for (const entry of block.entries) {
    const strings = block.stringsOf(entry, bytes, start);
    const parts = [latin1Bytes(textOfId(entry.id))];
    for (let at = 0; at < strings.length; at += 2) {
      const [from, end] = [strings[at]!, strings[at + 1]!];
      parts.push(latin1Bytes(` ${end - from} `), bytes.subarray(start + from, start + end));
    }
    yield joined(parts);
  }
}

interface JsonEntry {
  readonly id: StreamId;
  readonly words: readonly string[];
}

function entriesIn(value: unknown): readonly JsonEntry[] {
  if (!Array.isArray(value) || value.length === 0) {
    throw new Error('its value must be an array of entries: [["1-0", "field", "value"]]');
  }
  let last = 0n;
  return value.map((entry: unknown, nth) => {
    const isText = Array.isArray(entry) && entry.every((word) => typeof word === 'string');
    if (!isText || entry.length < 3 || entry.length % 2 === 0) {
      throw new Error(
        `entry ${nth + 1} of its value must have an ID, fields and values, all as texts: ` +
          '["1-0", "field", "value"]',
      );
    }
    const [text, ...words] = entry as string[];
    const id = parseId(text!);
    if (id === null) throw new Error(`'${text}' is not the ID of an entry, such as 1-0`);
    if (id <= last) throw new Error(`the ID ${text} must be higher than that of the entry before`);
    last = id;
    return { id, words };
  });
}

/**
 * There is no command here for creating a consumer group, so a link sends the whole stream in that
 * case.
 */
const memberCommands: MemberCommands = {
  names: [
    'xadd',
    'xdel',
    'xtrim',
    'xsetid',
    'xgroup|setid',
    'xclaim',
    'xack',
    'xnack',
    'xidmprecord',
  ],
  commandsFor(keyspace, record, members, sent) {
    const stream = open(keyspace, record);
    const names = members.map((member) => latin1Text(member));
    const idsAfter = (mark: string) =>
      names
        .flatMap((name) => (name.startsWith(mark) ? (parseId(name.slice(1)) ?? []) : []))
        .sort((one, other) => (one < other ? -1 : 1));
    const commands: Words[] = idsAfter(Reported.deleted).map((id) => ['xdel', textOfId(id)]);
    const [first] = idsAfter(Reported.added);
    if (first !== undefined) {
      for (const each of tailFrom(stream, first, sent)) commands.push(each);
    }
    for (const id of idsAfter(Reported.message)) {
      for (const { producer, name } of stream.producers.messages(id, undefined, id)) {
        commands.push(['xidmprecord', producer, name, textOfId(id)]);
      }
    }
    if (names.includes(Reported.trimmed)) {
      const { count, firstId, lastId } = stream;
      commands.push(['xtrim', 'MINID', textOfId(count === 0 ? lastId + 1n : firstId)]);
    }
    return [...commands, ...names.flatMap((name) => groupCommand(keyspace, stream, name))];
  },
};

/** Returns the command that replicates a change to a group, or nothing for any other change. */
function groupCommand(keyspace: StreamedView, { groups }: StreamItems, member: string): Words[] {
  const isPending = member.startsWith(Reported.pending);
  if (!isPending && !member.startsWith(Reported.group)) return [];
  const about = member.slice((isPending ? Reported.pending : Reported.group).length);
  const id = isPending ? about.slice(0, about.indexOf(' ')) : null;
  const name = latin1Bytes(id === null ? about : about.slice(id.length + 1));
  const group = groups.find(name);
  if (group === null) return [];
  if (id === null) {
    const read = String(group.read ?? -1);
    return [['xgroup|setid', name, textOfId(group.lastId), 'ENTRIESREAD', read]];
  }
  const pending = groups.findPending(group, parseId(id)!);
  if (pending === null) return [['xack', name, id]];
  const count = ['RETRYCOUNT', String(pending.deliveries)];
  if (pending.consumer === noConsumer) {
    return [['xnack', name, 'FAIL', 'IDS', '1', id, ...count, 'FORCE']];
  }
  const consumer = groups.nameOf(group, pending.consumer);
  const time = String(Math.round(pending.deliveredMs + keyspace.wallAheadMs));
  return [['xclaim', name, consumer, '0', id, 'TIME', time, ...count, 'FORCE', 'JUSTID']];
}

/**
 * Returns commands that add every entry from `first` onward. That includes entries whose changes
 * the link hasn't reached yet: the closing XSETID sets the stream's current last ID, after which
 * they couldn't be added. `sent` records them, so that they aren't sent again.
 */
function tailFrom(stream: StreamItems, first: StreamId, sent: Set<string>): Words[] {
  const { lastId, added, deletedId } = stream;
  const entries = stream.ids(first, Number.POSITIVE_INFINITY).map((id): Words => {
    sent.add(Reported.added + textOfId(id));
    return ['xadd', textOfId(id), ...stream.fieldsOf(id)!];
  });
  const counters = ['ENTRIESADDED', String(added), 'MAXDELETEDID', textOfId(deletedId)];
  return [...entries, ['xsetid', textOfId(lastId), ...counters]];
}

export const streamType: ValueType = {
  code: streamCode,
  name: 'stream',
  level: Level.streams,
  isQueue: true,
  shiftTimes: shiftGroupTimes,
  openMembers: (keyspace, record) => ({
    collection: open(keyspace, record),
    strings: new BlockNodes(),
    isOrdered: true,
    membersIn: entriesInBlock,
  }),
  progress: (keyspace, record) => progressOf(keyspace, open(keyspace, record)),
  isUnsortable: true,
  commands: [
    ...streamWrites,
    ...streamReads,
    ...groupReads,
    ...groupWrites,
    ...deliveries,
    ...claims,
    ...releases,
    ...producerCommands,
  ],
  json,
  memberCommands,
  encodingOf: () => 'stream',
  dump: (keyspace, record, reply) => dumpStream(keyspace, open(keyspace, record), reply),
  olderDump,
  dumpKinds: Object.values(Kind),
  restore: (payload, keyspace) =>
    newTree(keyspace, keyspace.collection(StreamItems), (stream) => {
      const isWhole = readEntries(payload, (id, fields) =>
        stream.add(
          id,
          fields.map((bytes) => new ByteRange(bytes)),
        ),
      );
      const estimate = (id: StreamId) => addedUpTo(stream, stream.firstId, id);
      return isWhole && readFacts(payload, stream, estimate, keyspace.wallAheadMs);
    }),
  restoredBytes: (payload) => payload.byteLength,
  repeatedBytes: repeatedNameBytes,
};
