/**
 * Keeps the invalidations that have failed, and sends them again until the cluster acknowledges
 * them. A retry must not undo a write that the same cache made after the original call:
 *
 * - A key isn't retried while it is being written, and a later write that succeeds takes the
 *   deletion's place, even if the deletion is still running.
 * - A tag can't be replaced that way, so writes with that tag wait, first for the original call
 *   (../write-order.ts) and then for the retry (../tag-versions.ts).
 *
 * Each shard's names are retried separately, so that a shard that is down doesn't hold up others.
 */

import { monotonicMs } from '../clock.js';
import { TgcacheError } from '../errors.js';
import { noRequest } from '../no-request.js';
import type { TagRetries } from '../tag-versions.js';
import { clearTimeout, setTimeout, type Timer } from '../timers.js';
import { pause } from '../waiting.js';

/** Keys to delete, tags to invalidate, or key prefixes to clear. */
export type InvalidationKind = 'keys' | 'tags' | 'starts';

/** A running invalidation or write. Calls are numbered in the order in which they begin. */
export interface Call {
  readonly kind: InvalidationKind;
  readonly names: readonly string[];
  readonly number: number;
  readonly isWrite: boolean;
}

/** A key that has running calls. */
interface BusyKey {
  calls: number;
  /** How many of those calls are writes. */
  writes: number;
  /** The number of the latest write that has succeeded since the key became busy. */
  writtenBy: number;
}

export interface PendingParts {
  /** Groups names by their shards' IDs. */
  readonly byShard: (
    kind: InvalidationKind,
    names: readonly string[],
  ) => ReadonlyMap<string | undefined, readonly string[]>;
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
  private readonly busy = new Map<string, BusyKey>();
  /** The running retries, of which there is at most one per kind and shard. */
  private readonly retries = new Map<string, Promise<unknown>>();
  private timer: Timer | null = null;
  private hasOverflowed = false;
  private isClosed = false;

  constructor(private readonly parts: PendingParts) {}

  get size(): number {
    const { keys, tags, starts } = this.names;
    return keys.size + tags.size + starts.size;
  }

  /** Registers a call as it begins. Pass the result to end() when the call is over. */
  begin(kind: InvalidationKind, names: readonly string[], { isWrite = false } = {}): Call {
    for (const key of kind === 'keys' ? names : []) {
      const busy = this.busy.get(key) ?? { calls: 0, writes: 0, writtenBy: 0 };
      busy.calls++;
      if (isWrite) busy.writes++;
      this.busy.set(key, busy);
    }
    return { kind, names, number: this.nextCall(), isWrite };
  }

  end({ kind, names, isWrite }: Call): void {
    for (const key of kind === 'keys' ? names : []) {
      const busy = this.busy.get(key)!;
      if (isWrite) busy.writes--;
      if (--busy.calls === 0) this.busy.delete(key);
    }
  }

  /** Cancels the earlier deletions of the keys that a write has replaced. */
  written({ names, number }: Call): void {
    for (const key of names) {
      const busy = this.busy.get(key)!;
      busy.writtenBy = Math.max(busy.writtenBy, number);
      if (this.names.keys.has(key)) this.done('keys', [key], number);
    }
  }

  private nextCall(): number {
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
  add({ kind, names: all, number: call }: Call): boolean {
    const names = kind === 'keys' ? all.filter((key) => this.busy.get(key)!.writtenBy < call) : all;
    if (names.length === 0) return true;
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

  /** Makes a last attempt. */
  async close(): Promise<void> {
    this.isClosed = true;
    if (this.timer !== null) clearTimeout(this.timer);
    const earlier = [...this.retries.values()];
    this.startRetries();
    await Promise.all(earlier.map((retry) => retry.then(() => this.startRetries())));
    await Promise.all(this.retries.values());
  }

  private schedule(): void {
    if (this.isClosed || this.size === 0) return;
    const retry = () => {
      this.timer = null;
      this.startRetries();
      this.schedule();
    };
    this.timer ??= noRequest.runInAsyncScope(() => setTimeout(retry, retryMs).unref());
  }

  private startRetries(): void {
    const { retries } = this;
    for (const kind of kinds) {
      const due = [...this.names[kind].keys()].filter((name) => this.isDue(kind, name));
      for (const [shard, names] of this.parts.byShard(kind, due)) {
        const id = `${kind} ${shard}`;
        if (retries.has(id)) continue;
        const retry = this.sendAll(kind, [...names]).then(() => retries.delete(id));
        retries.set(id, retry);
      }
    }
  }

  private async sendAll(kind: InvalidationKind, names: string[]): Promise<void> {
    const calls: Promise<void>[] = [];
    while (names.length > 0) calls.push(this.sendBatch(kind, names.splice(-namesPerCall[kind])));
    await Promise.all(calls);
  }

  private isDue(kind: InvalidationKind, name: string): boolean {
    return this.names[kind].has(name) && (kind !== 'keys' || !this.busy.get(name)?.writes);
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
