/**
 * One load of a key, which the callers of a process share. It goes through these states:
 *
 * - `lookup`: it looks the key up, and ends if that gives a value.
 * - `loading`: the loader runs. The ticket is confirmed regularly.
 * - `queued`: with `backgroundStore`, its callers have the result, which waits for other fills.
 * - `storing`: its callers wait for the fill, which the cluster may refuse.
 * - `ended`: it has a result, has failed or was aborted. Its lease is released in any case.
 *
 * Without a ticket, it still calls the loader, but stores nothing.
 */

import assert from 'node:assert';
import { elapsedMs, startStopwatch } from '../../clock.js';
import { TooLargeError } from '../../compression.js';
import { bounded, Stop, timedOut } from '../../waiting.js';
import { storedMsFor, withJitter } from '../../writes.js';
import type { FillQueue } from '../fills/fill-queue.js';
import { Lookup } from '../fills/lookup.js';
import type { Ticket } from '../fills/ticket.js';
import type { NearStore, ReadValue } from '../near-store.js';
import type { LoadSettings } from '../options.js';
import type { Flight } from './cluster-flight.js';
import { isLoadTimeout, type LoaderSource, loadTimeout } from './loader-calls.js';
import type { LoaderNode } from './wait-graph.js';

type State = 'lookup' | 'loading' | 'queued' | 'storing' | 'ended';

/**
 * Returns a function that reports the time left in ms. A closure in `Load.send` would share that
 * method's scope, so the load would keep the whole fill alive, which slows garbage collection.
 */
function startCountdown(ms: number): () => number {
  const ageMs = startStopwatch();
  return () => Math.ceil(ms - ageMs());
}

const nextStates: Readonly<Record<State, readonly State[]>> = {
  lookup: ['loading', 'ended'],
  loading: ['queued', 'storing', 'ended'],
  queued: ['ended'],
  storing: ['ended'],
  ended: [],
};

export interface LoadParts<T> {
  readonly store: NearStore<T>;
  readonly encode: (value: T) => Buffer;
  readonly queue: FillQueue;
  /** Returns true if the loader of this key has just failed, so that a stale value will do. */
  readonly hasJustFailed: (key: string) => boolean;
}

/** One caller's request for a key. Several calls can share a load. */
export interface Call<T> {
  readonly key: string;
  /** Runs the application's loader. It is unrelated to the cache's source database. */
  readonly source: LoaderSource<T>;
  readonly settings: LoadSettings;
  /** The loader that has made this call, if one is known. */
  readonly caller: LoaderNode | null;
  /** The result must reflect all invalidations that were acknowledged by this time. */
  readonly sinceMs: number;
  /**
   * Replaces `sinceMs` for a load that calls its loader without having read from the cluster, as in
   * an outage. It may be earlier (see `Agreement.sharedSinceMs`).
   */
  readonly directSinceMs: number;
  /** True for a background refresh, which continues after the call has returned a stale value. */
  readonly isRefresh: boolean;
  /** When `hardTimeout` ends. Null until the call waits for a loader. */
  dueMs: number | null;
}

/** The outcome for a call that needs a newer load. */
export const outdated: unique symbol = Symbol('outdated');
export const tickMs = 250;
const ticksPerConfirmation = 4;

export class Load<T> {
  /** True once a caller has got a stale value. The load then continues for later callers. */
  isRefresh = false;
  /** Resolves when the load has ended and has released its lease, if it had one. */
  readonly released: Promise<void>;
  private state: State = 'lookup';
  private readonly key: string;
  readonly source: LoaderSource<T>;
  private readonly settings: LoadSettings;
  private readonly stop = new Stop();
  private readonly lookup: Lookup<T>;
  private ticket: Ticket<T> | null = null;
  /** The result as soon as it is known, which is before it is stored. */
  private loaded: { readonly value: T | undefined } | null = null;
  /** Returns how much of a queued result's TTL is left. Null if there is no such TTL. */
  private ttlLeftMs: (() => number) | null = null;
  private readonly result: Promise<T | undefined>;
  /** Resolves after the first read. */
  private readonly read = new Milestone();
  /** Resolves when a loader runs, here or in another process. `hardTimeout` counts from then. */
  private readonly begun = new Milestone();
  /** Resolves when the result is queued, or the load has ended. */
  private readonly answered = new Milestone();
  private callers = 0;
  private loadingTicks = 0;

  constructor(
    private readonly parts: LoadParts<T>,
    { key, source, settings }: Call<T>,
    flight: Flight,
  ) {
    this.key = key;
    this.source = source;
    this.settings = settings;
    const accepts = (found: ReadValue<T>) => {
      this.read.reach();
      return isAnswer(found, settings) || (found.value !== undefined && parts.hasJustFailed(key));
    };
    this.lookup = new Lookup({ store: parts.store, key, settings }, { accepts, stop: this.stop });
    source.preparing?.(this);
    this.result = this.run(flight);
    const release = () => this.lookup.close();
    this.released = this.result.then(release, release);
  }

  /** True if callers may have the result although it is not stored yet. */
  get isQueued(): boolean {
    return this.state === 'queued';
  }

  /** Returns false if a new caller needs another load, as far as this process knows. */
  takesCaller(settings: LoadSettings): boolean {
    if (this.isQueued && this.isUnwantedBy(settings)) return false;
    if (this.isQueued && this.ttlLeftMs !== null && this.ttlLeftMs() <= 0) return false;
    if (this.state === 'ended' || this.stop.aborted) return false;
    return !this.ticket?.checkRevoked() && !this.lookup.isWritten;
  }

  /**
   * Returns the load's outcome for one call. If the load finds a stale value, `onStale` decides
   * what to return. When the last caller stops waiting, the loader is aborted.
   */
  async outcomeFor(
    call: Call<T>,
    onStale: (old: T) => Promise<T | undefined>,
  ): Promise<T | undefined | typeof outdated> {
    const { settings, isRefresh } = call;
    const bounds = { signal: isRefresh ? null : settings.signal };
    this.callers++;
    this.isRefresh ||= isRefresh;
    let timeout: unknown;
    try {
      await bounded(this.read.reached, bounds);
      const isDirect = this.state !== 'lookup' && this.lookup.found === null;
      const sinceMs = isDirect ? call.directSinceMs : call.sinceMs;
      if (!this.isProven(sinceMs) && !(await bounded(this.confirm(sinceMs), bounds)))
        return outdated;
      // Don't return the stale value once other callers may have seen the new one.
      const isReplaced = this.answered.isReached && this.ticket !== null && this.loaded !== null;
      const found = isReplaced ? null : this.lookup.found;
      if (!isRefresh && found?.value !== undefined && this.isProven(sinceMs)) {
        if (isAnswer(found, settings)) return found.value;
        // A load that was started without `staleFor` didn't read the value's TTL. We then can't
        // tell whether the value is stale, and wait for the result instead.
        if (!Number.isNaN(found.dueMs)) return await onStale(found.value);
      }
      const value = await bounded(this.resultInTime(call), bounds);
      const isUnwantedMiss = settings.missMs === null && this.lookup.found?.isMissing === true;
      return this.isProven(sinceMs) && !isUnwantedMiss ? value : outdated;
    } catch (error) {
      if (isLoadTimeout(error)) timeout = error;
      throw error;
    } finally {
      if (--this.callers === 0 && this.loaded === null) this.abort(timeout);
    }
  }

  abort(reason: unknown): void {
    if (this.state !== 'ended') this.stop.stop(reason);
  }

  /** Call every `tickMs`, for all loads together, so that their confirmations share a read. */
  tick(): void {
    if (this.state !== 'loading') return;
    if (++this.loadingTicks % ticksPerConfirmation === 0) void this.ticket?.confirm();
  }

  /** Returns true if the result includes all invalidations that were acknowledged by this time. */
  private isProven(sinceMs: number): boolean {
    return (this.ticket ?? this.lookup).provenAtMs >= sinceMs;
  }

  /** Returns false if the running loader may have missed an invalidation from before `sinceMs`. */
  private async confirm(sinceMs: number): Promise<boolean> {
    while (this.state === 'loading' && !this.isProven(sinceMs)) {
      if (this.ticket === null) return false;
      if (!(await bounded(this.ticket.confirm(), { signal: this.stop }))) return false;
    }
    return true;
  }

  /** Returns the result. If it is too old for this call, waits for the fill so a retry reads it. */
  private resultFor({ settings, sinceMs }: Call<T>): Promise<T | undefined> {
    if (!settings.storesInBackground) return this.result;
    return this.answered.reached.then(() =>
      this.isQueued && this.isProven(sinceMs) ? this.loaded?.value : this.result,
    );
  }

  private async resultInTime(call: Call<T>): Promise<T | undefined> {
    const { hardTimeoutMs } = call.settings;
    if (hardTimeoutMs === null) return this.resultFor(call);
    await this.begun.reached;
    call.dueMs ??= elapsedMs() + hardTimeoutMs;
    const ms = Math.max(1, Math.ceil(call.dueMs - elapsedMs()));
    const value = await bounded(this.resultFor(call), { ms });
    if (value !== timedOut) return value;
    if (this.loaded !== null) return this.loaded.value;
    throw loadTimeout(this.key, hardTimeoutMs);
  }

  private async run(flight: Flight): Promise<T | undefined> {
    const { key, source, stop } = this;
    try {
      const result = await flight(this.lookup, stop, () => {
        source.prepared?.(this);
        this.begin();
      });
      if (result.kind === 'value') {
        this.loaded = result;
        return result.value;
      }
      if (result.kind === 'ticket') this.ticket = result.ticket;
      stop.throwIfStopped();
      this.moveTo('loading');
      return await this.store(await source.load(key, stop, () => this.begin()));
    } finally {
      this.moveTo('ended');
    }
  }

  private moveTo(state: State): void {
    if (!nextStates[this.state].includes(state)) {
      assert.fail(`a load cannot go from the state ${this.state} to ${state}`);
    }
    if (this.state === 'lookup') this.source.prepared?.(this);
    this.state = state;
    this.read.reach();
    if (state !== 'queued' && state !== 'ended') return;
    this.begun.reach();
    this.answered.reach();
  }

  /**
   * Stores the loader's result. It returns the value after a round trip through the codec, so that
   * the first caller gets the same value as later ones.
   */
  private async store(given: T | undefined): Promise<T | undefined> {
    const { key, settings, parts } = this;
    const missMs = settings.missMs === null ? null : withJitter(settings.missMs, settings.jitter);
    if (given === undefined) {
      if (missMs === null) return this.storeNothing(undefined);
      this.loaded = { value: undefined };
      await this.send(0, missMs, (ticket, leftMs) => ticket.fillNothing(leftMs));
      return undefined;
    }
    const ttlMs = isMiss(given, settings) ? missMs : storedMsFor(settings, given, settings.staleMs);
    // A `ttl` function's result isn't known until a load ends, so the shield estimates it from
    // recent results.
    if (typeof settings.ttl === 'function') parts.store.shield.computed(ttlMs);
    let bytes: Buffer;
    try {
      bytes = parts.encode(given);
    } catch (error) {
      if (!(error instanceof TooLargeError)) throw error;
      parts.store.counts.fillsFailed++;
      parts.store.onError(error);
      const readable = error.readableBytes();
      return this.storeNothing(readable === null ? given : parts.store.decode(key, readable));
    }
    // A decoded value may share memory with its bytes. With `backgroundStore`, callers get the
    // value before the bytes are sent, so decode a copy.
    const value = parts.store.decode(key, settings.storesInBackground ? Buffer.from(bytes) : bytes);
    if (ttlMs === 0) return this.storeNothing(value);
    this.loaded = { value };
    await this.send(bytes.length, ttlMs, (ticket, leftMs) =>
      ticket.fill({ value, bytes, ttlMs: leftMs }),
    );
    return value;
  }

  /**
   * Deletes any stale value without storing a new one. This isn't queued for `backgroundStore`,
   * because later calls must load again.
   */
  private async storeNothing(value: T | undefined): Promise<T | undefined> {
    this.loaded = { value };
    if (this.ticket === null || this.lookup.found?.raw === null || this.stop.aborted) return value;
    this.moveTo('storing');
    await this.untilStopped(this.ticket.fillNothing(null));
    return value;
  }

  private send(
    bytes: number,
    ttlMs: number | null,
    fill: (ticket: Ticket<T>, ttlMs: number | null) => Promise<unknown>,
  ): Promise<unknown> | null {
    const { ticket, settings } = this;
    const { queue, store } = this.parts;
    if (ticket === null || this.stop.aborted) {
      store.counts.fillsFailed++;
      return null;
    }
    const mayWait = settings.storesInBackground && !ticket.checkRevoked();
    // The queued fill may be sent much later, for example if the process is suspended first. So the
    // TTL counts from now.
    if (mayWait && ttlMs !== null) this.ttlLeftMs = startCountdown(ttlMs);
    const fillLater = () => {
      const leftMs = this.ttlLeftMs?.() ?? null;
      return leftMs === null || leftMs > 0 ? fill(ticket, leftMs) : ticket.fillNothing(null);
    };
    const queued = mayWait ? queue.add(bytes, fillLater) : null;
    this.moveTo(queued === null ? 'storing' : 'queued');
    if (queued !== null) {
      // The near cache still has the miss, or the stale value.
      store.forget(this.key);
      if (ticket.hasLease) queue.flush();
    }
    return this.untilStopped(queued ?? fill(ticket, ttlMs));
  }

  /** The callers get the result of the loader even if the cache is closed during the fill. */
  private untilStopped(fill: Promise<unknown>): Promise<unknown> {
    return bounded(fill, { signal: this.stop }).catch((error: unknown) => {
      if (error !== this.stop.reason) throw error;
    });
  }

  /**
   * Returns true if the loader found no value and this call has no `missTtl`. Such a call must run
   * the loader again, even a moment later.
   */
  private isUnwantedBy({ missMs }: LoadSettings): boolean {
    return missMs === null && this.loaded?.value === undefined;
  }

  /** Reaches `begun`. The first call also starts the timer that aborts a late load. */
  private begin(): void {
    const { hardTimeoutMs } = this.settings;
    if (!this.begun.isReached && hardTimeoutMs !== null) {
      void bounded(this.released, { ms: hardTimeoutMs }).then(() => {
        const isLate = this.loaded === null && this.state !== 'ended';
        if (isLate) this.abort(loadTimeout(this.key, hardTimeoutMs));
      });
    }
    this.begun.reach();
  }
}

/** A one-time event that can be awaited. */
class Milestone {
  isReached = false;
  private resolve!: () => void;
  readonly reached = new Promise<void>((resolve) => {
    this.resolve = resolve;
  });

  reach(): void {
    this.isReached = true;
    this.resolve();
  }
}

/** Returns true if this is a value, or a cached miss, that need not be loaded again yet. */
export function isAnswer(
  { value, dueMs, isMissing }: Pick<ReadValue<unknown>, 'value' | 'dueMs' | 'isMissing'>,
  settings: Pick<LoadSettings, 'staleMs' | 'missMs'>,
): boolean {
  if (value === undefined) return isMissing && settings.missMs !== null;
  return (
    settings.staleMs === 0 || isMiss(value, settings) || elapsedMs() < dueMs - settings.staleMs
  );
}

/** Returns true if the value stands for a missing one and is cached for `missTtl`. */
function isMiss(value: unknown, { missMs }: Pick<LoadSettings, 'missMs'>): boolean {
  return value === null && missMs !== null;
}
