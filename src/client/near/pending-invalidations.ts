/**
 * Implements `retryInvalidations`: keeps the invalidations that have failed, and sends them again
 * until the cluster acknowledges them.
 */

import { noRequest } from '../no-request.js';
import { clearTimeout, setTimeout, type Timer } from '../timers.js';

/** Keys to delete, tags to invalidate, or key prefixes to clear. */
export type InvalidationKind = 'keys' | 'tags' | 'starts';
type Names = Record<InvalidationKind, Set<string>>;

/**
 * The most invalidations of each kind that can be pending. Beyond that, the whole prefix is cleared
 * instead.
 */
export const pendingMax = { keys: 10_000, tags: 10_000, starts: 16 } as const;
const namesPerCall = { keys: 1000, tags: 1000, starts: 1 } as const;
const kinds = ['keys', 'tags', 'starts'] as const;
const retryMs = 250;

export class PendingInvalidations {
  /** Counts the retries that have succeeded. A read that spans one may have got an old value. */
  acknowledged = 0;
  private waiting = noNames();
  /**
   * The invalidations that are being retried right now. Any that fail in the meantime go to
   * `waiting`, because this attempt was sent before them and so can't stand in for them.
   */
  private sending = noNames();
  private attempt: Promise<void> | null = null;
  private timer: Timer | null = null;
  private isClosed = false;

  constructor(
    private readonly send: (kind: InvalidationKind, names: readonly string[]) => Promise<unknown>,
    private readonly onError: (error: Error) => void,
  ) {}

  get size(): number {
    return sizeOf(this.waiting) + sizeOf(this.sending);
  }

  /** Returns true if the cluster may still have an invalidated value with this key and tags. */
  covers(key: string, tags: ReadonlyMap<string, unknown>): boolean {
    if (this.size === 0) return false;
    return [this.waiting, this.sending].some(
      (names) =>
        names.keys.has(key) ||
        [...tags.keys()].some((tag) => names.tags.has(tag)) ||
        [...names.starts].some((start) => key.startsWith(start)),
    );
  }

  /**
   * Queues failed invalidations. An empty string in `starts` clears the whole prefix, so it
   * replaces all others.
   */
  add(kind: InvalidationKind, names: readonly string[]): void {
    if (this.waiting.starts.has('')) return;
    for (const name of names) this.waiting[kind].add(name);
    if (this.waiting[kind].size > pendingMax[kind] || this.waiting.starts.has('')) {
      this.waiting = { ...noNames(), starts: new Set(['']) };
    }
    this.schedule();
  }

  /** Makes a last attempt. */
  async close(): Promise<void> {
    this.isClosed = true;
    if (this.timer !== null) clearTimeout(this.timer);
    const last = () => this.sendAll();
    this.attempt = this.attempt?.then(last) ?? last();
    await this.attempt;
  }

  private schedule(): void {
    if (this.isClosed || this.attempt !== null || this.size === 0) return;
    const retry = () => {
      this.timer = null;
      this.attempt = this.sendAll().then(() => {
        if (!this.isClosed) this.attempt = null;
        this.schedule();
      });
    };
    this.timer ??= noRequest.runInAsyncScope(() => setTimeout(retry, retryMs).unref());
  }

  private async sendAll(): Promise<void> {
    this.sending = this.waiting;
    this.waiting = noNames();
    const calls: Promise<void>[] = [];
    for (const kind of kinds) {
      const names = [...this.sending[kind]];
      while (names.length > 0) calls.push(this.sendSome(kind, names.splice(-namesPerCall[kind])));
    }
    await Promise.all(calls);
  }

  private async sendSome(kind: InvalidationKind, names: readonly string[]): Promise<void> {
    try {
      await this.send(kind, names);
      this.acknowledged++;
    } catch (error) {
      this.add(kind, names);
      this.onError(error as Error);
    }
    for (const name of names) this.sending[kind].delete(name);
  }
}

function noNames(): Names {
  return { keys: new Set(), tags: new Set(), starts: new Set() };
}

function sizeOf({ keys, tags, starts }: Names): number {
  return keys.size + tags.size + starts.size;
}
