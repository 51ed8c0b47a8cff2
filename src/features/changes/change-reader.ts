/**
 * Follows the changes to the keys that a user may read, for /v1/changes. Each reader moves through
 * the shared ring at its own speed. A slow reader therefore uses no extra memory, but it is closed
 * if the ring overwrites changes that it hasn't read.
 */

import type { ReadableKeys } from '../../server/acl/readable-keys.js';
import { globMatchesRange } from '../../statemachine/api/bytes.js';
import type { Change } from './change.js';
import type { Cursor } from './change-ring.js';

/** Selects the changes that a reader receives. */
export interface Wanted {
  /** Null for all databases. */
  readonly database: number | null;
  /** A pattern like that of KEYS; null for all keys. */
  readonly match: Uint8Array | null;
  /** 'set' selects changes that leave the key present, 'gone' selects removals, and null both. */
  readonly only: 'set' | 'gone' | null;
  /** If set, only this many of the newest changes in each batch are delivered. */
  readonly newest: number | null;
}

/** A reader that ChangeFeed runs when there are new changes. */
export interface Reader {
  /** True if the next changes were discarded before the reader has seen them. */
  readonly isLost: boolean;
  /** Whether the reader has something to do. */
  readonly continues: boolean;
  /** True if the reader should run now, even during the pause that batches new changes. */
  readonly isUrgent: boolean;
  /** The reason why the reader must end, or null. Checked again when users change. */
  readonly refusal: Ending | null;
  /** Continues with about `workMax` units of work at most. Returns the number of units used. */
  step(workMax: number): number;
  /** Called when the reader receives nothing more. */
  end(why: Ending): void;
}

/**
 * `too-old` means that the next changes are no longer held, so the client must start again with the
 * keys themselves. `denied` means that the user may no longer follow changes, and `failed` that
 * there was an exception.
 */
export type Ending = 'too-old' | 'denied' | 'failed';

export interface ChangeConsumer {
  /** True if the consumer accepts no more changes until ChangeFeed.resume() is called. */
  readonly isFull: boolean;
  /**
   * Receives changes in the order of the log. `skipped` is the number of matching changes that were
   * left out.
   */
  take(changes: readonly Change[], skipped: number): void;
  /** Called when no more changes will come. */
  end(why: Ending): void;
}

/** Maximum number of changes, and size of their keys in bytes, that are delivered at once. */
const takenMax = 500;
const takenKeyBytesMax = 64 * 1024;
/** The cost of delivering a change, in units of work. Checking a change costs one unit. */
const workOfTaken = 10;

export class ChangeReader implements Reader {
  constructor(
    private readonly wanted: Wanted,
    private readonly taker: ChangeConsumer,
    private readonly cursor: Cursor,
    /** The keys that the user may read. Changes of other keys are not delivered. */
    private readonly readable: ReadableKeys,
    private readonly mayFollow: () => boolean,
  ) {}

  get isLost(): boolean {
    return this.cursor.isLost;
  }

  get continues(): boolean {
    return this.cursor.isAtChange && !this.taker.isFull;
  }

  readonly isUrgent = false;

  get refusal(): Ending | null {
    return this.mayFollow() ? null : 'denied';
  }

  end(why: Ending): void {
    this.taker.end(why);
  }

  /** The position of the reader: all changes before it were checked. */
  get currentCursor(): Cursor {
    return this.cursor;
  }

  step(workMax: number): number {
    const { cursor, wanted, taker } = this;
    const found: Cursor[] = [];
    const foundMax = wanted.newest === null ? takenMax : Number.POSITIVE_INFINITY;
    let [checked, keyBytes] = [0, 0];
    for (; checked < workMax && cursor.isAtChange; checked++) {
      if (found.length >= foundMax || keyBytes > takenKeyBytesMax) break;
      if (this.wants(cursor)) {
        found.push(cursor.clone());
        keyBytes += cursor.keyBytes;
      }
      cursor.step();
    }
    if (found.length === 0) return checked;
    const taken = found.slice(-(wanted.newest ?? takenMax)).map((each) => each.read());
    taker.take(taken, found.length - taken.length);
    return checked + taken.length * workOfTaken;
  }

  private wants(cursor: Cursor): boolean {
    const { database, match, only } = this.wanted;
    if (database !== null && !cursor.isIn(database)) return false;
    if (cursor.isWhole) return true;
    if (only !== null && (only === 'gone') !== cursor.isGone) return false;
    const { bytes, keyStart: start, keyBytes } = cursor;
    const end = start + keyBytes;
    if (match !== null && !globMatchesRange(match, bytes, start, end)) return false;
    return this.readable.has(bytes, start, end);
  }
}
