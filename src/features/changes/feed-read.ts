/**
 * Builds the reply to one XREAD of a feed: all changes after a position, followed by existing keys
 * with their current values. New changes are added before each further batch of keys. So a reader
 * learns of every change to a key that it has received, and everything is in log order.
 * ChangeFeed.run() spreads the work over several event loop iterations.
 */

import type { Group } from '../../group/group.js';
import { limits } from '../../limits.js';
import type { ReadableKeys } from '../../server/acl/readable-keys.js';
import type { Invalidation } from '../../server/pushes/tracking.js';
import { remainingTtlMs } from '../../server/remaining-ttl.js';
import { equalBytes } from '../../statemachine/api/bytes.js';
import { ABSENT, type StreamedView } from '../../statemachine/api/keys.js';
import { isTree } from '../../statemachine/api/values.js';
import type { Position } from './change.js';
import type { Ending, Reader } from './change-reader.js';
import type { Cursor } from './change-ring.js';
import { FeedEntries } from './feed-entries.js';
import {
  behindAll,
  type FeedPosition,
  feedId,
  fromBegin,
  isLoading,
  markBehind,
} from './feed-id.js';
import { changeLimits } from './limits.js';
import { PackedChanges } from './packed-changes.js';

export interface FeedWanted {
  /** Only keys with this prefix are wanted. */
  readonly prefix: Uint8Array;
  readonly database: number;
  /** Whether values and TTLs are included. */
  readonly hasValues: boolean;
  /** Maximum number of entries, not counting a mark. */
  readonly countMax: number;
  /** Whether fills and evictions wait for another change, or for the time limit of the read. */
  readonly delaysFills: boolean;
  /** Whether consecutive fills and evictions are packed into one entry. */
  readonly packsFills: boolean;
}

export interface FeedReadParts {
  readonly group: Pick<Group, 'appliedIndex' | 'keyspace' | 'clockMs'>;
  readonly wallMs: () => number;
  readonly readable: ReadableKeys;
  /** The position after which the read starts. */
  readonly from: FeedPosition;
  /** The log's number (group/log-number.ts), which every feed ID includes. */
  readonly log: number;
  /** The shard that marks identify. Its ID is null if the cluster isn't a shard. */
  readonly shard: { readonly id: string | null };
  /** Called when the read has ended, with or without an answer. */
  readonly onEnd: () => void;
}

/**
 * The cost of sending an entry, in units of work. Checking a key or a change costs one unit, and
 * large entries cost extra.
 */
const workOfEntry = 10;
const workOfPackedChange = 2;
const bytesPerWork = 1024;
/** The number of newest changes that are kept for the near cache statistics. */
const newestMax = 5;
/** Keys of this length or more are left out of those statistics. */
const longKey = limits.invalidatedKeyBytesMax;

export class FeedRead implements Reader {
  readonly entries = new FeedEntries();
  /** Resolves to null when there is an answer, otherwise to the reason why there is none. */
  readonly ended: Promise<Ending | null>;
  private resolve!: (why: Ending | null) => void;
  private isEnded = false;
  /** The next change to check; null while the read only waits for new ones (feed-followers.ts). */
  private cursor: Cursor | null = null;
  /** True if the read must be answered without waiting for changes, even if only with a mark. */
  private isDue = false;
  /** The position of the newest entry. */
  private last: FeedPosition;
  /** The next record in the scan of existing keys, or null once they have all been sent. */
  private record: number | null;
  /**
   * The units of work spent since the read last caught up. At `feedChecksMax`, it replies with what
   * it has so far.
   */
  private checked = 0;
  /** Number of keys and changes that were skipped since the last entry. */
  private skipped = 0;
  /**
   * The log index from which the read continues. If the user's permissions have changed since then,
   * the client may have keys that it can no longer read or lack some that it can, so it must start
   * over.
   */
  private readonly begunIndex: number;
  /** True if the answer ends with a mark, which means that it is complete. */
  hasAll = false;
  /** Number of changes in the answer, and the cursors of the newest ones. */
  changes = 0;
  private readonly newest: Cursor[] = [];
  /** The position of the first change that may wait. Null if the answer has none. */
  firstDelayed: Position | null = null;
  /** True if the answer has a change that must not wait. */
  hasNews = false;
  /** Fills and evictions that have been packed but not yet added as an entry, or null. */
  private packed: PackedChanges | null = null;

  constructor(
    readonly wanted: FeedWanted,
    private readonly parts: FeedReadParts,
  ) {
    const { from, group } = parts;
    this.last = from;
    this.record = isLoading(from) ? from.scanCursor - 1 : null;
    this.isDue = this.record !== null;
    this.begunIndex = from === fromBegin ? group.appliedIndex : from.index;
    this.ended = new Promise((resolve) => {
      this.resolve = resolve;
    });
  }

  /** Makes the read check the changes from a position on. */
  startAt(cursor: Cursor): void {
    this.cursor = cursor;
  }

  /** Ends the read soon, with the entries that there are. Call ChangeFeed.resume() too. */
  endSoon(): void {
    this.isDue = true;
  }

  get isLost(): boolean {
    return this.cursor?.isLost === true;
  }

  get continues(): boolean {
    return this.isDue || this.cursor?.isAtChange === true;
  }

  get isUrgent(): boolean {
    return this.isDue;
  }

  get refusal(): Ending | null {
    return this.parts.readable.user.changedIndex > this.begunIndex ? 'too-old' : null;
  }

  end(why: Ending): void {
    // Entries that were collected are still sent. The next read receives the reason why the stream
    // ended. After an exception the last entry may be half written.
    const isValid = why !== 'failed' && this.refusal === null;
    if (isValid && this.byteLength > 0) return this.close(null);
    this.entries.drop();
    this.close(why);
  }

  /** True if the read has everything, and only waits for new changes. */
  get isWaiting(): boolean {
    return !this.isEnded && !this.isDue && this.record === null && !this.cursor?.isAtChange;
  }

  step(workMax: number): number {
    const cursor = this.cursor!;
    let work = this.readChanges(workMax);
    if (this.isEnded) return work;
    if (!cursor.isAtChange && !this.isFull) work += this.readExistingKeys(workMax - work);
    this.checked += work;
    if (!cursor.isAtChange && this.record === null) {
      this.checked = 0;
      if (this.isDue || this.hasNews || this.isFull) this.endComplete();
    } else if (this.isFull) this.endPartial();
    return work;
  }

  /**
   * Receives a new change while the read waits, and returns the units of work that it took. Ends
   * the read if it is full.
   */
  take(change: Cursor): number {
    const work = this.consider(change);
    if (!this.isEnded && this.isFull) this.close(null);
    return work;
  }

  /** Answers the read, which has everything. */
  finish(): void {
    this.endComplete();
  }

  /** The size of the answer so far. */
  get byteLength(): number {
    return this.entries.byteLength + (this.packed?.length ?? 0);
  }

  private get isFull(): boolean {
    const { feedEntriesMax, feedBytesMax, feedChecksMax } = changeLimits;
    const { byteLength } = this;
    const count = this.entries.count + (this.packed === null ? 0 : 1);
    const countMax = Math.min(this.wanted.countMax, feedEntriesMax);
    return count >= countMax || byteLength >= feedBytesMax || this.checked >= feedChecksMax;
  }

  // Changes

  private readChanges(workMax: number): number {
    const cursor = this.cursor!;
    let work = 0;
    while (work < workMax && !this.isFull && cursor.isAtChange) {
      work += this.consider(cursor);
      if (this.isEnded) return work;
      cursor.step();
    }
    return work;
  }

  private consider(change: Cursor): number {
    if (!this.wants(change)) return this.skip();
    if (this.wanted.packsFills && change.mayWait && this.record === null) return this.pack(change);
    if (!change.isWhole || change.event !== 'swapdb') return this.giveChange(change);
    // SWAPDB replaces all keys without reporting them, so the client must start over.
    this.end('too-old');
    return 1;
  }

  private skip(): number {
    this.skipped++;
    return 1;
  }

  private wants(cursor: Cursor): boolean {
    if (!cursor.isIn(this.wanted.database)) return false;
    const { bytes, keyStart, keyBytes } = cursor;
    if (cursor.isWhole) return true;
    return this.wantsKey(bytes, keyStart, keyBytes) && !this.isSentLater(cursor);
  }

  /**
   * Returns true if the change can be omitted, because the scan will send the key later with its
   * current value. Otherwise, frequent writes could fill every reply, and the scan would never
   * finish.
   *
   * Keys with a TTL aren't omitted, because they may expire before the scan reaches them, and it
   * would then never send them. Only SET is omitted, because it leaves an existing key in its
   * record. So a key that the scan has already sent can't look as if it were still to come.
   */
  private isSentLater({ event, isGone, bytes, keyStart, keyBytes }: Cursor): boolean {
    if (this.record === null || isGone || event !== 'set') return false;
    const keyspace = this.parts.group.keyspace();
    const record = keyspace.find(bytes, keyStart, keyStart + keyBytes, this.wanted.database);
    return record !== ABSENT && record >= this.record && keyspace.dueMs(record) === 0;
  }

  private wantsKey(bytes: Uint8Array, start: number, length: number): boolean {
    const { prefix } = this.wanted;
    if (length < prefix.length || !equalBytes(bytes, start, prefix, 0, prefix.length)) return false;
    return this.parts.readable.has(bytes, start, start + length);
  }

  private giveChange(cursor: Cursor): number {
    const { entries, wanted } = this;
    const { isWhole, isGone, bytes, keyStart, keyBytes, heldBytes } = cursor;
    const hasValue = wanted.hasValues && !isWhole && !isGone;
    const keyspace = this.parts.group.keyspace();
    const isRead = hasValue && heldBytes === null && !isTree(cursor.type);
    const record = isRead ? recordOf(keyspace, cursor, wanted.database) : ABSENT;
    // The value wasn't stored in the ring and has since changed, so a later change will report the
    // key.
    if (isRead && record === ABSENT) return this.skip();
    const ttlMs = hasValue ? cursor.ttlMs : null;
    const fields = 2 + (isWhole ? 0 : 1) + (hasValue ? 1 : 0) + (ttlMs === null ? 0 : 1);
    const { index, ordinal } = this.note(cursor);
    const before = entries.byteLength;
    this.begin({ index, ordinal, scanCursor: this.scanCursor }, fields);
    entries.field('event', cursor.event);
    const valueStart = keyStart + keyBytes;
    if (!isWhole) entries.bytes('key', bytes, keyStart, valueStart);
    if (record !== ABSENT) entries.value(keyspace, record);
    else if (hasValue && heldBytes === null) entries.type(cursor.type);
    else if (hasValue) entries.bytes('value', bytes, valueStart, valueStart + heldBytes!);
    if (ttlMs !== null) entries.field('ttl', String(ttlMs));
    entries.field('time', String(cursor.timeMs));
    return workOf(entries.byteLength - before);
  }

  private pack(cursor: Cursor): number {
    const position = this.note(cursor);
    this.packed ??= new PackedChanges(position);
    this.packed.add(cursor, position);
    this.skipped = 0;
    return workOfPackedChange + Math.floor(cursor.keyBytes / bytesPerWork);
  }

  private givePacked(): void {
    const { packed, entries } = this;
    if (packed === null) return;
    this.packed = null;
    this.begin({ index: packed.last.index, ordinal: packed.last.ordinal, scanCursor: 0 }, 3);
    entries.field('event', 'packed');
    entries.field('index', String(packed.first.index));
    entries.bytes('changes', packed.bytes, 0, packed.length);
  }

  /** Counts a change of the answer, and returns its position. */
  private note(cursor: Cursor): Position {
    const { position } = cursor;
    if (this.wanted.delaysFills && cursor.mayWait) this.firstDelayed ??= position;
    else this.hasNews = true;
    this.newest[this.changes++ % newestMax] = cursor.clone();
    return position;
  }

  private get scanCursor(): number {
    return this.record === null ? 0 : this.record + 1;
  }

  private begin(position: FeedPosition, fields: number): void {
    this.givePacked();
    this.entries.begin(feedId(position, this.parts.log), fields);
    this.last = position;
    this.skipped = 0;
  }

  // Existing keys

  private readExistingKeys(workMax: number): number {
    const keyspace = this.parts.group.keyspace();
    let work = 0;
    while (work < workMax && !this.isFull && this.record !== null) {
      const record = this.record++;
      if (record >= keyspace.recordLimit) this.record = null;
      else if (!keyspace.isLiveIn(record, this.wanted.database)) work += this.skip();
      else if (!this.wantsRecord(keyspace, record)) work += this.skip();
      else work += this.giveKey(keyspace, record);
    }
    return work;
  }

  private wantsRecord(keyspace: StreamedView, record: number): boolean {
    return this.wantsKey(
      keyspace.keyBuffer(record),
      keyspace.keyStart(record),
      keyspace.keyLength(record),
    );
  }

  private giveKey(keyspace: StreamedView, record: number): number {
    const { entries, wanted } = this;
    const ttlMs = wanted.hasValues ? remainingTtlMs(this.parts.group, record) : null;
    const start = keyspace.keyStart(record);
    const before = entries.byteLength;
    this.begin(this.checkedPosition, 1 + (wanted.hasValues ? 1 : 0) + (ttlMs === null ? 0 : 1));
    entries.bytes('key', keyspace.keyBuffer(record), start, start + keyspace.keyLength(record));
    if (wanted.hasValues) entries.value(keyspace, record);
    if (ttlMs !== null) entries.field('ttl', String(ttlMs));
    return workOf(entries.byteLength - before);
  }

  /** The position up to which everything was checked. */
  private get checkedPosition(): FeedPosition {
    const { group } = this.parts;
    const { scanCursor } = this;
    const cursor = this.cursor!;
    if (!cursor.isAtChange) return { index: group.appliedIndex, ordinal: behindAll, scanCursor };
    const { index, ordinal } = cursor.position;
    return { index, ordinal: ordinal - 1, scanCursor };
  }

  // End of the read

  /** Ends a complete answer with a mark. */
  private endComplete(): void {
    this.hasAll = true;
    this.givePacked();
    this.giveEvent('mark', markBehind(this.last, this.parts.group.appliedIndex));
    this.close(null);
  }

  /**
   * Ends an answer after which more entries follow. An entry with the event `place` gives the
   * client an ID past the keys and changes that were just skipped, so that its next read doesn't
   * check them again.
   */
  private endPartial(): void {
    if (this.skipped > 0) this.giveEvent('place', this.checkedPosition);
    this.close(null);
  }

  private giveEvent(event: string, position: FeedPosition): void {
    const shard = event === 'mark' ? this.parts.shard.id : null;
    this.begin(position, shard === null ? 2 : 3);
    this.entries.field('event', event);
    this.entries.field('time', String(this.parts.wallMs()));
    if (shard !== null) this.entries.field('shard', shard);
  }

  /** Returns the newest changes of the answer that are still held, oldest first. */
  newestInvalidations(): readonly Invalidation[] {
    const from = this.changes % newestMax;
    const inOrder = [...this.newest.slice(from), ...this.newest.slice(0, from)];
    return inOrder
      .filter(({ isLost, keyBytes }) => !isLost && keyBytes < longKey)
      .map(invalidationOf);
  }

  private close(why: Ending | null): void {
    if (why === null) this.givePacked();
    this.isEnded = true;
    this.parts.onEnd();
    this.resolve(why);
  }
}

/** Returns the key's record if the key hasn't changed since this change, and otherwise ABSENT. */
function recordOf(keyspace: StreamedView, cursor: Cursor, database: number): number {
  const { bytes, keyStart, keyBytes, version } = cursor;
  const record = keyspace.find(bytes, keyStart, keyStart + keyBytes, database);
  return record !== ABSENT && keyspace.version(record) === version ? record : ABSENT;
}

function invalidationOf(cursor: Cursor): Invalidation {
  const { event, isWhole, isGone, bytes, keyStart, keyBytes, timeMs: atMs } = cursor;
  if (isWhole) return { key: null, why: 'flushed', atMs };
  const key = Buffer.from(bytes.subarray(keyStart, keyStart + keyBytes)).toString('latin1');
  const why = event === 'expired' || event === 'evicted' ? event : 'deleted';
  return { key, why: isGone ? why : 'changed', atMs };
}

function workOf(bytes: number): number {
  return workOfEntry + Math.floor(bytes / bytesPerWork);
}
