/**
 * Implements `getOrLoad` for keys that are not cached. Before a value is loaded, the key gets a
 * lease in the cluster. The lease ends when the key is deleted or its tags are invalidated. The
 * loaded value may then be outdated: it is returned to the callers that wait for it, but it is not
 * stored. With `singleFlight: 'cluster'` a process that finds the lease of another one waits for
 * the value that the other one loads.
 */
import { elapsedMs } from '../clock.js';
import { codeOf } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import { loadKey, noTags, tagKey, type Versions, withTags } from '../tagged.js';
import { orAborted, orAfter } from '../waiting.js';
import { ttlMsFor } from '../writes.js';
import { Leases, noValueMarker } from './leases.js';
import { type NearStore, type ReadValue, UnreadableError } from './near-store.js';
import type { LoadPlan } from './options.js';

/**
 * A function that loads the value of a key. Its signal is aborted when no caller waits any more.
 */
export type Loader<T> = (signal: AbortSignal) => Promise<T> | T;

export interface LoadsParts<T> {
  readonly store: NearStore<T>;
  readonly encode: (value: T) => Buffer;
  readonly onLoad: () => void;
  readonly onStale: () => void;
  /** Called with the error of a loader whose callers got an old value. */
  readonly onLoaderError: (error: Error) => void;
}

/**
 * The time after which a waiting process checks the lease by itself. Usually the feed reports its
 * end earlier.
 */
const retryMs = 500;

interface Load<T> {
  readonly value: Promise<T | undefined>;
  readonly abort: AbortController;
  readonly tags: readonly string[];
  waiting: number;
  isDone: boolean;
}

/** What is needed to store a loaded value. */
interface Lease {
  readonly token: string;
  readonly versions: Versions;
}

export class Loads<T> {
  private readonly leases: Leases;
  private readonly running = new Map<string, Load<T>>();
  /** Callbacks of those that wait for the leases of other processes, by key. */
  private readonly watchers = new Map<string, Set<() => void>>();
  /** True if the cluster is unreachable and a call has already waited for it in vain. */
  private hasGivenUp = false;
  /** Counts the answers of the cluster. While there are any it is slow, but not unreachable. */
  private answers = 0;

  constructor(private readonly parts: LoadsParts<T>) {
    this.leases = new Leases(parts.store.keyspace);
  }

  async get(key: string, loader: Loader<T | undefined>, plan: LoadPlan): Promise<T | undefined> {
    plan.signal?.throwIfAborted();
    // Invalid names throw here. After any other error of the cluster the loader is called.
    for (const name of [key, ...plan.tags.map(tagKey)]) this.parts.store.keyspace.fullKey(name);
    const running = this.running.get(key);
    if (running !== undefined && plan.staleMs === 0) return this.wait(running, plan.signal);
    const found = await orAborted(
      this.fromCluster(() => this.read(key, plan)),
      plan.signal,
    );
    if (found !== null && isYoung(found, plan)) return found.value;
    const load = this.running.get(key) ?? this.startLoad(key, loader, plan, found);
    if (found?.value === undefined) return this.wait(load, plan.signal);
    return this.waitOrOld(load, plan.timeoutMs, found.value);
  }

  /** Returns true if the cache knows that there is nothing to load for the key. */
  isMissing(key: string): boolean {
    return this.parts.store.fresh(loadKey(key))?.value === noValueMarker;
  }

  /** Called when the key was written here or the cluster reported a change. */
  changed(key: string): void {
    // The value that is being loaded may be outdated, so later callers do not wait for it.
    this.running.delete(key);
    for (const wake of this.watchers.get(key) ?? []) wake();
  }

  tagsChanged(tags: readonly string[]): void {
    for (const [key, load] of this.running) {
      if (tags.some((tag) => load.tags.includes(tag))) this.running.delete(key);
    }
  }

  /** Called after all keys that begin with this text were deleted. */
  cleared(start: string): void {
    for (const key of this.running.keys()) if (key.startsWith(start)) this.running.delete(key);
  }

  close(): void {
    const reason = new TgcacheError('CLOSED', 'the cache was closed');
    for (const { abort } of this.running.values()) abort.abort(reason);
    this.running.clear();
  }

  /**
   * Waits for an answer of the cluster. Returns null if there is none. The loader works without the
   * cluster, so the first calls wait only a short time, and later ones do not wait at all.
   */
  private async fromCluster<R>(ask: () => Promise<R>): Promise<R | null> {
    const { store } = this.parts;
    if (this.hasGivenUp && store.isLost) return null;
    this.hasGivenUp = false;
    const answer = ask().then(
      (reply) => {
        this.answers++;
        this.hasGivenUp = false;
        return reply;
      },
      (error: Error) => {
        store.trouble(error);
        return null;
      },
    );
    for (;;) {
      const { answers } = this;
      const reply = await orAfter(answer, retryMs, timedOut);
      if (reply !== timedOut) return reply;
      this.hasGivenUp = store.isLost && this.answers === answers;
      if (this.hasGivenUp) return null;
    }
  }

  /** Reads the value of a key. One that the codec cannot read is loaded again, and replaced. */
  private async read(key: string, { tags, staleMs }: LoadPlan): Promise<ReadValue<T>> {
    try {
      return await this.parts.store.read(key, tags, staleMs > 0);
    } catch (error) {
      if (!(error instanceof UnreadableError)) throw error;
      return { value: undefined, raw: error.raw, versions: noTags, dueMs: Number.NaN };
    }
  }

  // Waiting

  private async wait(load: Load<T>, signal: AbortSignal | null): Promise<T | undefined> {
    load.waiting++;
    try {
      return await orAborted(load.value, signal);
    } finally {
      load.waiting--;
      if (load.waiting === 0 && !load.isDone) load.abort.abort();
    }
  }

  /**
   * Returns the new value, or the old one after `timeoutMs` or if loading fails. That error is
   * reported as an event and not thrown.
   */
  private async waitOrOld(load: Load<T>, timeoutMs: number, old: T): Promise<T | undefined> {
    // The load continues even if no caller waits for it.
    load.waiting++;
    const loaded = load.value.catch((error: Error) => {
      this.parts.onLoaderError(error);
      return timedOut;
    });
    const value = timeoutMs === 0 ? timedOut : await orAfter(loaded, timeoutMs, timedOut);
    if (value !== timedOut) return value as T | undefined;
    this.parts.onStale();
    return old;
  }

  // Loading

  private startLoad(
    key: string,
    loader: Loader<T | undefined>,
    plan: LoadPlan,
    found: ReadValue<T> | null,
  ): Load<T> {
    const abort = new AbortController();
    const value = this.run(key, loader, plan, found, abort);
    const load: Load<T> = { value, abort, tags: plan.tags, waiting: 0, isDone: false };
    this.running.set(key, load);
    const end = () => {
      load.isDone = true;
      if (this.running.get(key) === load) this.running.delete(key);
    };
    abort.signal.addEventListener('abort', end, { once: true });
    value.then(end, end);
    return load;
  }

  private async run(
    key: string,
    loader: Loader<T | undefined>,
    plan: LoadPlan,
    found: ReadValue<T> | null,
    abort: AbortController,
  ): Promise<T | undefined> {
    const lease = found === null ? null : await this.fromCluster(() => this.lease(key, plan));
    if (lease === 'nothing') return undefined;
    if (lease !== null && 'value' in lease) return lease.value;
    this.parts.onLoad();
    const { trouble } = this.parts.store;
    const renewing =
      lease === null ? undefined : this.leases.keep(key, lease.token, plan.isShared, trouble);
    try {
      const value = await this.callLoader(key, loader, plan, abort).catch((error) => {
        if (lease !== null) this.inBackground(this.leases.release(key, lease.token, null));
        throw error;
      });
      return await this.store(key, value, lease, plan, found?.raw ?? null);
    } finally {
      clearInterval(renewing);
    }
  }

  private async callLoader(
    key: string,
    loader: Loader<T | undefined>,
    { hardTimeoutMs }: LoadPlan,
    abort: AbortController,
  ): Promise<T | undefined> {
    const { signal } = abort;
    // A loader that ignores the signal would otherwise keep its lease forever.
    const loading = orAborted(Promise.resolve(loader(signal)), signal);
    if (hardTimeoutMs === null) return loading;
    const value = await orAfter(loading, hardTimeoutMs, timedOut);
    if (value !== timedOut) return value;
    const text = `the loader of ${key} took longer than ${hardTimeoutMs} ms`;
    const error = new TgcacheError('LOAD_TIMEOUT', text);
    abort.abort(error);
    throw error;
  }

  /**
   * Takes the lease for loading the key. Returns the value instead if another process has loaded it
   * in the meantime, or 'nothing' if there is nothing to load.
   */
  private async lease(key: string, plan: LoadPlan): Promise<Lease | 'nothing' | ReadValue<T>> {
    const { store } = this.parts;
    // The versions are read before loading, so that a value is invalid if its tags are invalidated
    // while it is loaded. If the TTL depends on the value, they must not expire.
    const ttlMs = typeof plan.ttl === 'number' ? plan.ttl + plan.staleMs : null;
    const { versions } = await store.tags.of(plan.tags, ttlMs);
    const own = Leases.newToken();
    for (;;) {
      const { notified, stopWatching } = this.watch(loadKey(key));
      try {
        const token = await this.leases.take(key, own, plan);
        if (token === noValueMarker) {
          this.inBackground(store.readNote(loadKey(key)));
          return 'nothing';
        }
        if (!plan.isShared) return { token, versions };
        if (token !== own) await orAfter(notified, retryMs, undefined);
        const found = await this.read(key, plan);
        if (isYoung(found, plan)) {
          if (token === own) await this.leases.release(key, own, null);
          return found;
        }
        if (token === own) return { token, versions };
      } finally {
        stopWatching();
      }
    }
  }

  /**
   * Stores the loaded value and returns it as the codec decodes it, so that the first caller gets
   * the same value as later ones.
   */
  private async store(
    key: string,
    value: T | undefined,
    lease: Lease | null,
    plan: LoadPlan,
    old: Buffer | null,
  ): Promise<T | undefined> {
    const { store, encode } = this.parts;
    if (value === undefined) {
      if (lease !== null) this.inBackground(this.leases.release(key, lease.token, plan.missMs));
      return undefined;
    }
    const bytes = encode(value);
    const given = store.decode(key, bytes);
    if (lease === null) return given;
    const stored = withTags(bytes, lease.versions);
    await this.fromCluster(() =>
      this.leases.store(key, lease.token, stored, storedMs(value, plan), old).catch((error) => {
        if (codeOf(error) !== 'WRONGTYPE') throw error;
        const name = store.keyspace.fullKey(key);
        const text = `${name} is not a string, so the loaded value cannot be stored there`;
        throw new TgcacheError('UNREADABLE', text, error);
      }),
    );
    store.written([key]);
    this.inBackground(store.read(key, plan.tags, plan.staleMs > 0));
    return given;
  }

  /** Runs work that no caller waits for. Errors are reported as events. */
  private inBackground(work: Promise<unknown>): void {
    work.catch((error: Error) => this.parts.store.trouble(error));
  }

  private watch(key: string): {
    readonly notified: Promise<void>;
    readonly stopWatching: () => void;
  } {
    let wake = () => {};
    const notified = new Promise<void>((resolve) => {
      wake = resolve;
    });
    const watchers = this.watchers.get(key) ?? new Set();
    this.watchers.set(key, watchers.add(wake));
    const stopWatching = () => {
      if (watchers.delete(wake) && watchers.size === 0) this.watchers.delete(key);
    };
    return { notified, stopWatching };
  }
}

const timedOut = Symbol('timed out');

interface AgingValue {
  readonly value: unknown;
  readonly dueMs: number;
}

/** Returns true if there is a value that need not be loaded again yet. */
export function isYoung(
  { value, dueMs }: AgingValue,
  plan: Pick<LoadPlan, 'staleMs' | 'missMs'>,
): boolean {
  if (value === undefined) return false;
  return plan.staleMs === 0 || isMiss(value, plan) || elapsedMs() < dueMs - plan.staleMs;
}

/** Returns true if the value stands for a missing one and is cached for `missTtl`. */
function isMiss(value: unknown, { missMs }: Pick<LoadPlan, 'missMs'>): boolean {
  return value === null && missMs !== null;
}

/** Returns the time in ms for which a loaded value stays in the cluster, or null for no limit. */
function storedMs(value: unknown, plan: LoadPlan): number | null {
  if (isMiss(value, plan)) return plan.missMs;
  const ttlMs = ttlMsFor(plan.ttl, value);
  return ttlMs === null ? null : ttlMs + plan.staleMs;
}
