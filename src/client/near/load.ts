/**
 * One load of a key, which the callers of a process share. It goes through these states:
 *
 * - `reading`: it reads the key, and ends if that answers the call. If a version or its lease is
 *   missing, it writes that and reads again.
 * - `waiting`: another process has the lease. After each change it is `reading` again.
 * - `loading`: the loader runs. Reads confirm regularly that nothing has invalidated the key.
 * - `queued`: with `backgroundStore`, its callers have the result, which waits for other fills.
 * - `storing`: the result is on its way to the cluster, which may refuse it.
 * - `ended`: it has a result, has failed or was aborted. Its lease is released in any case.
 *
 * Without the cluster it goes from `reading` to `loading`, and stores nothing.
 */
import { elapsedMs } from '../clock.js';
import { loadKey, noValueMarker, tagKey } from '../library-keys.js';
import { orAfter } from '../waiting.js';
import { storedMsFor, withJitter } from '../writes.js';
import { Fill } from './fill.js';
import type { FillQueue } from './fill-queue.js';
import { Lease } from './lease.js';
import { loadTimeout, type Source } from './loader-calls.js';
import type { NearStore, ReadValue } from './near-store.js';
import type { LoadSettings } from './options.js';
import type { Patience } from './patience.js';
import { Stop } from './stop.js';
import type { Watch } from './watches.js';

type State = 'reading' | 'waiting' | 'loading' | 'queued' | 'storing' | 'ended';

export interface LoadParts<T> {
  readonly store: NearStore<T>;
  readonly patience: Patience;
  readonly encode: (value: T) => Buffer;
  readonly queue: FillQueue;
  /** Returns true if the loader of this key has just failed, so that a stale value will do. */
  readonly hasJustFailed: (key: string) => boolean;
}

/** The time after which a waiting load reads the lease by itself. Usually the feed is earlier. */
const retryMs = 500;
export const tickMs = 250;
const ticksPerConfirmation = 4;
/** Maximum number of times that versions or the lease are written. A full cache may evict them. */
const preparationsMax = 4;

export class Load<T> {
  /** Its result, and `found`, include all invalidations that were acknowledged by this time. */
  provenAtMs = elapsedMs();
  /** True once a caller has got a stale value. The load then continues for later callers. */
  isRefresh = false;
  /** The result as soon as it is known, which is before it is stored. */
  loaded: { readonly value: T | undefined } | null = null;
  readonly result: Promise<T | undefined>;
  /** Resolves after the first read. */
  readonly read = new Milestone();
  /** Resolves when a loader runs, here or in another process. `hardTimeout` counts from then. */
  readonly begun = new Milestone();
  /** Resolves when the result is queued, or the load has ended. */
  readonly answered = new Milestone();
  /** True once callers may have the result although it is not stored. */
  isInBackground = false;
  /** Resolves when the load has left nothing behind in the cluster. */
  readonly released: Promise<void>;
  private state: State = 'reading';
  private readonly stop = new Stop();
  private callers = 0;
  private watch: Watch;
  /** The newest read. Null before the first one, and if the cluster has not answered. */
  private fill: Fill<T> | null = null;
  private mayStore = false;
  private lease: Lease | null = null;
  private isInvalidated = false;
  private confirming: Promise<boolean> | null = null;
  private loadingTicks = 0;

  constructor(
    private readonly parts: LoadParts<T>,
    private readonly key: string,
    private readonly source: Source<T>,
    private readonly settings: LoadSettings,
  ) {
    this.watch = this.newWatch();
    source.preparing?.(this);
    this.result = this.run();
    const release = () => this.releaseLease();
    this.released = this.result.then(release, release);
  }

  get found(): ReadValue<T> | null {
    return this.fill?.found ?? null;
  }

  /** Returns false if a new caller needs another load, as far as this process knows. */
  takesCaller(settings: LoadSettings): boolean {
    if (this.isInBackground && this.isUnwantedBy(settings)) return false;
    if (this.state === 'ended' || this.stop.isStopped) return false;
    const { isWritten } = this.watch;
    const isUnsent = this.state === 'loading' || this.state === 'queued';
    if (isUnsent && (isWritten || this.fill?.hasChanged)) this.invalidate();
    return !isWritten && !this.isInvalidated;
  }

  enter(): void {
    this.callers++;
  }

  /** The last caller aborts the loader, with its own reason if it has one. */
  leave(reason: unknown): void {
    if (--this.callers === 0 && this.loaded === null) this.abort(reason);
  }

  abort(reason: unknown): void {
    if (this.state !== 'ended') this.stop.stop(reason);
  }

  /** Call every `tickMs`, for all loads together, so that their confirmations share a read. */
  tick(): void {
    if (this.state !== 'loading') return;
    if (++this.loadingTicks % ticksPerConfirmation === 0) void this.confirm();
  }

  /** Returns false if the loader runs, and may lack an invalidation from before this time. */
  async confirmSince(sinceMs: number): Promise<boolean> {
    while (this.state === 'loading' && this.provenAtMs < sinceMs) {
      if (!(await this.stop.race(this.confirm()))) return false;
    }
    return true;
  }

  private async run(): Promise<T | undefined> {
    try {
      const found = await this.prepare();
      return found === null ? await this.store(await this.callLoader()) : found.value;
    } finally {
      this.state = 'ended';
      this.watch.close();
      this.source.prepared?.(this);
      this.read.reach();
      this.begun.reach();
      this.answered.reach();
    }
  }

  /** Returns what the cluster has if that answers the call, and null if the loader is needed. */
  private async prepare(): Promise<ReadValue<T> | null> {
    const { key, settings, parts } = this;
    for (let preparations = 0; ; this.watch = this.newWatch()) {
      this.state = 'reading';
      const fill = await this.ask(() => Fill.read(parts.store, key, settings, this.watch));
      this.fill = fill;
      this.provenAtMs = fill?.found.answer.sentAtMs ?? elapsedMs();
      this.read.reach();
      if (fill === null) return null;
      const { found } = fill;
      if (isAnswer(found, settings) || (found.value !== undefined && parts.hasJustFailed(key))) {
        this.loaded = found;
        return found;
      }
      if (fill.guardKey === null) return null;
      const step = await this.nextStep(fill, preparations < preparationsMax);
      this.mayStore = step === 'ready';
      if (step === 'ready' || step === 'failed') return null;
      if (step === 'written') preparations++;
      // The old value may be one that this process has invalidated meanwhile.
      if (this.watch.isWritten) this.fill = null;
      this.watch.close();
    }
  }

  /** Writes or waits for what the read lacks. After `written` and `waited`, another must follow. */
  private async nextStep(
    fill: Fill<T>,
    mayWrite: boolean,
  ): Promise<'ready' | 'written' | 'waited' | 'failed'> {
    if (fill.lacksVersions) {
      return mayWrite && (await this.ask(() => fill.createVersions())) ? 'written' : 'failed';
    }
    if (!fill.needsLease) return 'ready';
    this.lease ??= new Lease(this.parts.store.keyspace, this.key, this.settings.isClusterWide);
    const { lease } = this;
    const { guard } = fill;
    if (guard === null || guard === noValueMarker) {
      const isTaken = mayWrite ? await this.ask(() => lease.take(guard !== null)) : null;
      if (isTaken === null) return 'failed';
      return isTaken ? 'written' : 'waited';
    }
    if (guard === lease.token || !this.settings.isClusterWide) return 'ready';
    this.state = 'waiting';
    this.source.prepared?.(this);
    this.begin();
    const change = new Milestone();
    this.watch.onChange = () => change.reach();
    if (fill.hasChanged || fill.hasKeyChanged(loadKey(this.key))) change.reach();
    await this.stop.race(orAfter(change.reached, retryMs, undefined));
    return 'waited';
  }

  private callLoader(): Promise<T | undefined> {
    const { fill } = this;
    const { onError } = this.parts.store;
    this.stop.throwIfStopped();
    this.state = 'loading';
    this.source.prepared?.(this);
    if (fill !== null && this.mayStore) {
      if (fill.needsLease) this.lease!.keep(fill.guard!, onError);
      fill.extendVersions().catch(onError);
    }
    return this.source.load(this.key, this.stop, () => this.begin());
  }

  /**
   * Returns the value as the codec decodes it, so that the first caller gets what later ones do.
   */
  private async store(given: T | undefined): Promise<T | undefined> {
    const { key, settings, parts } = this;
    if (given === undefined) {
      this.loaded = { value: undefined };
      await this.send(0, (fill) => fill.storeNothing());
      return undefined;
    }
    const bytes = parts.encode(given);
    // A value may be a view of its bytes, and callers get it before these are sent.
    const value = parts.store.decode(key, settings.storesInBackground ? Buffer.from(bytes) : bytes);
    const ttlMs = isMiss(given, settings)
      ? withJitter(settings.missMs!, settings.jitter)
      : storedMsFor(settings, settings.staleMs, given);
    this.loaded = { value };
    await this.send(bytes.length, (fill) => fill.storeValue(value, bytes, ttlMs, this.lease));
    return value;
  }

  private send(bytes: number, write: (fill: Fill<T>) => Promise<void>): Promise<unknown> | null {
    const { fill, settings } = this;
    const { queue, patience, store } = this.parts;
    const isCurrent = () => this.mayStore && !fill!.hasChanged;
    if (fill === null || !isCurrent()) return null;
    this.stop.throwIfStopped();
    const sendNow = () => {
      this.state = 'storing';
      return patience.ask(() => write(fill));
    };
    const sendLater = async () => isCurrent() && !this.watch.isWritten && sendNow();
    const mayWait = settings.storesInBackground && !this.isUnwantedBy(settings);
    const queued = mayWait ? queue.add(bytes, sendLater) : null;
    if (queued === null) return this.stop.race(sendNow());
    this.state = 'queued';
    this.isInBackground = true;
    // The near cache still has the miss, or the stale value.
    store.forget(this.key);
    // Other processes may be waiting for the lease.
    if (fill.needsLease) queue.flush();
    this.answered.reach();
    return this.stop.race(queued);
  }

  /** Without `missTtl`, a missing row must be looked for again, even a moment later. */
  private isUnwantedBy({ missMs }: LoadSettings): boolean {
    return missMs === null && this.loaded!.value === undefined;
  }

  private begin(): void {
    const { hardTimeoutMs } = this.settings;
    if (!this.begun.isReached && hardTimeoutMs !== null) {
      void orAfter(this.released, hardTimeoutMs, undefined).then(() => {
        const isLate = this.loaded === null && this.state !== 'ended';
        if (isLate) this.abort(loadTimeout(this.key, hardTimeoutMs));
      });
    }
    this.begun.reach();
  }

  private confirm(): Promise<boolean> {
    this.confirming ??= this.askToConfirm().finally(() => {
      this.confirming = null;
    });
    return this.confirming;
  }

  private async askToConfirm(): Promise<boolean> {
    const { fill, parts } = this;
    if (fill === null || !this.mayStore) return false;
    const sentAtMs = elapsedMs();
    const isCurrent = await parts.patience.ask(() => fill.confirm());
    if (isCurrent === true) {
      this.provenAtMs = sentAtMs;
      fill.extendVersions().catch(parts.store.onError);
    } else if (isCurrent === false && this.state === 'loading') this.invalidate();
    return isCurrent === true;
  }

  /** The loader continues for its callers, but no other load has to wait for it. */
  private invalidate(): void {
    this.isInvalidated = true;
    this.mayStore = false;
    void this.releaseLease();
  }

  private async releaseLease(): Promise<void> {
    await this.lease?.release().catch(this.parts.store.onError);
  }

  private ask<Result>(send: () => Promise<Result>): Promise<Result | null> {
    this.stop.throwIfStopped();
    return this.stop.race(this.parts.patience.ask(send));
  }

  private newWatch(): Watch {
    const watch = this.parts.store.watches.open();
    watch.add([this.key, ...this.settings.tags.map(tagKey)]);
    return watch;
  }
}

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
