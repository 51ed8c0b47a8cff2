/**
 * Keeps the invalidations that have failed, and sends them again until the cluster acknowledges
 * them. A retry must not undo a write that the same cache made after the original call:
 *
 * - A key isn't retried while it is being written, and a later write that succeeds takes the
 *   deletion's place.
 * - A tag can't be replaced that way, so writes with that tag wait for the retry (tag-versions.ts).
 */

import { monotonicMs } from '../clock.js';
import { TgcacheError } from '../errors.js';
import { noRequest } from '../no-request.js';
import type { TagRetries } from '../tag-versions.js';
import { clearTimeout, setTimeout, type Timer } from '../timers.js';
import { pause } from '../waiting.js';

/** Keys to delete, tags to invalidate, or key prefixes to clear. */
export type InvalidationKind = 'keys' | 'tags' | 'starts';

export interface PendingParts {
  readonly send: (kind: InvalidationKind, names: readonly string[]) => Promise<unknown>;
  readonly onError: (error: Error) => void;
  /** True if too many invalidations may be replaced with one that clears the whole prefix. */
  readonly mayClear: boolean;
  /** Called when invalidations start to be lost, and not again until the queue has been empty. */
  readonly onOverflow: () => void;
}

/** The most invalidations of each kind that can be pending. */
export const pendingMax = { keys: 10_000, tags: 10_000, starts: 16 } as const;
const namesPerCall = { keys: 1000, tags: 1000, starts: 1 } as const;
/** Matches the errors with which the cluster refuses a whole command because of one key. */
const refusedKey = /^(NOPERM|NOTHOME) /;
/** The most names of a refused batch that each retry sends one by one. */
const singlesPerBatch = 50;
const kinds = ['keys', 'tags', 'starts'] as const;
const retryMs = 250;
/** How often a write checks whether the retry of its tag has succeeded. */
const checkMs = 25;

export class PendingInvalidations implements TagRetries {
  /** Counts the invalidations that have taken effect. A read that spans one may be outdated. */
  acknowledged = 0;
  acknowledgedTags = 0;
  /**
   * Each name has the number of the latest call that failed to invalidate it. A retry or a write
   * can only stand in for the calls that came before it.
   */
  private readonly names: Record<InvalidationKind, Map<string, number>> = {
    keys: new Map(),
    tags: new Map(),
    starts: new Map(),
  };
  private calls = 0;
  /** The number of running writes of each key. */
  private readonly writing = new Map<string, number>();
  private attempt: Promise<void> | null = null;
  private timer: Timer | null = null;
  private hasOverflowed = false;
  private isClosed = false;

  constructor(private readonly parts: PendingParts) {}

  get size(): number {
    const { keys, tags, starts } = this.names;
    return keys.size + tags.size + starts.size;
  }

  /** Returns the number of a call that is just beginning. */
  nextCall(): number {
    return ++this.calls;
  }

  /** Returns true if the cluster may still have an invalidated value with this key and tags. */
  covers(key: string, tags: ReadonlyMap<string, unknown>): boolean {
    if (this.size === 0) return false;
    return (
      this.names.keys.has(key) ||
      [...tags.keys()].some((tag) => this.hasTag(tag)) ||
      [...this.names.starts.keys()].some((start) => key.startsWith(start))
    );
  }

  hasTag(tag: string): boolean {
    return this.names.tags.has(tag);
  }

  async waitForTag(tag: string, timeoutMs: number): Promise<void> {
    const untilMs = monotonicMs() + timeoutMs;
    while (this.hasTag(tag)) {
      if (this.isClosed) throw new TgcacheError('CLOSED', 'the cache was closed');
      if (monotonicMs() >= untilMs) {
        const text = `the write was not executed: the tag '${tag}' has yet to be invalidated`;
        throw new TgcacheError('TIMEOUT', text);
      }
      await pause(checkMs);
    }
  }

  /**
   * Queues the invalidations of a failed call. Returns false if there is no space for them. An
   * empty string in `starts` clears the whole prefix, so it replaces all others.
   */
  add(kind: InvalidationKind, names: readonly string[], call: number): boolean {
    const queue = this.names[kind];
    const added = new Set(names.filter((name) => !queue.has(name)));
    const isFull = queue.size + added.size > pendingMax[kind];
    if (this.size === 0) this.hasOverflowed = false;
    if (isFull && !this.parts.mayClear) {
      if (!this.hasOverflowed) this.parts.onOverflow();
      this.hasOverflowed = true;
      return false;
    }
    if (isFull || this.names.starts.has('') || (kind === 'starts' && added.has(''))) {
      for (const each of kinds) this.names[each].clear();
      this.names.starts.set('', this.nextCall());
    } else {
      for (const name of names) queue.set(name, Math.max(call, queue.get(name) ?? 0));
    }
    this.schedule();
    return true;
  }

  /** Runs a write that replaces a key's value, and keeps retries from deleting the new value. */
  async protect<Result>(key: string, write: () => Promise<Result>): Promise<Result> {
    const { writing } = this;
    const call = this.nextCall();
    writing.set(key, (writing.get(key) ?? 0) + 1);
    try {
      const result = await write();
      if (this.names.keys.has(key)) this.done('keys', [key], call);
      return result;
    } finally {
      const others = writing.get(key)! - 1;
      if (others === 0) writing.delete(key);
      else writing.set(key, others);
    }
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
    const calls: Promise<void>[] = [];
    for (const kind of kinds) {
      const names = [...this.names[kind].keys()].filter((name) => this.isDue(kind, name));
      while (names.length > 0) calls.push(this.sendBatch(kind, names.splice(-namesPerCall[kind])));
    }
    await Promise.all(calls);
  }

  private isDue(kind: InvalidationKind, name: string): boolean {
    return this.names[kind].has(name) && (kind !== 'keys' || !this.writing.has(name));
  }

  private async sendBatch(kind: InvalidationKind, names: readonly string[]): Promise<void> {
    try {
      await this.send(kind, names);
    } catch (error) {
      this.parts.onError(error as Error);
      if (names.length > 1 && refusedKey.test((error as Error).message))
        await this.sendSomeAlone(kind, names);
    }
  }

  /** Keeps one refused name from holding up its batch. The names take turns, oldest first. */
  private async sendSomeAlone(kind: InvalidationKind, names: readonly string[]): Promise<void> {
    const queue = this.names[kind];
    const some = names.filter((name) => this.isDue(kind, name)).slice(0, singlesPerBatch);
    for (const name of some) {
      const call = queue.get(name)!;
      queue.delete(name);
      queue.set(name, call);
    }
    // Those that fail stay in the queue, and the batch's error has been reported.
    await Promise.allSettled(some.map((name) => this.send(kind, [name])));
  }

  private async send(kind: InvalidationKind, names: readonly string[]): Promise<void> {
    const call = this.nextCall();
    await this.parts.send(kind, names);
    this.done(kind, names, call);
  }

  /** Removes the invalidations that a successful call has made unnecessary. */
  private done(kind: InvalidationKind, names: readonly string[], call: number): void {
    const queue = this.names[kind];
    for (const name of names) if ((queue.get(name) ?? call) < call) queue.delete(name);
    this.acknowledged++;
    if (kind === 'tags') this.acknowledgedTags++;
  }
}
