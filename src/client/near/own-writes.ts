/**
 * Lets a near cache keep the values that this process writes, even though a write's reply has no
 * log position. The feed supplies the position later. Once the feed is fresh as of the write's
 * acknowledgement, and has reported only as many changes to the key as this process made, the last
 * of them is this write. Until then, the value counts as having been read when the write was sent.
 * If there were more changes, there is no telling which came last, so the entry is removed.
 */
import { elapsedMs } from '../clock.js';
import { isAfter, isFillAt, type LogPosition } from '../log-position.js';
import type { Entry } from './entry.js';

export interface OwnWrite {
  readonly key: string;
  readonly sentAtMs: number;
  /** The time of the acknowledgement. Infinity while the write is in flight. */
  doneAtMs: number;
  /** The number of changes of the key that were reported since the write was sent. */
  changes: number;
  /**
   * The number of these changes that this process made: this write and earlier ones that were not
   * reported yet.
   */
  readonly ownChanges: number;
  /**
   * The position of the key's cached value before this process began writing it. The feed may still
   * report changes up to this position, but they are older, so they aren't counted.
   */
  seen: LogPosition;
  /** The position of the last change that was counted, or null if there has been none. */
  position: LogPosition | null;
  /** The cache entry with the written value, or null until the write is acknowledged. */
  entry: Entry | null;
}

/** Maximum number of writes that wait for the feed, for example while it is disconnected. */
const writesMax = 10_000;

export class OwnWrites {
  private readonly waiting = new Map<string, OwnWrite>();

  /** Registers a write before it is sent. Returns null if the new value will not be cached. */
  begin(key: string, seen: LogPosition): OwnWrite | null {
    const before = this.waiting.get(key);
    const isAlone = before === undefined || before.doneAtMs < Number.POSITIVE_INFINITY;
    if (!isAlone) {
      // With two concurrent writes it is unknown which takes effect last.
      before.changes = Number.POSITIVE_INFINITY;
      return null;
    }
    if (this.waiting.size >= writesMax) return null;
    const write: OwnWrite = {
      key,
      sentAtMs: elapsedMs(),
      doneAtMs: Number.POSITIVE_INFINITY,
      changes: 0,
      // If the feed has reported no change since our previous write, it has yet to report that one.
      ownChanges: before?.changes === 0 ? before.ownChanges + 1 : 1,
      seen: before?.changes === 0 ? before.seen : seen,
      position: null,
      entry: null,
    };
    this.waiting.set(key, write);
    return write;
  }

  /** Registers the acknowledgement. Returns false if the value may have changed already. */
  done(write: OwnWrite, entry: Entry): boolean {
    if (this.waiting.get(write.key) !== write || hasOtherChanges(write)) return false;
    write.doneAtMs = elapsedMs();
    write.entry = entry;
    return true;
  }

  forget(key: string): void {
    this.waiting.delete(key);
  }

  forgetAll(): void {
    this.waiting.clear();
  }

  /**
   * Counts a change that the feed reported. Returns true if the entry can stay, because as far as
   * is known, the change is this process's write or an older one.
   */
  changed(key: string, position: LogPosition, entry: Entry | undefined): boolean {
    const write = this.waiting.get(key);
    if (write === undefined) return false;
    if (isFillAt(write.seen, position)) write.seen = position;
    if (isAfter(position, write.seen)) {
      write.changes++;
      write.position = position;
    }
    return !hasOtherChanges(write) && entry !== undefined && write.entry === entry;
  }

  /**
   * Stops tracking the writes that were acknowledged by `provenAtMs`. Yields each one's entry with
   * its log position, or with null if the position can't be determined.
   */
  *settle(
    provenAtMs: number,
  ): Iterable<{ readonly entry: Entry; readonly position: LogPosition | null }> {
    for (const write of this.waiting.values()) {
      const { key, doneAtMs, entry, changes, ownChanges, position } = write;
      if (doneAtMs > provenAtMs) continue;
      this.waiting.delete(key);
      if (entry !== null) yield { entry, position: changes === ownChanges ? position : null };
    }
  }
}

/** Returns true if another client has changed the key too. */
function hasOtherChanges({ changes, ownChanges }: OwnWrite): boolean {
  return changes > ownChanges;
}
