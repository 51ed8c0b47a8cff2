/**
 * Records which clients may have cached which keys (Redis: TrackingTable). It measures its size,
 * removes the oldest keys on request, and gradually removes the entries of disconnected clients.
 */
import { serverLimits } from '../limits.js';

/**
 * Approximate memory that V8 uses for a map entry with its string, for a set of holders, and for
 * each holder in a set.
 */
const keyBytes = 80;
const setBytes = 200;
const holderBytes = 40;

type Holders = number | Set<number>;

/** Returns the ids of the clients. */
export function holdersIn(held: Holders | undefined): Iterable<number> {
  if (held === undefined) return [];
  return typeof held === 'number' ? [held] : held;
}

export class TrackingTable {
  /** Maps each key (latin1) to the id of the client that may hold it, or to several ids. */
  private readonly table = new Map<string, Holders>();
  /**
   * The iterator that first() reuses, because a new one would have to skip all deleted entries. V8
   * keeps every version of a map's table since an iterator last advanced, so sweep() drops this one
   * if it hasn't been used for a while.
   */
  private oldest: IterableIterator<[string, Holders]> | null = null;
  /** True if first() has used `oldest` since the last sweep(). */
  private oldestMoved = false;
  /** The position of the sweep in progress, or null if there is none. */
  private swept: IterableIterator<[string, Holders]> | null = null;
  /** True if clients have disconnected since the current sweep began. */
  private needsSweep = false;
  /** Estimated size in bytes. */
  bytes = 0;
  /** Number of pairs of a key and a client. */
  items = 0;

  get size(): number {
    return this.table.size;
  }

  add(key: string, id: number): void {
    const held = this.table.get(key);
    if (held === undefined) {
      this.table.set(key, id);
      this.count(1, keyBytes + key.length);
    } else if (typeof held !== 'number') {
      if (held.has(id)) return;
      held.add(id);
      this.count(1, holderBytes);
    } else if (held !== id) {
      this.table.set(key, new Set([held, id]));
      this.count(1, setBytes);
    }
  }

  /** Removes the key and returns its holders. */
  take(key: string): Iterable<number> {
    const held = this.table.get(key);
    if (held !== undefined) this.drop(key, held);
    return holdersIn(held);
  }

  /** Removes the entries of these clients in one pass, and returns the keys of each. */
  takeKeysOf(ids: readonly number[]): ReadonlyMap<number, readonly string[]> {
    const taken = new Map<number, string[]>(ids.map((id) => [id, []]));
    if (ids.length === 0) return taken;
    for (const [key, held] of this.table) {
      for (const id of holdersIn(held)) taken.get(id)?.push(key);
      this.sweepKey(key, held, (id) => !taken.has(id));
    }
    return taken;
  }

  /** Returns the holders of the key without removing it. */
  holders(key: string): Iterable<number> {
    return holdersIn(this.table.get(key));
  }

  /**
   * Do not keep the iterator for long: it keeps all versions of the table since its last step in
   * memory.
   */
  entries(): IterableIterator<[string, Holders]> {
    return this.table.entries();
  }

  /**
   * Returns the key that was added first, or null if the table is empty. The caller must remove
   * that key, because the next call may continue after it.
   */
  first(): string | null {
    if (this.table.size === 0) return null;
    this.oldestMoved = true;
    for (;;) {
      this.oldest ??= this.table.entries();
      const next = this.oldest.next();
      if (!next.done) return next.value[0];
      this.oldest = null;
    }
  }

  clear(): void {
    this.table.clear();
    this.bytes = 0;
    this.items = 0;
  }

  /** Called when a client has stopped tracking. */
  left(): void {
    this.needsSweep = true;
  }

  /**
   * Removes a limited number of entries that belong to disconnected clients. Called periodically.
   */
  sweep(isThere: (id: number) => boolean): void {
    if (!this.oldestMoved) this.oldest = null;
    this.oldestMoved = false;
    for (let step = 0; step < serverLimits.trackingSweepKeys; step++) {
      if (this.swept === null) {
        if (!this.needsSweep) return;
        this.needsSweep = false;
        this.swept = this.table.entries();
      }
      const next = this.swept.next();
      if (next.done) this.swept = null;
      else this.sweepKey(...next.value, isThere);
    }
  }

  private sweepKey(key: string, held: Holders, isThere: (id: number) => boolean): void {
    if (typeof held === 'number') {
      if (!isThere(held)) this.drop(key, held);
      return;
    }
    for (const id of held) {
      if (isThere(id)) continue;
      held.delete(id);
      this.count(-1, -holderBytes);
    }
    if (held.size === 0) this.drop(key, held);
  }

  private drop(key: string, held: Holders): void {
    this.table.delete(key);
    // `setBytes` includes the first two holders, with which add() creates the set.
    const others = typeof held === 'number' ? 0 : setBytes + (held.size - 2) * holderBytes;
    this.count(typeof held === 'number' ? -1 : -held.size, -(keyBytes + key.length + others));
  }

  private count(items: number, bytes: number): void {
    this.items += items;
    this.bytes += bytes;
  }
}
