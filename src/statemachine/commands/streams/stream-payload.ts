/**
 * Converts streams to and from DUMP payloads (see Redis's rdb.c and t_stream.c). A payload starts
 * with the nodes, each of which is a 16-byte master ID and a listpack of field names and entries.
 * The stream's metadata follows, and then its consumer groups.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { Level } from '../../../levels.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Bytes, latin1Text } from '../../bytes/latin1.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { BLOCK_BYTES_MAX } from '../../keyspace/memory/size-classes.js';
import { StreamBlock } from '../../keyspace/trees/stream-block.js';
import {
  type Consumer,
  type Delivery,
  type Group,
  noConsumer,
  type Pending,
  releasedConsumer,
} from '../../keyspace/trees/stream-groups.js';
import { HALF_BITS, HALF_MAX, ID_MAX, type StreamId } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import { dumpedLength, dumpedString, dumpedTime, dumpedWide } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { listpackOf, readListpack } from '../../payloads/listpack.js';
import { replyPayload } from '../../values/dumped-items.js';
import type { ItemStrings } from '../../values/item-replies.js';
import { dumpedProducers, readProducers } from './producer-payload.js';

/**
 * The RDB type bytes for streams, with what each version added:
 *
 *   first     Redis 5
 *   counted   Redis 7.0: the counters for group lag
 *   active    Redis 7.2: when each consumer last received an entry
 *   produced  Redis 8.6: idempotent producers, at the end
 *   released  Redis 8.8: entries released by XNACK
 */
export const Kind = { first: 15, counted: 19, active: 21, produced: 26, released: 27 } as const;

const Flag = { deleted: 1, sameFields: 2 } as const;
/** Elements of an entry in a listpack before its fields: flags, time and sequence number. */
const entryHeadCount = 3;
/** Minimum length of an entry in a listpack. */
const entryBytesMin = 8;
export const idBytes = 16;
/** The maximum size of a pending entry: its ID, delivery time and delivery count. */
const pendingBytesMax = idBytes + 8 + 9;

// DUMP

/**
 * Encodes each block of a stream as one node. locate() leaves the result in `encoded`, so `start`
 * and `end` are unused.
 */
export class BlockNodes implements ItemStrings {
  readonly count = 1;
  readonly isPaired = false;
  readonly start = 0;
  readonly end = 0;
  encoded: Uint8Array = new Uint8Array(0);

  locate(_nth: number, bytes: Uint8Array, start: number, _end: number): void {
    const block = new StreamBlock(bytes, start);
    const stringsAt = (positions: readonly number[], from: number, step: number) => {
      const found: Uint8Array[] = [];
      for (let at = from; at < positions.length; at += step) {
        found.push(bytes.subarray(start + positions[at]!, start + positions[at + 1]!));
      }
      return found;
    };
    const entries = block.entries.map((entry): NodeEntry => {
      const strings = block.stringsOf(entry, bytes, start);
      const { id, isSame } = entry;
      return { id, isSame, strings: stringsAt(strings, isSame ? 2 : 0, isSame ? 4 : 2) };
    });
    this.encoded = joined(dumpedNode(block.firstId, stringsAt(block.names, 0, 2), entries));
  }
}

interface NodeEntry {
  readonly id: StreamId;
  /** True if the entry has the node's field names, in which case `strings` holds only values. */
  readonly isSame: boolean;
  readonly strings: readonly Uint8Array[];
}

/** Encodes a node whose entries are not before `first`. */
export function dumpedNode(
  first: StreamId,
  names: readonly Uint8Array[],
  entries: readonly NodeEntry[],
): readonly Uint8Array[] {
  // A node starts with the numbers of live entries, deleted entries and names, then the names and a
  // closing 0. Each entry ends with the number of its preceding elements.
  const words: (Uint8Array | bigint | number)[] = [entries.length, 0, names.length, ...names, 0];
  for (const { id, isSame, strings } of entries) {
    words.push(isSame ? Flag.sameFields : 0, (id >> HALF_BITS) - (first >> HALF_BITS));
    words.push(BigInt.asIntN(64, (id & HALF_MAX) - (first & HALF_MAX)));
    if (!isSame) words.push(strings.length / 2);
    for (const string of strings) words.push(string);
    words.push(entryHeadCount + (isSame ? 0 : 1) + strings.length);
  }
  const listpack = listpackOf(
    words.map((word) => (word instanceof Uint8Array ? word : latin1Bytes(String(word)))),
  );
  return [dumpedLength(idBytes), rawIds([first]), ...dumpedString(listpack)];
}

function rawIds(ids: readonly StreamId[]): Uint8Array {
  const bytes = new Uint8Array(ids.length * idBytes);
  const view = new DataView(bytes.buffer);
  for (const [nth, id] of ids.entries()) setRawId(view, nth * idBytes, id);
  return bytes;
}

function setRawId(view: DataView, at: number, id: StreamId): void {
  view.setBigUint64(at, id >> HALF_BITS);
  view.setBigUint64(at + 8, id & HALF_MAX);
}

export function joined(parts: readonly Uint8Array[]): Uint8Array {
  const whole = new Uint8Array(parts.reduce((sum, { length }) => sum + length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export const dumpedId = (id: StreamId) => [dumpedWide(id >> HALF_BITS), dumpedWide(id & HALF_MAX)];

/**
 * Replies with a stream's payload. For compatibility it uses the Redis 7.0 format, unless the
 * stream has producers or released entries.
 */
export function dumpStream(keyspace: StreamedView, stream: StreamItems, reply: ReplySink): void {
  const { tree, groups, count, lastId, firstId, deletedId, added } = stream;
  const parts = [dumpedLength(count), ...dumpedId(lastId), ...dumpedId(firstId)];
  parts.push(...dumpedId(deletedId), dumpedWide(added), dumpedLength(groups.count));
  const all = groups.all();
  const hasReleased = all.some((group) => group.isTimed && groups.releasedCount(group) > 0);
  const isNew = hasReleased || stream.producers.settings !== null;
  for (const group of all) parts.push(dumpedGroup(keyspace, stream, group, isNew));
  if (isNew) parts.push(joined(dumpedProducers(stream.producers, Math.floor(keyspace.unixMs))));
  const blocks = stream.blocks(0n, ID_MAX);
  const head = Uint8Array.of(isNew ? Kind.released : Kind.counted, ...dumpedLength(blocks.count));
  tree.seekAt(blocks.from);
  const held = keyspace.streamedReads.holdTree(tree, blocks.count);
  replyPayload(held, tree.charge, head, new BlockNodes(), reply, joined(parts));
}

/** Encodes a consumer group. `isNew` selects the format of Redis 8.8 instead of 7.0. */
function dumpedGroup(
  { wallAheadMs }: StreamedView,
  { groups }: StreamItems,
  group: Group,
  isNew: boolean,
): Uint8Array {
  const wallTime = (storedMs: number) => Math.floor(storedMs + wallAheadMs);
  const parts = [...dumpedString(group.name), ...dumpedId(group.lastId)];
  parts.push(dumpedWide(BigInt.asUintN(64, group.read ?? -1n)), dumpedLength(group.pending));
  const all = groups.pendingFrom(group, 0n, group.pending);
  parts.push(dumpedPending(all, wallTime));
  parts.push(dumpedLength(group.consumers));
  for (const { name, number, seenMs, activeMs, pending } of groups.consumers(group)) {
    parts.push(...dumpedString(name), dumpedTime(wallTime(seenMs)));
    if (isNew) parts.push(dumpedTime(activeMs === 0 ? -1 : wallTime(activeMs)));
    parts.push(dumpedLength(pending), rawIds(groups.idsOf(group, number)));
  }
  if (isNew) {
    const released = all.filter(({ consumer }) => consumer === noConsumer);
    released.sort((one, other) => one.deliveredMs - other.deliveredMs);
    parts.push(dumpedLength(released.length), rawIds(released.map(({ id }) => id)));
  }
  return joined(parts);
}

/** Encodes all pending entries in one buffer, as there may be very many. */
function dumpedPending(
  all: readonly Pending[],
  wallTime: (storedMs: number) => number,
): Uint8Array {
  const bytes = new Uint8Array(all.length * pendingBytesMax);
  const view = new DataView(bytes.buffer);
  let at = 0;
  for (const { id, consumer, deliveredMs, deliveries } of all) {
    setRawId(view, at, id);
    const timeMs = consumer === noConsumer ? 0 : wallTime(deliveredMs);
    view.setBigInt64(at + idBytes, BigInt(timeMs), true);
    const count = dumpedWide(deliveries);
    bytes.set(count, at + idBytes + 8);
    at += idBytes + 8 + count.length;
  }
  return bytes.subarray(0, at);
}

// RESTORE

type AddEntry = (id: StreamId, fields: readonly Uint8Array[]) => void;

/** Passes each entry of a payload to `add`. Returns false if the payload is damaged. */
export function readEntries(payload: DumpReader, add: AddEntry): boolean {
  let last = 0n;
  const addNext: AddEntry = (id, fields) => {
    if (id <= last) throw new DamagedNode();
    last = id;
    add(id, fields);
  };
  try {
    for (let left = payload.length(); left !== 0; left--) {
      const first = left < 0 ? null : payload.string();
      const packed = first?.length === idBytes ? payload.string() : null;
      const words = packed === null ? null : readListpack(packed, payload.level, packed.length);
      if (words === null) return false;
      readNode(idIn(first!), words, addNext);
    }
    return true;
  } catch (error) {
    if (error instanceof DamagedNode) return false;
    throw error;
  }
}

/**
 * Returns an upper bound on the bytes that RESTORE spends repeating field names, without
 * decompressing anything. A node stores its names once, but each of its short entries may end up in
 * its own block with a copy of them. The worst case is when the names make up half the node. For a
 * node of L bytes, that is L/2 bytes of names, copied for each of L/2/`entryBytesMin` entries.
 */
export function repeatedNameBytes(payload: DumpReader): number {
  let bytes = 0;
  for (let strings = 2 * payload.length(); strings > 0; strings--) {
    if (payload.take(payload.openString()) === null) break;
    const length = payload.openedLength;
    bytes += (length / entryBytesMin) * Math.min(length / 4, BLOCK_BYTES_MAX);
  }
  return bytes;
}

class DamagedNode extends Error {}

function idIn(bytes: Uint8Array): StreamId {
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  return (view.getBigUint64(0) << HALF_BITS) | view.getBigUint64(8);
}

function readNode(first: StreamId, words: readonly Uint8Array[], add: AddEntry): void {
  let at = 0;
  const next = () => {
    const word = words[at++];
    if (word === undefined) throw new DamagedNode();
    return word;
  };
  const nextNumber = () => {
    const word = next();
    const value = parseInt64(word, 0, word.length);
    if (value === null) throw new DamagedNode();
    return value;
  };
  const nextCount = () => {
    const count = Number(nextNumber());
    if (count < 0 || count > words.length) throw new DamagedNode();
    return count;
  };
  const [present, deleted] = [nextCount(), nextCount()];
  const names = Array.from({ length: nextCount() }, next);
  next();
  for (let left = present + deleted; left > 0; left--) {
    const flags = Number(nextNumber());
    const time = (first >> HALF_BITS) + BigInt(nextNumber());
    const sequence = BigInt.asUintN(64, (first & HALF_MAX) + BigInt(nextNumber()));
    const isSame = (flags & Flag.sameFields) !== 0;
    const fields = isSame
      ? names.flatMap((name) => [name, next()])
      : Array.from({ length: 2 * nextCount() }, next);
    next();
    if (time < 0n || time > HALF_MAX || fields.length === 0) throw new DamagedNode();
    if ((flags & Flag.deleted) === 0) add((time << HALF_BITS) | sequence, fields);
  }
}

interface Facts {
  readonly count: number;
  readonly lastId: StreamId;
  readonly deletedId: StreamId;
  readonly added: bigint;
  /** Number of the groups that follow. It is negative if the payload is damaged. */
  readonly groups: number;
}

/** Reads the metadata that follows the entries, or returns null if the payload is damaged. */
export function readHead(payload: DumpReader): Facts | null {
  const count = payload.length();
  const lastId = idOf(payload);
  const isCounted = payload.kind !== Kind.first;
  // Skip the first entry's ID, which the entries already provide.
  if (isCounted) idOf(payload);
  const deletedId = isCounted ? idOf(payload) : 0n;
  const added = isCounted ? payload.wide() : BigInt(count);
  if (lastId === null || deletedId === null || added === null) return null;
  return { count, lastId, deletedId, added, groups: payload.length() };
}

function idOf(payload: DumpReader): StreamId | null {
  const [time, sequence] = [payload.wide(), payload.wide()];
  return time === null || sequence === null ? null : (time << HALF_BITS) | sequence;
}

/**
 * Reads the metadata, groups and producers that follow the entries. Returns false if the payload is
 * damaged. The oldest format lacks a group's `entries-read`, so `estimate` derives that from the
 * group's last ID.
 */
export function readFacts(
  payload: DumpReader,
  stream: StreamItems,
  estimate: (id: StreamId) => bigint | null,
  wallAheadMs: number,
): boolean {
  const facts = readHead(payload);
  if (facts === null || facts.lastId < stream.newestId) return false;
  // Redis 5 wrote payloads with a wrong entry count, and all Redis versions load them. So the count
  // needn't match, unless it is positive and there are no entries at all.
  if (facts.count > 0 && stream.count === 0) return false;
  const { lastId, deletedId } = facts;
  const added = payload.kind === Kind.first ? BigInt(stream.count) : facts.added;
  Object.assign(stream, { lastId, deletedId, added });
  for (let left = facts.groups; left !== 0; left--) {
    if (left < 0 || !readGroup(payload, stream, estimate, wallAheadMs)) return false;
  }
  const hasProducers = payload.kind >= Kind.produced && payload.level >= Level.streamProducers;
  return !hasProducers || readProducers(payload, stream.producers);
}

/**
 * Pending entries, keyed by the bytes of their IDs. BigInt keys would be slow, because a Map hashes
 * only their low 64 bits, which are 0 in most IDs.
 */
type PendingByName = Map<string, Delivery>;

function readGroup(
  payload: DumpReader,
  { groups }: StreamItems,
  estimate: (id: StreamId) => bigint | null,
  wallAheadMs: number,
): boolean {
  const name = payload.string();
  const lastId = idOf(payload);
  if (name === null || lastId === null || groups.find(name) !== null) return false;
  const read = payload.kind === Kind.first ? estimate(lastId) : signed(payload.wide());
  // Converts a Unix time to log time, clamped to the 48 bits in which it is stored.
  const storedMs = (timeMs: number | null) =>
    Math.min(Math.max(0, Math.floor((timeMs ?? 0) - wallAheadMs)), 2 ** 48 - 1);
  const pending: PendingByName = new Map();
  const pendingCount = payload.length();
  if (pendingCount > agreedLimits.restoredPendingMax) return false;
  for (let left = pendingCount; left !== 0; left--) {
    const id = left < 0 ? null : payload.take(idBytes);
    const deliveredMs = storedMs(payload.time());
    const deliveries = payload.wide();
    if (id === null || deliveries === null) return false;
    pending.set(latin1Text(id), { id: idIn(id), deliveredMs, deliveries });
  }
  const group = groups.add(name.slice(), lastId, read);
  for (let left = payload.length(); left !== 0; left--) {
    const consumerName = left < 0 ? null : payload.string();
    if (consumerName === null || groups.findConsumer(group, consumerName) !== null) return false;
    const seenMs = storedMs(payload.time());
    const activeMs = payload.kind >= Kind.active ? storedMs(payload.time()) : seenMs;
    const consumer = groups.addConsumer(group, consumerName.slice(), seenMs, activeMs);
    if (!readPending(payload, group, consumer, pending, groups)) return false;
  }
  if (payload.kind === Kind.released && payload.level >= Level.releasedStreamEntries) {
    if (!readPending(payload, group, null, pending, groups)) return false;
  } else if (payload.kind === Kind.released && pending.size > 0) {
    // This level can't store released entries.
    const consumer =
      groups.findConsumer(group, releasedConsumer) ??
      groups.addConsumer(group, releasedConsumer, 0);
    if (!readPending(payload, group, consumer, pending, groups)) return false;
  } else if (payload.kind === Kind.released && payload.length() !== 0) return false;
  groups.save(group);
  return pending.size === 0;
}

/**
 * Reads the pending IDs of a consumer, or the released IDs if it is null. Moves them from `pending`
 * into the group.
 */
function readPending(
  payload: DumpReader,
  group: Group,
  consumer: Consumer | null,
  pending: PendingByName,
  groups: StreamItems['groups'],
): boolean {
  for (let left = payload.length(); left !== 0; left--) {
    const raw = left < 0 ? null : payload.take(idBytes);
    const name = raw === null ? '' : latin1Text(raw);
    const delivery = pending.get(name);
    if (delivery === undefined) return false;
    pending.delete(name);
    if (consumer === null) groups.giveBack(group, delivery.id, delivery.deliveries, null);
    else groups.assign(group, delivery, null, consumer);
  }
  if (consumer !== null) groups.saveConsumer(group, consumer);
  return true;
}

/** Returns null for a value that is negative as an int64, such as -1 for an unknown count. */
const signed = (value: bigint | null) => (value === null || value > HALF_MAX >> 1n ? null : value);
