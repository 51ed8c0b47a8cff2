/**
 * Implements CLIENT TRACKING ... BCAST (Redis: the PrefixTable of tracking.c): clients are notified
 * of every changed key with a prefix. All changes of one command are sent in one message per
 * prefix.
 */
import { PrefixIndex } from '../../group/prefix-index.js';

export interface Broadcast {
  /** Ids of clients. */
  readonly to: Iterable<number>;
  readonly keys: readonly string[];
}

export class BroadcastTracking {
  /** The clients of each prefix. */
  private readonly clients = new PrefixIndex<Set<number>>();
  /** Maps each prefix's set of client IDs to the keys that have changed since the last take(). */
  private readonly changed = new Map<Set<number>, Set<string>>();

  /** True if there are clients. */
  get any(): boolean {
    return this.clients.size > 0;
  }

  /** Without prefixes, the client is notified of all keys. */
  add(id: number, prefixes: readonly string[]): void {
    for (const prefix of prefixes.length === 0 ? [''] : prefixes) {
      const ids = this.clients.get(prefix) ?? new Set();
      this.clients.set(prefix, ids.add(id));
    }
  }

  remove(id: number, prefixes: readonly string[]): void {
    for (const prefix of prefixes.length === 0 ? [''] : prefixes) {
      const ids = this.clients.get(prefix);
      if (ids?.delete(id) && ids.size === 0) this.clients.delete(prefix);
    }
  }

  note(key: string): void {
    this.clients.find(key, (ids) => {
      const keys = this.changed.get(ids) ?? new Set();
      this.changed.set(ids, keys.add(key));
    });
  }

  /** Returns the changes since the last call. */
  take(): readonly Broadcast[] {
    if (this.changed.size === 0) return [];
    const taken = [...this.changed].map(([to, keys]) => ({ to, keys: [...keys] }));
    this.changed.clear();
    return taken;
  }
}
