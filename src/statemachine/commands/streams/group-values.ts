/** Shared helpers that the consumer group commands use to open and change a group. */

import { Level } from '../../../levels.js';
import type { Args } from '../../../resp/args.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import {
  type Consumer,
  type Group,
  noConsumer,
  type Pending,
} from '../../keyspace/trees/stream-groups.js';
import type { StreamId } from '../../keyspace/trees/stream-ids.js';
import { StreamItems } from '../../keyspace/trees/stream-items.js';
import type { ApplyContext, ReadContext } from '../../specs/command-spec.js';
import { lookUp, ofType } from '../../specs/key-access.js';
import { changeStream, shrinking, streamCode } from './stream-values.js';

/**
 * The maximum number of pending entries that one command adds or changes in a group, unless it
 * lists their IDs. This keeps other clients from waiting long, and is harmless because clients
 * repeat such commands until they get nothing.
 */
export const entriesMax = 10_000;

/** Pending entries are read in batches of this size, because only a few may be needed. */
export const pieceEntries = 100;

/** Returns the timestamp to store for consumers and pending entries, on the log's clock. */
export const logTimeMs = ({ nowMs }: ReadContext) => Math.floor(nowMs);

/**
 * The highest delivery count. XNACK's FATAL mode assigns it to mark an entry as failed for good.
 */
export const deliveriesMax = 2n ** 63n - 1n;

/** Increments a delivery count, but leaves the XNACK FATAL marker unchanged. */
export const incrementDeliveries = ({ level }: ReadContext, deliveries: bigint) =>
  deliveries === deliveriesMax && level >= Level.releasedStreamEntries
    ? deliveries
    : deliveries + 1n;

/** Returns true if XNACK released the entry, or its last delivery was at least `minIdleMs` ago. */
export const isIdle = ({ consumer, deliveredMs }: Pending, nowMs: number, minIdleMs: number) =>
  consumer === noConsumer || nowMs - deliveredMs >= minIdleMs;

export const noGroup = (args: Args, key: number, group: number) =>
  `NOGROUP No such key '${args.printed(key)}' or consumer group '${args.printed(group)}'`;

export interface OpenGroup {
  readonly stream: StreamItems;
  readonly group: Group;
}

/** Opens a group for a read. Returns null after an error reply. */
export function openGroup(
  context: ReadContext,
  args: Args,
  reply: ReplySink,
  key = 1,
): OpenGroup | null {
  const record = ofType(streamCode, context, context.find(args, key), reply);
  if (record === null) return null;
  const stream = context.keyspace.collection(StreamItems);
  if (record !== ABSENT) context.keyspace.openTree(record, stream);
  const group = record === ABSENT ? null : stream.groups.find(args.view(key + 1));
  if (group === null) reply.error(noGroup(args, key, key + 1));
  return group === null ? null : { stream, group };
}

/**
 * Changes the group that argument `groupAt` names, and stores it. `change` returns the events to
 * report, or null if nothing has changed. `absent` replies if there is no such group.
 */
export function changeGroup(
  context: ApplyContext,
  args: Args,
  reply: ReplySink,
  change: (stream: StreamItems, group: Group) => readonly string[] | null,
  absent: () => void = () => reply.error(noGroup(args, key, groupAt)),
  key = 1,
  groupAt = key + 1,
): void {
  if (lookUp(context, args, key) === ABSENT) return absent();
  const changeFound = (stream: StreamItems) => {
    const group = stream.groups.find(args.view(groupAt));
    if (group === null) {
      absent();
      return null;
    }
    const { lastId, read } = group;
    const events = change(stream, group);
    if (events !== null) stream.groups.save(group);
    if (group.lastId !== lastId || group.read !== read) stream.reportGroup(group);
    return events;
  };
  changeStream(context, args, reply, shrinking, changeFound, key);
  const { listener } = context.keyspace;
  // Links and exports need every change to a group, so keyspace notifications aren't enough.
  listener?.regrouped?.(args.bytes, args.start(key), args.end(key), context.database);
}

/** Finds or creates the named consumer, and marks it as seen. Creating it adds to `events`. */
export function findOrAddConsumer(
  context: ReadContext,
  { groups }: StreamItems,
  group: Group,
  name: Uint8Array,
  events: string[],
): Consumer {
  const nowMs = logTimeMs(context);
  const found = groups.findConsumer(group, name);
  if (found !== null) {
    found.seenMs = nowMs;
    return found;
  }
  events.push('xgroup-createconsumer');
  return groups.addConsumer(group, name.slice(), nowMs);
}

/**
 * Returns how many entries were ever added up to and including `id`, or null if deletions make that
 * unknowable. Redis derives `entries-read` and `lag` from this.
 */
export function addedUpTo(stream: StreamItems, firstId: StreamId, id: StreamId): bigint | null {
  const { added, count, lastId, deletedId } = stream;
  if (added === 0n) return 0n;
  if (count === 0 && id <= lastId) return added;
  if (id !== 0n && id < deletedId) return null;
  if (id === lastId) return added;
  if (id > lastId || (deletedId !== 0n && deletedId >= firstId)) return null;
  if (id < firstId) return added - BigInt(count);
  return id === firstId ? added - BigInt(count) + 1n : null;
}

/** Returns true if an entry at or after this ID was deleted. */
function hasGaps({ count, deletedId }: StreamItems, id: StreamId): boolean {
  return count > 0 && deletedId !== 0n && id <= deletedId;
}

/**
 * Returns a group's `entries-read` after it receives the entry `id`, or null if that is unknown.
 */
export function entriesReadAfter(
  { level }: ReadContext,
  stream: StreamItems,
  firstId: StreamId,
  { read, lastId }: Group,
  id: StreamId,
): bigint | null {
  // Recount if the group is behind the first entry, because unread entries may have been trimmed.
  // Also recount at the last entry, where the count is certain. That corrects groups that were
  // miscounted at an earlier level.
  const countsAgain = level >= Level.exactEntriesRead && (lastId < firstId || id === stream.lastId);
  const isNext = read !== null && !countsAgain && !hasGaps(stream, lastId);
  return isNext ? read + 1n : addedUpTo(stream, firstId, id);
}

/** Caps `entries-read` at the number of entries that were ever added to the stream. */
export function capEntriesRead(
  { level }: ReadContext,
  { added }: StreamItems,
  read: bigint | null,
): bigint | null {
  return level >= Level.exactEntriesRead && read !== null && read > added ? added : read;
}

/** Returns how many entries the group has not read yet, or null if that is unknown. */
export function lagOf(stream: StreamItems, firstId: StreamId, group: Group): bigint | null {
  const { added, count, deletedId } = stream;
  if (added === 0n || count === 0) return 0n;
  if (group.lastId < firstId && deletedId < firstId) return BigInt(count);
  const isKnown = group.read !== null && !hasGaps(stream, group.lastId);
  const read = isKnown ? group.read : addedUpTo(stream, firstId, group.lastId);
  return read === null ? null : added - read;
}
