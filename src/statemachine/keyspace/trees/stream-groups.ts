/**
 * Stores a stream's consumer groups, consumers and pending entries in the stream's own tree
 * (stream-items.ts). Groups and consumers are numbered, so that other items don't repeat their
 * names. A group's item starts with Mark.group, followed by:
 *
 *   name | number u32 | last delivered ID | entries read i64 | pending u32 | consumers u32
 *        | next consumer u32 | one more byte if the group has a time index
 *
 * Everything that belongs to a group starts with Mark.ofGroup, the group's number and a Part:
 *
 *   consumer    name | number u32 | last seen u48 | last active u48 | pending u32
 *   name        consumer number | name
 *   pending     ID | consumer number | delivery time u48 | delivery count
 *   byConsumer  consumer number | ID
 *   byTime      has a consumer u8 | delivery time u48 | ID
 *
 * The last two are indexes of the pending entries. The time index is only built when the group
 * first uses XNACK or the CLAIM option.
 *
 * Times are log times in ms. An entry that XNACK has released belongs to consumer 0, and its
 * delivery time is replaced by a counter that records the order of releases.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { viewOf } from '../../bytes/byte-ranges.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import type { DropNodes, ItemTree } from './item-tree.js';
import { lengthBytes, readLength, writeLength } from './lengths.js';
import { compare } from './nodes.js';
import {
  HALF_BITS,
  HALF_MAX,
  ID_BYTES_MAX,
  ID_MAX,
  idEnd,
  NUMBER_BYTES_MAX,
  readCount,
  readId,
  readIdText,
  readNumber,
  type StreamId,
  writeId,
  writeNumber,
} from './stream-ids.js';

/** The first byte of each item in a stream's tree. `facts` is the stream's metadata. */
export const Mark = { facts: 0, group: 1, ofGroup: 2, entries: 3 } as const;
/** The byte after the number of a group. */
const Part = { consumer: 0, name: 1, pending: 2, byConsumer: 3, byTime: 4 } as const;
/** The consumer of released entries. */
export const noConsumer = 0;
/**
 * Stands in for consumer 0 in formats that require every pending entry to have a consumer. Other
 * consumers can then claim the released entries from it.
 */
export const releasedConsumer = latin1Bytes('released');

/**
 * Describes the stream state that older Redis servers can't store, keyed by the command that sets
 * it. IDMP is the option of XADD that detects duplicate messages.
 */
export const newerParts = {
  xidmprecord: 'the messages that it remembers for IDMP',
  xcfgset: 'its settings of XCFGSET',
  xnack: 'the state of entries that XNACK has released',
} as const;

/** The sizes of the fixed fields after a group's name, and after a consumer's name. */
const GROUP_BYTES = 40;
const CONSUMER_BYTES = 20;
const TIME_BYTES = 6;
/** The maximum encoded size of a group number or a consumer number. */
const KEY_NUMBER_BYTES_MAX = 5;
const PENDING_BYTES_MAX =
  2 + 2 * KEY_NUMBER_BYTES_MAX + ID_BYTES_MAX + TIME_BYTES + NUMBER_BYTES_MAX;

/**
 * If a consumer owns more than 1/16 of the pending entries, deleting it scans all of them instead
 * of looking up each of its own.
 */
const manyShare = 16;

/** Looking up one consumer with pending entries costs as much as scanning this many others. */
const lookupCost = 64;

/** After this many consecutive entries of other consumers, a scan seeks ahead using the index. */
const foreignRunMax = 32;

/** The number of pending entries to read per batch when building the time index. */
const sortedAtOnce = 1000;

export interface Group {
  readonly name: Uint8Array;
  readonly number: number;
  /** The highest ID that was delivered. */
  lastId: StreamId;
  /** Number of entries that were delivered, as XINFO shows it, or null if it is unknown. */
  read: bigint | null;
  pending: number;
  consumers: number;
  nextConsumer: number;
  /** True if the group has a time index of its pending entries. */
  isTimed: boolean;
}

export interface Consumer {
  readonly name: Uint8Array;
  readonly number: number;
  /** When the consumer last sent a command, and when it last got an entry; 0 means never. */
  seenMs: number;
  activeMs: number;
  pending: number;
}

/** The consumer to which a pending entry is assigned. */
type Owner = Pick<Consumer, 'number' | 'pending'>;

export interface Delivery {
  readonly id: StreamId;
  /** The log time of the last delivery. */
  readonly deliveredMs: number;
  /** How often the entry was delivered. */
  readonly deliveries: bigint;
}

export interface Pending extends Delivery {
  /** The number of the consumer. */
  readonly consumer: number;
}

/** A pending entry as replies show it. */
export interface ShownPending extends Pick<Pending, 'consumer' | 'deliveredMs'> {
  readonly id: string;
  readonly deliveries: number | bigint;
}

/** Makes a PendingFilter select the entries of all consumers. */
export const anyConsumer = 0;

/** Selects pending entries. */
export interface PendingFilter {
  /** The consumer's number, or `anyConsumer`. */
  readonly consumer: number;
  /** Only selects entries that were last delivered at or before this time. */
  readonly untilMs: number;
}

export interface PendingItems {
  /** The offset of the ID in each item. `from` and `count` give the items' range in the tree. */
  readonly idAt: number;
  readonly from: number;
  readonly count: number;
}

export class StreamGroups {
  count = 0;
  /** The number that the next group gets. */
  next = 1;
  private item = new Uint8Array(256);

  /** `onPending` is called whenever an entry is assigned to a consumer or stops being pending. */
  constructor(
    private readonly tree: ItemTree,
    private readonly onPending: (group: Group, id: StreamId) => void,
  ) {}

  open(count: number, next: number): void {
    this.count = count;
    this.next = next;
  }

  // Groups

  find(name: Uint8Array): Group | null {
    const end = this.setName(this.begin(Mark.group, name.length), name);
    return this.seek(end) ? this.readGroup(name, end) : null;
  }

  /** All groups, ordered by name. */
  all(): Group[] {
    this.item[0] = Mark.group;
    return this.collect(1, (bytes, start) => {
      const { name, end } = nameIn(bytes, start + 1);
      return this.readGroup(name, end - start);
    });
  }

  /**
   * Returns up to `limit` groups whose names sort after `name`, or the first groups if it is null.
   * Groups whose encoded name is longer than `nameBytesMax` are skipped.
   */
  after(name: Uint8Array | null, limit: number, nameBytesMax: number): Group[] {
    const { tree } = this;
    let end = this.begin(Mark.group, name?.length);
    if (name !== null) {
      end = this.setName(end, name);
      // This sorts after the name, and before all longer ones.
      this.item[end - 1] = 1;
    }
    const found: Group[] = [];
    tree.seek(this.item, 0, end);
    for (let more = tree.exists(); more && found.length < limit; more = tree.next()) {
      if (!tree.begins(this.item, 0, 1)) break;
      const { bytes, start } = tree.nodes;
      // The 4 bytes are the mark, the name's two-byte terminator and the time index's flag.
      if (tree.nodes.end - start > 4 + nameBytesMax + GROUP_BYTES) continue;
      const read = nameIn(bytes, start + 1);
      found.push(this.readGroup(read.name, read.end - start));
    }
    return found;
  }

  /** Decodes the current item as a group. `valueAt` is the offset just after its name. */
  private readGroup(name: Uint8Array, valueAt: number): Group {
    const { nodes } = this.tree;
    this.tree.read();
    const view = viewOf(nodes.bytes, nodes.start + valueAt, nodes.end);
    const read = view.getBigInt64(20);
    return {
      name,
      number: view.getUint32(0),
      lastId: (view.getBigUint64(4) << HALF_BITS) | view.getBigUint64(12),
      read: read < 0n ? null : read,
      pending: view.getUint32(28),
      consumers: view.getUint32(32),
      nextConsumer: view.getUint32(36),
      isTimed: view.byteLength > GROUP_BYTES,
    };
  }

  /** Adds a group. The caller must have checked that the name is unused. */
  add(name: Uint8Array, lastId: StreamId, read: bigint | null): Group {
    const number = this.next++;
    const counts = { pending: 0, consumers: 0, nextConsumer: 1 };
    const group = { name, number, lastId, read, ...counts, isTimed: false };
    this.count++;
    this.save(group);
    return group;
  }

  /** Stores a changed group. */
  save({ name, number, lastId, read, pending, consumers, nextConsumer, isTimed }: Group): void {
    const end = this.setName(this.begin(Mark.group, name.length), name);
    const view = viewOf(this.item, end, end + GROUP_BYTES);
    view.setUint32(0, number);
    view.setBigUint64(4, lastId >> HALF_BITS);
    view.setBigUint64(12, lastId & HALF_MAX);
    view.setBigInt64(20, read ?? -1n);
    view.setUint32(28, pending);
    view.setUint32(32, consumers);
    view.setUint32(36, nextConsumer);
    this.item[end + GROUP_BYTES] = 1;
    this.put(end, end + GROUP_BYTES + Number(isTimed));
  }

  /** Removes a group and everything that belongs to it, and passes unused subtrees to `drop`. */
  remove({ name, number }: Group, drop: DropNodes): void {
    const end = this.setName(this.begin(Mark.group, name.length), name);
    if (this.seek(end)) this.tree.remove();
    this.removeRange(writeLength(this.item, this.begin(Mark.ofGroup), number), drop);
    this.count--;
  }

  // Consumers

  findConsumer(group: Group, name: Uint8Array): Consumer | null {
    const end = this.setName(this.beginPart(group, Part.consumer, name.length), name);
    return this.seek(end) ? this.readConsumer(name, end) : null;
  }

  /** All consumers of a group, ordered by name. */
  consumers(group: Group): Consumer[] {
    const from = this.beginPart(group, Part.consumer);
    return this.collect(from, (bytes, start) => {
      const { name, end } = nameIn(bytes, start + from);
      return this.readConsumer(name, end - start);
    });
  }

  /** The consumers that have pending entries, ordered by name. */
  busyConsumers(group: Group): Consumer[] {
    return this.lookUpBusy(group) ?? this.scanForBusy(group);
  }

  private scanForBusy(group: Group): Consumer[] {
    const { tree, item } = this;
    const from = this.beginPart(group, Part.consumer);
    const found: Consumer[] = [];
    tree.seek(item, 0, from);
    for (let more = tree.exists(); more && tree.begins(item, 0, from); more = tree.next()) {
      const { bytes, start, end } = tree.nodes;
      if ((bytes[end - 1]! | bytes[end - 2]! | bytes[end - 3]! | bytes[end - 4]!) === 0) continue;
      const read = nameIn(bytes, start + from);
      found.push(this.readConsumer(read.name, read.end - start));
    }
    return found;
  }

  /** Finds the consumers through the byConsumer index. Returns null if a scan would be faster. */
  private lookUpBusy(group: Group): Consumer[] | null {
    const { tree } = this;
    const found: Consumer[] = [];
    for (let number = noConsumer + 1; found.length * lookupCost <= group.consumers; number++) {
      const from = this.beginPart(group, Part.byConsumer);
      tree.seek(this.item, 0, writeLength(this.item, from, number));
      if (!tree.exists() || !tree.begins(this.item, 0, from)) return found.sort(byName);
      number = readLength(tree.nodes.bytes, tree.nodes.start + from);
      found.push(this.findConsumer(group, this.nameOf(group, number))!);
      if (number === agreedLimits.streamNumberMax) return found.sort(byName);
    }
    return null;
  }

  /** Returns when any consumer of the group last sent a command, or 0 if it has none. */
  lastSeenMs(group: Group): number {
    const { nodes } = this.tree;
    const seenMs = (bytes: Uint8Array) => readTime(bytes, nodes.end - CONSUMER_BYTES + 4);
    return Math.max(0, ...this.collect(this.beginPart(group, Part.consumer), seenMs));
  }

  private readConsumer(name: Uint8Array, valueAt: number): Consumer {
    const { nodes } = this.tree;
    this.tree.read();
    const { bytes, start, end } = nodes;
    const view = viewOf(bytes, start + valueAt, end);
    return {
      name,
      number: view.getUint32(0),
      seenMs: readTime(bytes, start + valueAt + 4),
      activeMs: readTime(bytes, start + valueAt + 10),
      pending: view.getUint32(16),
    };
  }

  nameOf(group: Group, consumer: number): Uint8Array {
    if (consumer === noConsumer) return new Uint8Array(0);
    const from = this.beginPart(group, Part.name);
    const end = writeLength(this.item, from, consumer);
    this.seek(end);
    const { nodes } = this.tree;
    return nodes.bytes.slice(nodes.start + end, nodes.end);
  }

  /** Adds a consumer. The caller must have checked that the name is unused. */
  addConsumer(group: Group, name: Uint8Array, seenMs: number, activeMs = 0): Consumer {
    const number = this.numberForConsumer(group);
    group.consumers++;
    const from = this.beginPart(group, Part.name, name.length);
    const end = writeLength(this.item, from, number);
    this.item.set(name, end);
    this.put(end, end + name.length);
    const consumer = { name, number, seenMs, activeMs, pending: 0 };
    this.saveConsumer(group, consumer);
    return consumer;
  }

  /** Returns an unused consumer number. Numbers wrap around, skipping any that are still in use. */
  private numberForConsumer(group: Group): number {
    for (;;) {
      const number = group.nextConsumer;
      group.nextConsumer = number >= agreedLimits.streamNumberMax ? 1 : number + 1;
      if (!this.seek(writeLength(this.item, this.beginPart(group, Part.name), number)))
        return number;
    }
  }

  saveConsumer(group: Group, consumer: Consumer): void {
    const { name, number, seenMs, activeMs, pending } = consumer;
    const end = this.setName(this.beginPart(group, Part.consumer, name.length), name);
    const view = viewOf(this.item, end, end + CONSUMER_BYTES);
    view.setUint32(0, number);
    writeTime(this.item, end + 4, seenMs);
    writeTime(this.item, end + 10, activeMs);
    view.setUint32(16, pending);
    this.put(end, end + CONSUMER_BYTES);
  }

  /** Removes a consumer with its pending entries. */
  removeConsumer(group: Group, consumer: Consumer, drop: DropNodes): void {
    const { name, number, pending } = consumer;
    const { tree } = this;
    for (const id of group.isTimed ? this.idsOf(group, number) : []) {
      this.removeTime(group, this.findPending(group, id)!);
    }
    if (pending * manyShare > group.pending) {
      const { idAt, from, count } = this.pendingItems(group, 0n, ID_MAX);
      const isOwn = () =>
        readPending(tree.nodes.bytes, tree.nodes.start + idAt).consumer === number;
      tree.removeWhere(count, isOwn, from);
    } else {
      for (const id of this.idsOf(group, number)) {
        if (this.seek(writeId(this.item, this.beginPart(group, Part.pending), id))) tree.remove();
      }
    }
    group.pending -= pending;
    const byConsumer = this.beginPart(group, Part.byConsumer);
    this.removeRange(writeLength(this.item, byConsumer, number), drop);
    if (this.seek(writeLength(this.item, this.beginPart(group, Part.name), number))) {
      tree.remove();
    }
    const end = this.setName(this.beginPart(group, Part.consumer, name.length), name);
    if (this.seek(end)) tree.remove();
    group.consumers--;
  }

  // Pending entries

  findPending(group: Group, id: StreamId): Pending | null {
    const from = this.beginPart(group, Part.pending);
    if (!this.seek(writeId(this.item, from, id))) return null;
    const { nodes } = this.tree;
    return readPending(nodes.bytes, nodes.start + from);
  }

  /** Returns up to `limit` pending entries with IDs of at least `first`. */
  pendingFrom(group: Group, first: StreamId, limit: number): Pending[] {
    const from = this.beginPart(group, Part.pending);
    const read = (bytes: Uint8Array, start: number) => readPending(bytes, start + from);
    return this.collect(from, read, writeId(this.item, from, first), limit);
  }

  /** Returns the range of tree items for the pending entries from `first` to `last` inclusive. */
  pendingItems(group: Group, first: StreamId, last: StreamId): PendingItems {
    const { tree } = this;
    const idAt = this.beginPart(group, Part.pending);
    tree.seek(this.item, 0, writeId(this.item, idAt, first));
    const from = tree.rank();
    const isPending = this.seek(writeId(this.item, idAt, last));
    return { idAt, from, count: Math.max(0, tree.rank() + (isPending ? 1 : 0) - from) };
  }

  /**
   * Returns up to `limit` entries in the range that match the filter. Gives up and returns null if
   * it has checked `checkedMax` of the consumer's entries without finding that many. Entries that
   * don't match are never decoded into objects.
   */
  selectPending(
    group: Group,
    { idAt, from, count }: PendingItems,
    { consumer, untilMs }: PendingFilter,
    limit: number,
    checkedMax: number,
  ): ShownPending[] | null {
    const { tree } = this;
    const { nodes } = tree;
    const found: ShownPending[] = [];
    let checked = 0;
    let foreign = 0;
    if (count > 0) tree.seekAt(from);
    for (let at = from; at < from + count && found.length < limit; ) {
      tree.read();
      const { bytes, start } = nodes;
      const consumerAt = idEnd(bytes, start + idAt);
      if (consumer === 0 || readLength(bytes, consumerAt) === consumer) {
        foreign = 0;
        if (isDeliveredBy(bytes, consumerAt, untilMs)) found.push(showPending(bytes, start + idAt));
        if (++checked === checkedMax && found.length < limit) return null;
      } else if (++foreign > foreignRunMax) {
        const [nextOwnId] = this.idsOf(group, consumer, readId(bytes, start + idAt), 1);
        if (nextOwnId === undefined) break;
        this.seek(writeId(this.item, this.beginPart(group, Part.pending), nextOwnId));
        at = tree.rank();
        continue;
      }
      at++;
      tree.next();
    }
    return found;
  }

  /** Returns up to `limit` of a consumer's pending IDs, starting at `first`. */
  idsOf(group: Group, consumer: number, first = 0n, limit = Number.POSITIVE_INFINITY): StreamId[] {
    const from = writeLength(this.item, this.beginPart(group, Part.byConsumer), consumer);
    const read = (bytes: Uint8Array, start: number) => readId(bytes, start + from);
    return this.collect(from, read, writeId(this.item, from, first), limit);
  }

  /** The highest ID of a pending entry. There must be one. */
  lastPending(group: Group): StreamId {
    const from = this.beginPart(group, Part.pending);
    // Incrementing the Part gives a key that sorts after all of the group's pending entries.
    this.item[from - 1]!++;
    this.tree.seek(this.item, 0, from);
    // We are just past the last pending entry. Move onto the next item, if any, and then step back.
    this.tree.exists();
    this.tree.previous();
    this.tree.read();
    return readId(this.tree.nodes.bytes, this.tree.nodes.start + from);
  }

  /**
   * Assigns an entry to a consumer. `held` is the entry's previous state, or null if it wasn't
   * pending. The caller must save the group and the consumer.
   */
  assign(group: Group, delivery: Delivery, held: Pending | null, consumer: Owner): void {
    const { id, deliveredMs, deliveries } = delivery;
    this.onPending(group, id);
    if (group.isTimed) {
      if (held !== null) this.removeTime(group, held);
      this.addTime(group, { ...delivery, consumer: consumer.number });
    }
    const end = writeId(this.item, this.beginPart(group, Part.pending), id);
    const timeAt = writeLength(this.item, end, consumer.number);
    writeTime(this.item, timeAt, deliveredMs);
    this.put(end, writeNumber(this.item, timeAt + TIME_BYTES, deliveries));
    if (held?.consumer === consumer.number) return;
    if (held === null) group.pending++;
    else this.release(group, held);
    consumer.pending++;
    const from = writeLength(this.item, this.beginPart(group, Part.byConsumer), consumer.number);
    const keyEnd = writeId(this.item, from, id);
    this.put(keyEnd, keyEnd);
  }

  /**
   * Releases an entry (XNACK), queuing it after those already released. The caller must save the
   * group.
   */
  giveBack(group: Group, id: StreamId, deliveries: bigint, held: Pending | null): void {
    const { tree } = this;
    this.sortByTime(group);
    const from = this.beginPart(group, Part.byTime);
    // In the time index, released entries (0) sort before those with a consumer (1). So the item
    // just before the latter has the counter of the latest release, if there is one.
    this.item[from] = 1;
    tree.seek(this.item, 0, from + 1);
    tree.seekAt(tree.rank() - 1);
    this.item[from] = 0;
    const hasOthers = tree.begins(this.item, 0, from + 1);
    const last = hasOthers ? readTime(tree.nodes.bytes, tree.nodes.start + from + 1) : 0;
    const nobody = { number: noConsumer, pending: 0 };
    this.assign(group, { id, deliveredMs: last + 1, deliveries }, held, nobody);
  }

  releasedCount(group: Group): number {
    const { tree } = this;
    const at = this.beginPart(group, Part.byConsumer);
    tree.seek(this.item, 0, at);
    const from = tree.rank();
    tree.seek(this.item, 0, writeLength(this.item, at, noConsumer + 1));
    return tree.rank() - from;
  }

  /** Builds the group's time index, unless it already has one. The caller must save the group. */
  sortByTime(group: Group): void {
    if (group.isTimed) return;
    group.isTimed = true;
    for (let first = 0n; first <= ID_MAX; ) {
      const some = this.pendingFrom(group, first, sortedAtOnce);
      for (const pending of some) this.addTime(group, pending);
      first = (some.at(-1)?.id ?? ID_MAX) + 1n;
    }
  }

  /**
   * Returns up to `limit` IDs: first the released entries, and then those that were last delivered
   * at or before `untilMs`, oldest first. The group must have a time index.
   */
  idleIds(group: Group, untilMs: number, limit: number): StreamId[] {
    const { tree, item } = this;
    const from = this.beginPart(group, Part.byTime);
    const ids: StreamId[] = [];
    tree.seek(item, 0, from);
    for (let more = tree.exists(); more && ids.length < limit; more = tree.next()) {
      if (!tree.begins(item, 0, from)) break;
      const { bytes, start } = tree.nodes;
      if (bytes[start + from] !== 0 && readTime(bytes, start + from + 1) > untilMs) break;
      ids.push(readId(bytes, start + from + 1 + TIME_BYTES));
    }
    return ids;
  }

  private addTime(group: Group, pending: Pending): void {
    const end = this.setTime(group, pending);
    this.put(end, end);
  }

  /**
   * Removes an entry from the time index, if it is there. A search for idle entries takes those
   * that were deleted from the stream out of the index, although they remain pending.
   */
  removeTime(group: Group, pending: Pending): void {
    if (this.seek(this.setTime(group, pending))) this.tree.remove();
  }

  private setTime(group: Group, { id, consumer, deliveredMs }: Pending): number {
    const from = this.beginPart(group, Part.byTime);
    this.item[from] = Number(consumer !== noConsumer);
    writeTime(this.item, from + 1, deliveredMs);
    return writeId(this.item, from + 1 + TIME_BYTES, id);
  }

  /**
   * Removes a pending entry. If the caller has already loaded a consumer that may own the entry, it
   * passes it as `loaded`, and that object is updated instead of the tree. The caller must save the
   * group and `loaded`.
   */
  removePending(group: Group, held: Pending, loaded?: Consumer): void {
    this.onPending(group, held.id);
    if (group.isTimed) this.removeTime(group, held);
    const end = writeId(this.item, this.beginPart(group, Part.pending), held.id);
    if (this.seek(end)) this.tree.remove();
    group.pending--;
    this.release(group, held, loaded);
  }

  /** Removes the pending entries with IDs in [first, end). The caller must save the group. */
  removePendingBetween(group: Group, first: StreamId, end: StreamId, drop: DropNodes): void {
    const { tree } = this;
    const { from, count } = this.pendingItems(group, first, end - 1n);
    if (count <= group.consumers || group.isTimed) {
      for (const pending of this.pendingFrom(group, first, count)) {
        this.removePending(group, pending);
      }
      return;
    }
    tree.removeRange(from, count, drop);
    group.pending -= count;
    for (const consumer of this.consumers(group)) {
      if (consumer.pending === 0) continue;
      const consumerEnd = writeLength(
        this.item,
        this.beginPart(group, Part.byConsumer),
        consumer.number,
      );
      tree.seek(this.item, 0, writeId(this.item, consumerEnd, first));
      const ownFrom = tree.rank();
      tree.seek(this.item, 0, writeId(this.item, consumerEnd, end));
      const removed = tree.rank() - ownFrom;
      tree.removeRange(ownFrom, removed, drop);
      consumer.pending -= removed;
      this.saveConsumer(group, consumer);
    }
  }

  /** Removes an entry from the byConsumer index, and decrements its consumer's pending count. */
  private release(group: Group, { id, consumer: number }: Pending, loaded?: Consumer): void {
    const from = writeLength(this.item, this.beginPart(group, Part.byConsumer), number);
    if (this.seek(writeId(this.item, from, id))) this.tree.remove();
    if (number === noConsumer) return;
    const isKnown = loaded?.number === number;
    const consumer = isKnown ? loaded : this.findConsumer(group, this.nameOf(group, number))!;
    consumer.pending--;
    if (!isKnown) this.saveConsumer(group, consumer);
  }

  // Items

  /**
   * Starts a key in `item`, and reserves space for a name of `nameBytes`. Returns the key's end.
   */
  private begin(mark: number, nameBytes = 0): number {
    const neededBytes = PENDING_BYTES_MAX + 2 * nameBytes + 2 + GROUP_BYTES;
    if (neededBytes > this.item.length) this.item = new Uint8Array(2 * neededBytes);
    this.item[0] = mark;
    return 1;
  }

  private beginPart({ number }: Group, part: number, nameBytes = 0): number {
    const at = writeLength(this.item, this.begin(Mark.ofGroup, nameBytes), number);
    this.item[at] = part;
    return at + 1;
  }

  /**
   * Writes a name in an order-preserving, prefix-free encoding: each zero byte is escaped as
   * `00 ff`, and the name ends with `00 00`. Returns the end offset.
   */
  private setName(from: number, name: Uint8Array): number {
    const { item } = this;
    let at = from;
    for (const byte of name) {
      item[at++] = byte;
      if (byte === 0) item[at++] = 0xff;
    }
    item[at++] = 0;
    item[at++] = 0;
    return at;
  }

  /** Moves to the item that begins with the key in the buffer. Returns false if there is none. */
  private seek(end: number): boolean {
    const { tree, item } = this;
    tree.seek(item, 0, end);
    return tree.exists() && tree.begins(item, 0, end);
  }

  /** Stores the item in the buffer, whose key ends at `keyEnd`. */
  private put(keyEnd: number, end: number): void {
    const { tree, item } = this;
    tree.seek(item, 0, keyEnd);
    if (tree.holds(item, 0, keyEnd)) tree.replace(item, 0, end);
    else tree.insert(item, 0, end);
  }

  /**
   * Decodes up to `limit` items that start with `item[0..prefixEnd)`, beginning at the first one
   * that is at or after `item[0..keyEnd)`.
   */
  private collect<Found>(
    prefixEnd: number,
    read: (bytes: Uint8Array, start: number) => Found,
    keyEnd = prefixEnd,
    limit = Number.POSITIVE_INFINITY,
  ): Found[] {
    const { tree, item } = this;
    const found: Found[] = [];
    tree.seek(item, 0, keyEnd);
    for (let more = tree.exists(); more && found.length < limit; more = tree.next()) {
      if (!tree.begins(item, 0, prefixEnd)) break;
      found.push(read(tree.nodes.bytes, tree.nodes.start));
    }
    return found;
  }

  /** Removes all items that begin with the key in the buffer. */
  private removeRange(keyEnd: number, drop: DropNodes): void {
    const { tree, item } = this;
    tree.seek(item, 0, keyEnd);
    const from = tree.rank();
    // No key has 0xff here, so this sorts after every item with the prefix.
    item[keyEnd] = 0xff;
    tree.seek(item, 0, keyEnd + 1);
    tree.removeRange(from, tree.rank() - from, drop);
  }
}

function byName({ name: one }: Consumer, { name: other }: Consumer): number {
  return compare(one, 0, one.length, other, 0, other.length);
}

/** Returns a copy of the name that begins at this position, and where it ends. */
function nameIn(bytes: Uint8Array, from: number): { name: Uint8Array; end: number } {
  const name: number[] = [];
  let at = from;
  for (; bytes[at] !== 0 || bytes[at + 1] !== 0; at++) {
    name.push(bytes[at]!);
    if (bytes[at] === 0) at++;
  }
  return { name: Uint8Array.from(name), end: at + 2 };
}

/** Decodes a pending entry whose ID is at `idAt`. */
function readPending(bytes: Uint8Array, idAt: number): Pending {
  const consumerAt = idEnd(bytes, idAt);
  const timeAt = consumerAt + lengthBytes(bytes[consumerAt]!);
  return {
    id: readId(bytes, idAt),
    consumer: readLength(bytes, consumerAt),
    deliveredMs: readTime(bytes, timeAt),
    deliveries: readNumber(bytes, timeAt + TIME_BYTES),
  };
}

/** Decodes a pending entry for a reply, avoiding BigInts where possible. */
export function showPending(bytes: Uint8Array, idAt: number): ShownPending {
  const consumerAt = idEnd(bytes, idAt);
  const timeAt = consumerAt + lengthBytes(bytes[consumerAt]!);
  return {
    id: readIdText(bytes, idAt),
    consumer: readLength(bytes, consumerAt),
    deliveredMs: readTime(bytes, timeAt),
    deliveries: readCount(bytes, timeAt + TIME_BYTES),
  };
}

/** Returns true if the filter selects the pending entry with its ID at this position. */
export function isSelected(bytes: Uint8Array, idAt: number, filter: PendingFilter): boolean {
  const consumerAt = idEnd(bytes, idAt);
  if (filter.consumer !== anyConsumer && readLength(bytes, consumerAt) !== filter.consumer)
    return false;
  return isDeliveredBy(bytes, consumerAt, filter.untilMs);
}

function isDeliveredBy(bytes: Uint8Array, consumerAt: number, untilMs: number): boolean {
  const first = bytes[consumerAt]!;
  return first === noConsumer || readTime(bytes, consumerAt + lengthBytes(first)) <= untilMs;
}

/** Adds `ms` to the log times in a stream's item, if it contains any. */
export function shiftGroupTimes(item: Uint8Array, ms: number): void {
  // Items with the group number 0 belong to no group. stream-producers.ts uses them for IDMP.
  if (item[0] !== Mark.ofGroup || item[1] === 0) return;
  const shift = (at: number) => {
    const timeMs = readTime(item, at);
    if (timeMs !== 0) writeTime(item, at, Math.max(1, timeMs + ms));
  };
  const partAt = 1 + lengthBytes(item[1]!);
  const part = item[partAt];
  if (part === Part.consumer) {
    shift(item.length - CONSUMER_BYTES + 4);
    shift(item.length - CONSUMER_BYTES + 10);
  } else if (part === Part.pending) {
    const consumerAt = idEnd(item, partAt + 1);
    if (item[consumerAt] !== noConsumer) shift(consumerAt + lengthBytes(item[consumerAt]!));
  } else if (part === Part.byTime && item[partAt + 1] !== 0) shift(partAt + 2);
}

function readTime(bytes: Uint8Array, from: number): number {
  const high = (bytes[from]! << 16) | (bytes[from + 1]! << 8) | bytes[from + 2]!;
  return high * 2 ** 24 + ((bytes[from + 3]! << 16) | (bytes[from + 4]! << 8) | bytes[from + 5]!);
}

function writeTime(bytes: Uint8Array, from: number, timeMs: number): void {
  let left = timeMs;
  for (let at = from + TIME_BYTES - 1; at >= from; at--) {
    bytes[at] = left % 256;
    left = Math.floor(left / 256);
  }
}
