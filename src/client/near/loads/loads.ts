/**
 * Implements `getOrLoad` for calls that miss the near cache: which load a call shares, how long it
 * waits, and when it gets a stale value. A call doesn't accept the result of a load that was last
 * confirmed more than `maxStaleness` before the call began, or before the latest `caughtUp`.
 */

import { elapsedMs } from '../../clock.js';
import { checkName } from '../../names.js';
import { clearInterval, setInterval, type Timer } from '../../timers.js';
import { bounded, timedOut } from '../../waiting.js';
import type { Entry } from '../entry.js';
import { FillQueue } from '../fills/fill-queue.js';
import type { LoadSettings } from '../options.js';
import { clusterFlight, processFlight } from './cluster-flight.js';
import { type Call, Load, type LoadParts, outdated, tickMs } from './load.js';
import type { LoaderSource } from './loader-calls.js';
import { LoaderNode } from './wait-graph.js';

export interface LoadsParts<T> extends Pick<LoadParts<T>, 'store' | 'encode'> {
  /** Called whenever a caller gets a stale value. */
  readonly onStale: () => void;
  /** Called with the error of a loader whose callers got an old value. */
  readonly onLoaderError: (error: Error) => void;
}

/** After a loader fails, stale values are returned for this long without calling it again. */
const failurePauseMs = 1000;
/** Maximum number of keys whose loader failures are remembered. */
const failuresMax = 10_000;
/**
 * Limits a key's concurrent loads, because a value that depends on itself would keep adding more.
 */
const loadsPerKeyMax = 100;

export class Loads<T> {
  private readonly loadParts: LoadParts<T>;
  /**
   * The loads that new calls may join, by key. A key only has more than one if a loader would
   * otherwise wait for itself. Loads that aren't listed here continue for their existing callers.
   */
  private readonly open = new Map<string, readonly Load<T>[]>();
  private readonly all = new Set<Load<T>>();
  private readonly pausedUntilMs = new Map<string, number>();
  private readonly queue = new FillQueue();
  private ticker: Timer | undefined;
  private closedBy: Error | null = null;

  constructor(private readonly parts: LoadsParts<T>) {
    this.loadParts = {
      ...parts,
      queue: this.queue,
      hasJustFailed: (key) => this.hasJustFailed(key),
    };
  }

  /**
   * Loads a key or joins a running load. `near` is the key's entry in memory, if it has one within
   * `maxStaleness`. The caller has already handled hits, so if `near` has an unexpired value, that
   * value is in its `staleFor` period.
   */
  get(
    key: string,
    source: LoaderSource<T>,
    settings: LoadSettings,
    near: Entry | undefined,
  ): Promise<T | undefined> {
    // Check the key now. Later, its error would be treated like a cluster error, which doesn't stop
    // the loader from being called.
    checkName(key, 'key');
    const nowMs = elapsedMs();
    const { maxStalenessMs, caughtUpAtMs, agreement } = this.parts.store;
    const sinceMs = Math.max(nowMs - maxStalenessMs, caughtUpAtMs);
    const sharedSinceMs = Math.max(agreement?.sharedSinceMs ?? sinceMs, caughtUpAtMs);
    const directSinceMs = Math.min(sinceMs, sharedSinceMs);
    const caller = LoaderNode.current();
    const call = {
      key,
      source,
      settings,
      caller,
      sinceMs,
      directSinceMs,
      isRefresh: false,
      dueMs: null,
    };
    const isStale = near?.value !== undefined && nowMs < near.dueMs;
    return isStale
      ? this.refreshOrServeStale(call, near.value as T, null)
      : this.follow(call, this.loadFor(call));
  }

  isLoading(key: string): boolean {
    return this.open.has(key);
  }

  /** Sends a key's queued fill now, so that a following read sees the value that callers have. */
  storeNow(key: string): void {
    if (this.open.get(key)?.some(({ isQueued }) => isQueued)) this.queue.flush();
  }

  /** Ends all loads. Resolves when queued fills are stored and leases are released. */
  close(reason: Error): Promise<unknown> {
    this.closedBy = reason;
    this.queue.flush();
    for (const load of this.all) load.abort(reason);
    return Promise.all([this.queue.ended(), ...Array.from(this.all, ({ released }) => released)]);
  }

  private loadFor(call: Call<T>): Load<T> {
    const { key, settings, caller } = call;
    if (this.closedBy !== null) throw this.closedBy;
    const running = this.open.get(key)?.filter((load) => load.takesCaller(settings)) ?? [];
    const shared =
      running.find(({ source }) => caller === null || caller.canWaitFor(source.node)) ??
      running[loadsPerKeyMax - 1];
    if (shared !== undefined) return shared;
    this.storeNow(key);
    // A second load of the key must not wait for the first one's lease, which could deadlock.
    const flight = settings.isClusterWide && running.length === 0 ? clusterFlight : processFlight;
    const load = new Load(this.loadParts, call, flight);
    this.ticker ??= setInterval(() => this.tick(), tickMs).unref();
    this.open.set(key, [...running, load]);
    this.all.add(load);
    void load.released.then(() => {
      this.all.delete(load);
      this.retire(key, load);
    });
    return load;
  }

  private tick(): void {
    for (const load of this.all) load.tick();
    if (this.all.size > 0) return;
    clearInterval(this.ticker);
    this.ticker = undefined;
  }

  private retire(key: string, load: Load<T>): void {
    const others = this.open.get(key)?.filter((each) => each !== load) ?? [];
    if (others.length === 0) this.open.delete(key);
    else this.open.set(key, others);
  }

  /** Waits for a load, and for another one if that turns out to be too old for this call. */
  private async follow(call: Call<T>, first: Load<T>): Promise<T | undefined> {
    for (let load = first; ; load = this.loadFor(call)) {
      const result = load.outcomeFor(call, (old) => this.refreshOrServeStale(call, old, load));
      const outcome = await (call.caller?.waitFor(load.source.node, result) ?? result);
      if (outcome !== outdated) return outcome;
      this.retire(call.key, load);
    }
  }

  /**
   * Implements `staleFor`. Returns the new value, or the stale one after `timeout` or if loading
   * fails. A loader's error is emitted as an event instead of being thrown. `foundBy` is the load
   * that found the stale value, or null if it came from memory.
   */
  private async refreshOrServeStale(
    call: Call<T>,
    old: T,
    foundBy: Load<T> | null,
  ): Promise<T | undefined> {
    const { timeoutMs, signal } = call.settings;
    const load = this.hasJustFailed(call.key) ? null : (foundBy ?? this.loadFor(call));
    if (load !== null && timeoutMs > 0) {
      const value = await bounded(this.refresh(call, load), { ms: timeoutMs, signal });
      if (value !== timedOut) return value;
    } else if (load?.isRefresh === false) void this.refresh(call, load);
    this.parts.onStale();
    return old;
  }

  /**
   * Waits for the new value. Returns `timedOut` after an error too, so that the caller serves the
   * stale value.
   */
  private async refresh(call: Call<T>, load: Load<T>): Promise<T | undefined | typeof timedOut> {
    try {
      return await this.follow({ ...call, isRefresh: true }, load);
    } catch (error) {
      if (this.closedBy !== null || this.hasJustFailed(call.key)) return timedOut;
      if (this.pausedUntilMs.size >= failuresMax) this.pausedUntilMs.clear();
      this.pausedUntilMs.set(call.key, elapsedMs() + failurePauseMs);
      if (!call.source.isReported) this.parts.onLoaderError(error as Error);
      call.source.isReported = true;
      return timedOut;
    }
  }

  private hasJustFailed(key: string): boolean {
    return elapsedMs() < (this.pausedUntilMs.get(key) ?? 0);
  }
}
