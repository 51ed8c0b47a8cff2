/**
 * The first half of a load. It reads a key, and returns either its value or a ticket for a fill. If
 * the ticket needs a version or a lease that doesn't exist, it creates that and reads again.
 */
import { elapsedMs } from '../../clock.js';
import { isPermissionDenied } from '../../connect/outcome.js';
import { loadKey, noValueMarker, tagKey } from '../../library-keys.js';
import { bounded, type Stop } from '../../waiting.js';
import type { ReadValue } from '../near-store.js';
import type { Watch } from '../watches.js';
import { KeyRead, type Target } from './key-read.js';
import type { Lease } from './lease.js';
import { Ticket } from './ticket.js';

/** The result is `unavailable` if the cluster has not answered, or nothing can be stored there. */
export type LookupResult<T> =
  | { readonly kind: 'value'; readonly value: T | undefined }
  | { readonly kind: 'ticket'; readonly ticket: Ticket<T> }
  | { readonly kind: 'unavailable' };

export interface LookupOptions<T> {
  /** Called after each read. Returns true if no load is needed. */
  readonly accepts: (found: ReadValue<T>) => boolean;
  readonly stop?: Stop;
}

/** Makes a lookup give its ticket only to the process that holds the lease. */
export interface Exclusion<T> {
  readonly lease: Lease;
  /** Called while another process holds the lease. The key is read again afterwards. */
  wait(read: KeyRead<T>): Promise<unknown>;
}

interface Attempt<T> {
  readonly found: ReadValue<T>;
  /** Null if the user isn't allowed to read the library's own keys. */
  readonly read: KeyRead<T> | null;
}

/**
 * How often a lookup may create its tag versions or take its lease before it gives up. A full
 * cluster could keep evicting them.
 */
const writesMax = 4;
const unavailable = { kind: 'unavailable' } as const;

export class Lookup<T> {
  /** The newest read. Null before the first one, and if the cluster has not answered. */
  found: ReadValue<T> | null = null;
  /**
   * `found` reflects every invalidation that was acknowledged by this time, and so does any value
   * that the loader returns afterwards.
   */
  provenAtMs = elapsedMs();
  private watch: Watch;
  private lease: Lease | null = null;
  private writes = 0;

  constructor(
    readonly target: Target<T>,
    private readonly options: LookupOptions<T>,
  ) {
    this.watch = this.newWatch();
  }

  /** True if this process has written the key or one of its tags since the newest read began. */
  get isWritten(): boolean {
    return this.watch.isWritten;
  }

  /** Call it once. It rejects only if it is stopped. */
  async run(exclusion: Exclusion<T> | null = null): Promise<LookupResult<T>> {
    this.lease = exclusion?.lease ?? null;
    for (;;) {
      const attempt = await this.ask(() => this.read());
      this.found = attempt?.found ?? null;
      this.provenAtMs = attempt?.found.answer.sentAtMs ?? elapsedMs();
      if (attempt === null) return unavailable;
      const { found, read } = attempt;
      if (this.options.accepts(found)) return { kind: 'value', value: found.value };
      if (read === null) return unavailable;
      this.lease?.protect(this.target.store.shield);
      const step = await this.prepare(read, exclusion);
      this.options.stop?.throwIfStopped();
      if (step === 'failed') return unavailable;
      if (step === 'ready') return { kind: 'ticket', ticket: new Ticket(read, this.lease) };
      // A write may have made the value in `found` invalid. Drop it, so that the caller can't use
      // it during the next read.
      if (this.watch.isWritten) this.found = null;
      this.watch.close();
      this.watch = this.newWatch();
    }
  }

  /** Ends the lookup and its ticket. Resolves when the lease is released. */
  async close(): Promise<void> {
    this.watch.close();
    await this.lease?.release().catch(this.target.store.onError);
  }

  private async read(): Promise<Attempt<T>> {
    const { target, watch } = this;
    const { store, key, settings } = target;
    const { keyspace } = store;
    if (!keyspace.directory.wasAnswered) await keyspace.directory.known();
    const guardKey = keyspace.guardKeyOf(key);
    const libraryKeys = this.lease === null ? [guardKey] : [guardKey, loadKey(key)];
    const [tags, withExpiry] = [settings.tags, settings.staleMs > 0];
    try {
      const all = { tags, withExpiry, withMiss: settings.missMs !== null, libraryKeys };
      const found = await store.readWatched(key, all, watch);
      return { found, read: new KeyRead(target, watch, found, guardKey) };
    } catch (error) {
      if (!isPermissionDenied(error)) throw error;
      const found = await store.readWatched(key, { tags, withExpiry }, watch);
      if (found.value === undefined) store.onError(error as Error);
      return { found, read: null };
    }
  }

  /**
   * Creates the tag versions and takes the lease if the fill needs them, or waits for another
   * process's lease. `again` means that the key must be read again.
   */
  private async prepare(
    read: KeyRead<T>,
    exclusion: Exclusion<T> | null,
  ): Promise<'ready' | 'again' | 'failed'> {
    if (read.lacksVersions) return this.write(() => read.createVersions());
    if (exclusion === null) return 'ready';
    const { lease } = exclusion;
    const holder = read.textOf(loadKey(this.target.key));
    if (holder === null || holder === noValueMarker) {
      return this.write(() => lease.take(holder === null ? 'free' : 'miss-note'));
    }
    if (holder === lease.token) return 'ready';
    await exclusion.wait(read);
    return 'again';
  }

  /**
   * Runs a write that counts towards `writesMax`. It doesn't count if `send` resolves with false,
   * which means that another load got there first.
   */
  private async write(send: () => Promise<unknown>): Promise<'again' | 'failed'> {
    const result = this.writes < writesMax ? await this.ask(send) : null;
    if (result !== false) this.writes++;
    return result === null ? 'failed' : 'again';
  }

  private ask<Result>(send: () => Promise<Result>): Promise<Result | null> {
    const { stop = null } = this.options;
    stop?.throwIfStopped();
    return bounded(this.target.store.reachability.ask(send), { signal: stop });
  }

  private newWatch(): Watch {
    const { store, key, settings } = this.target;
    const watch = store.watches.open();
    watch.add([key, ...settings.tags.map(tagKey)]);
    return watch;
  }
}
