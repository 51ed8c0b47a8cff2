/**
 * A load's lease for `singleFlight: 'cluster'`, which is a key in the cluster that keeps other
 * processes from loading the same value. If it is lost, they may load it too.
 */

import { randomBytes } from 'node:crypto';
import type { Reply } from '../../driver/driver.js';
import type { Keyspace } from '../../keyspace.js';
import { loadKey, noValueMarker } from '../../library-keys.js';
import { clearInterval, setInterval, type Timer } from '../../timers.js';
import type { EvictionShield } from './eviction-shield.js';

/** The TTL of a lease in ms. If its process crashes, the others wait at most this long. */
const leaseMs = 5000;
/** A lease is renewed this many times within its TTL. */
const renewalsPerTtl = 3;

export class Lease {
  readonly token = randomBytes(9).toString('base64url');
  /** The last attempt to take the lease. Null if the cluster definitely doesn't have this token. */
  private attempt: Promise<unknown> | null = null;
  private releasing: Promise<unknown> = Promise.resolve();
  /** The shield that protects the lease from eviction, if one does. */
  private shield: EvictionShield | null = null;
  private renewing: Timer | undefined;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly key: string,
  ) {}

  private get fullKey(): string {
    return this.keyspace.fullKey(loadKey(this.key));
  }

  /** Protects the lease from eviction if the shield allows it. Call it before take(). */
  protect(shield: EvictionShield): void {
    if (this.shield === null && shield.protectLease()) this.shield = shield;
  }

  /** Takes a free lease, or replaces a note of a miss. Returns false if another load was first. */
  async take(found: 'free' | 'miss-note'): Promise<boolean> {
    this.attempt = this.set(found === 'miss-note' ? ['IFEQ', noValueMarker] : ['NX']);
    if ((await this.attempt) !== null) return true;
    this.attempt = null;
    return false;
  }

  /** Keeps renewing the lease until release(), as long as it has this token. */
  keep(failed: (error: Error) => void): void {
    const renew = () => this.set(['IFEQ', this.token]).catch(failed);
    this.renewing = setInterval(renew, leaseMs / renewalsPerTtl).unref();
  }

  /** Deletes the lease if it has this token, even if the reply to take() is late or lost. */
  release(): Promise<unknown> {
    const { attempt } = this;
    clearInterval(this.renewing);
    this.attempt = null;
    this.shield?.leaseEnded();
    this.shield = null;
    const end = () => this.keyspace.write(['DELEX', this.fullKey, 'IFEQ', this.token]);
    if (attempt !== null) this.releasing = attempt.then(end, end);
    return this.releasing;
  }

  private set(condition: readonly string[]): Promise<Reply> {
    return this.keyspace.write([
      'SET',
      this.fullKey,
      this.token,
      ...condition,
      'PX',
      String(leaseMs),
      ...(this.shield === null ? [] : ['NOEVICT']),
    ]);
  }
}
