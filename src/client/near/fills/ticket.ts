/**
 * The second half of a load. A ticket is the right to store a value that was loaded after a lookup
 * missed. Cluster errors are reported as events, and nothing is sent during a known outage.
 */
import assert from 'node:assert';
import { elapsedMs } from '../../clock.js';
import { codeOf } from '../../driver/driver.js';
import { TgcacheError } from '../../errors.js';
import { type FillValue, GuardedFill } from './guarded-fill.js';
import type { KeyRead } from './key-read.js';
import type { Lease } from './lease.js';

/** `refused` means that the key was invalidated. After `failed`, the outcome is unknown. */
export type FillOutcome = 'stored' | 'refused' | 'failed';

export class Ticket<T> {
  /** No invalidation was acknowledged between the read and this time. */
  provenAtMs: number;
  private state: 'open' | 'revoked' | 'used' = 'open';
  private readonly guarded: GuardedFill<T>;
  private confirming: Promise<boolean> | null = null;

  constructor(
    private readonly read: KeyRead<T>,
    private readonly lease: Lease | null,
  ) {
    this.guarded = new GuardedFill(read, lease);
    this.provenAtMs = read.found.answer.sentAtMs;
    lease?.keep(read.target.store.onError);
    read.extendVersions();
  }

  /** True if other processes may be waiting for the fill. */
  get hasLease(): boolean {
    return this.lease !== null;
  }

  /** Returns true if the key is known to have been invalidated before the ticket was used. */
  checkRevoked(): boolean {
    const { read } = this;
    if (this.state === 'open' && (read.watch.isWritten || read.hasChanged)) this.revoke();
    return this.state === 'revoked';
  }

  /**
   * Asks the cluster whether the ticket is still valid, and advances `provenAtMs` if so. Call it
   * about once a second during a slow load, because the cluster refuses old tickets.
   */
  confirm(): Promise<boolean> {
    this.confirming ??= this.askToConfirm().finally(() => {
      this.confirming = null;
    });
    return this.confirming;
  }

  fill(value: FillValue<T>): Promise<FillOutcome> {
    const { store, key } = this.read.target;
    return this.use(async () => {
      store.forget(key);
      const [isStored] = await Promise.all([
        this.guarded.storeValue(value),
        // Other processes may be waiting for this load. Nodes may delay a fill in their feeds, but
        // report a deleted lease immediately.
        this.lease?.release(),
        store.tags.extendAll(this.read.versions, value.ttlMs),
      ]);
      return isStored;
    });
  }

  /** Deletes the value that was read. With `missMs`, it also stores a note of the miss. */
  fillNothing(missMs: number | null): Promise<FillOutcome> {
    const { read, guarded } = this;
    const { store, key } = read.target;
    const { raw } = read.found;
    return this.use(async () => {
      const [isDeleted, , isNoted] = await Promise.all([
        raw === null || guarded.deleteValue(),
        missMs === null || store.tags.extendAll(read.versions, missMs),
        missMs === null || guarded.storeMiss(missMs),
      ]);
      if (raw !== null) store.forget(key);
      return isDeleted && isNoted;
    });
  }

  private async use(write: () => Promise<boolean>): Promise<FillOutcome> {
    assert(this.state !== 'used', 'a ticket is good for one fill');
    const outcome = this.checkRevoked() ? 'refused' : await this.send(write);
    const { counts } = this.read.target.store;
    if (outcome === 'refused') counts.fillsRefused++;
    else if (outcome === 'failed') counts.fillsFailed++;
    return outcome;
  }

  private async send(write: () => Promise<boolean>): Promise<FillOutcome> {
    this.state = 'used';
    const isStored = await this.ask(write);
    if (isStored === null) return 'failed';
    return isStored ? 'stored' : 'refused';
  }

  private async askToConfirm(): Promise<boolean> {
    if (this.state === 'revoked') return false;
    const sentAtMs = elapsedMs();
    const isCurrent = await this.ask(() => this.guarded.confirm());
    if (isCurrent === true) {
      this.provenAtMs = sentAtMs;
      this.read.extendVersions();
    } else if (isCurrent === false && this.state === 'open') this.revoke();
    return isCurrent === true;
  }

  /**
   * Invalidates the ticket and releases its lease, so that no other load waits for it. The loader
   * continues for its existing callers.
   */
  private revoke(): void {
    this.state = 'revoked';
    this.lease?.release().catch(this.read.target.store.onError);
  }

  private ask(send: () => Promise<boolean>): Promise<boolean | null> {
    const { store, key } = this.read.target;
    const explain = (error: unknown): never => {
      if (codeOf(error) !== 'WRONGTYPE') throw error;
      const name = store.keyspace.fullKey(key);
      const text = `${name} is not a string, so the loaded value cannot be stored there`;
      throw new TgcacheError('UNREADABLE', text, error);
    };
    return store.reachability.ask(() => send().catch(explain));
  }
}
