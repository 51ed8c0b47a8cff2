/**
 * Delivers changes to XREADs that have caught up and are waiting, which usually belong to near
 * caches. There may be thousands of them, and most changes affect none. So each change is looked up
 * once in an index of all their prefixes, and only the matching reads cost any time.
 *
 * A near cache sends one XREAD after another. We remember the position of each prefix's newest
 * change, so a read that resumes after that position needn't search the changes in between.
 *
 * A read with DELAYFILLS collects fills and evictions without replying, so its client may still
 * cache a key that the cluster has evicted. A DEL of that key finds nothing and causes no change,
 * yet the client must drop its value. So a DEL of an absent key under the read's prefix *releases*
 * the delayed changes: they are sent now, including the eviction.
 */

import { PrefixIndex } from '../../group/prefix-index.js';
import { isAfter, type Position } from './change.js';
import type { Ending, Reader } from './change-reader.js';
import type { ChangeRing, Cursor } from './change-ring.js';
import type { FeedRead, FeedWanted } from './feed-read.js';
import { changeLimits } from './limits.js';

/** What the reads of one prefix share. */
interface Watched {
  readonly reads: Set<FeedRead>;
  /** No change between this position and `reached` has matched the prefix. */
  changed: Position;
  /** Changes up to this position are no longer delayed. */
  released: Position;
  /** Whether a read has begun since the last call of forgetUnused(). */
  isUsed: boolean;
}

interface Follower {
  readonly watched: Watched;
  /** The position up to which the read has all changes. */
  readonly after: Position;
}

export class FeedFollowers {
  /** The prefixes of each database. */
  private readonly databases: PrefixIndex<Watched>[] = [];
  private watchedCount = 0;
  /** The next change. It is lost if it was discarded before the reads could get it. */
  private next: Cursor;
  /** The position of the newest change that was compared with the prefixes. */
  private reached: Position;
  /** The reads that match the change at `reached` and haven't received it yet. */
  private recipients: FeedRead[] = [];
  private readonly reads = new Map<FeedRead, Follower>();
  /** Reads that will be answered as soon as all recorded changes have been distributed. */
  private readonly ready = new Set<FeedRead>();
  /** Prefixes that were released since their reads were last checked. */
  private readonly releasing = new Set<Watched>();

  /** `fail` ends a read after an exception in its work. */
  constructor(
    private readonly ring: ChangeRing,
    private readonly fail: (read: FeedRead, error: unknown) => void,
  ) {
    this.next = ring.end();
    this.reached = ring.last;
  }

  get size(): number {
    return this.reads.size;
  }

  /**
   * Whether run() must be called after changes. It remains true for some seconds after a read,
   * because the next one usually follows.
   */
  get isUsed(): boolean {
    return this.watchedCount > 0;
  }

  get all(): Iterable<FeedRead> {
    return this.reads.keys();
  }

  /**
   * Adds a read that has all changes up to `after`. Returns false if it must search the changes
   * after that by itself first.
   */
  add(read: FeedRead, after: Position): boolean {
    // No prefix is being watched, so the changes that we haven't compared yet can be skipped.
    if (!this.isUsed) this.skip();
    if (this.next.isLost) return false;
    const watched = this.watch(read.wanted);
    if (watched === null || isAfter(watched.changed, after)) return false;
    watched.reads.add(read);
    this.reads.set(read, { watched, after });
    this.check(read, watched);
    return true;
  }

  /** Releases the delayed changes of every prefix that matches this key. */
  releaseFor(bytes: Uint8Array, start: number, end: number, database: number): void {
    const index = this.databases[database];
    if (index === undefined || index.size === 0) return;
    const length = Math.min(end - start, index.longest);
    const text = Buffer.from(bytes.buffer, bytes.byteOffset + start, length).toString('latin1');
    index.find(text, this.release);
  }

  /** Releases the delayed changes of every prefix that overlaps this one, in all databases. */
  releaseUnder(prefix: Uint8Array): void {
    const text = Buffer.from(prefix.subarray(0, changeLimits.nearTextBytesMax)).toString('latin1');
    for (const index of this.databases) {
      for (const [name, watched] of index?.entries() ?? []) {
        if (name.startsWith(text) || text.startsWith(name)) this.release(watched);
      }
    }
  }

  private readonly release = (watched: Watched): void => {
    watched.released = this.ring.last;
    this.releasing.add(watched);
  };

  /** Marks a read as ready to be answered, unless all its changes can still be delayed. */
  private check(read: FeedRead, { released }: Watched): void {
    const { hasNews, firstDelayed, byteLength } = read;
    const isReleased = firstDelayed !== null && !isAfter(firstDelayed, released);
    const isLarge = byteLength * this.reads.size > changeLimits.delayedBytesMax;
    if (hasNews || isReleased || isLarge) this.ready.add(read);
  }

  /** Jumps to the end of the ring and forgets all prefixes. */
  private skip(): void {
    this.recipients = [];
    this.databases.length = 0;
    this.watchedCount = 0;
    this.next = this.ring.end();
    this.reached = this.ring.last;
  }

  /** Returns null if there are too many prefixes, or this one is too long. */
  private watch({ database, prefix }: FeedWanted): Watched | null {
    if (prefix.length > changeLimits.nearTextBytesMax) return null;
    this.databases[database] ??= new PrefixIndex();
    const index = this.databases[database];
    const name = Buffer.from(prefix).toString('latin1');
    const existing = index.get(name);
    if (existing !== undefined) {
      existing.isUsed = true;
      return existing;
    }
    if (this.watchedCount >= changeLimits.feedPrefixesMax) this.forgetUnused();
    if (this.watchedCount >= changeLimits.feedPrefixesMax) return null;
    const watched = {
      reads: new Set<FeedRead>(),
      changed: this.reached,
      released: this.ring.last,
      isUsed: true,
    };
    index.set(name, watched);
    this.watchedCount++;
    return watched;
  }

  /** Forgets prefixes without reads since the last call. Called periodically. */
  forgetUnused(): void {
    for (const index of this.databases) {
      for (const [prefix, watched] of index?.entries() ?? []) {
        const isUsed = watched.isUsed || watched.reads.size > 0;
        watched.isUsed = false;
        if (isUsed) continue;
        index.delete(prefix);
        this.watchedCount--;
      }
    }
  }

  remove(reader: Reader): void {
    const read = reader as FeedRead;
    this.reads.get(read)?.watched.reads.delete(read);
    this.reads.delete(read);
    this.ready.delete(read);
  }

  /**
   * Schedules an urgent read to be answered in the next run(). Returns false if it isn't urgent, or
   * isn't waiting here.
   */
  resume(reader: Reader): boolean {
    if (!reader.isUrgent || !this.reads.has(reader as FeedRead)) return false;
    this.ready.add(reader as FeedRead);
    return true;
  }

  /**
   * Passes new changes on, with about `workMax` units of work at most, and answers the reads that
   * got some. Returns the number of units used.
   */
  run(workMax: number): number {
    if (this.next.isLost) this.end('too-old');
    let work = 0;
    while (work < workMax) {
      const read = this.recipients.pop();
      if (read !== undefined) {
        work += this.give(read);
        if (this.recipients.length === 0) this.next.step();
      } else if (this.next.isAtChange) {
        work++;
        this.compare(this.next);
        if (this.recipients.length === 0) this.next.step();
      } else {
        this.finishReady();
        break;
      }
    }
    return work;
  }

  private finishReady(): void {
    for (const watched of this.releasing) {
      for (const read of watched.reads) this.check(read, watched);
    }
    this.releasing.clear();
    for (const read of this.ready) this.finish(read);
  }

  /** True if run() has more to do. */
  get hasMore(): boolean {
    return this.next.isLost || this.next.isAtChange || this.ready.size + this.releasing.size > 0;
  }

  /** Finds the reads that want the change. */
  private compare(change: Cursor): void {
    this.reached = change.position;
    const note = (watched: Watched) => {
      watched.changed = this.reached;
      for (const read of watched.reads) this.recipients.push(read);
    };
    if (!change.isWhole) {
      const index = this.databases[change.database];
      if (index !== undefined && index.size > 0) index.find(change.keyText(index.longest), note);
      return;
    }
    for (const [database, index] of this.databases.entries()) {
      if (index === undefined || !change.isIn(database)) continue;
      for (const [, watched] of index.entries()) note(watched);
    }
  }

  private give(read: FeedRead): number {
    const follower = this.reads.get(read);
    if (follower === undefined || !isAfter(this.reached, follower.after)) return 1;
    try {
      const work = read.take(this.next);
      // If the change filled the reply, the read has already been answered and removed.
      if (this.reads.has(read)) this.check(read, follower.watched);
      return work;
    } catch (error) {
      this.fail(read, error);
      return 1;
    }
  }

  private finish(read: FeedRead): void {
    try {
      read.finish();
    } catch (error) {
      this.fail(read, error);
    }
  }

  /** Ends all reads, and forgets what is known about prefixes. */
  end(why: Ending): void {
    for (const read of this.reads.keys()) read.end(why);
    this.skip();
  }
}
