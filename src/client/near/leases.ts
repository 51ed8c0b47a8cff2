/**
 * Leases in the cluster for loading the value of a key, and notes that there is nothing to load. A
 * lease ends when the key is deleted. A value that was loaded under it is then not stored.
 */
import { randomBytes } from 'node:crypto';
import type { Reply } from '../driver/driver.js';
import type { Keyspace } from '../keyspace.js';
import { Script } from '../script.js';
import { loadKey } from '../tagged.js';
import { expiryArguments } from '../writes.js';
import type { LoadPlan } from './options.js';

/** Stored instead of a lease when the loader returned no value. */
export const noValueMarker = '-';
/**
 * TTL of a lease in ms. If a process ends while it loads, others that share its load wait at most
 * this long. If none waits, there is more time: a value is not stored after its lease has expired,
 * and thousands of loads at once take a while.
 */
const leaseMs = { shared: 5000, own: 60_000 };
/** A lease is renewed this many times within its TTL. */
const renewalsPerTtl = 3;

/**
 * Stores a loaded value if the lease still exists. KEYS are the keys of the value and of the lease.
 * ARGV are the lease, the value, its TTL in ms or 0, and the old value if there was one.
 */
const storeScript = new Script(`
if redis.call('GET', KEYS[2]) ~= ARGV[1] then return 0 end
redis.call('DEL', KEYS[2])
local present = redis.call('GET', KEYS[1])
if present and present ~= ARGV[4] then return 0 end
if ARGV[3] == '0' then redis.call('SET', KEYS[1], ARGV[2])
else redis.call('SET', KEYS[1], ARGV[2], 'PX', ARGV[3]) end
return 1`);

function leaseMsFor(isShared: boolean): number {
  return isShared ? leaseMs.shared : leaseMs.own;
}

export class Leases {
  constructor(private readonly keyspace: Keyspace) {}

  static newToken(): string {
    return randomBytes(9).toString('base64url');
  }

  /**
   * Tries to take the lease. Returns the token that holds it now: `own`, that of another process,
   * or `noValueMarker` if nothing could be loaded recently and the plan has a `missMs`.
   */
  async take(key: string, own: string, { missMs, isShared }: LoadPlan): Promise<string> {
    await this.keyspace.directory.known();
    const fullKey = this.keyspace.fullKey(loadKey(key));
    const expiry = expiryArguments(leaseMsFor(isShared));
    const holder = await this.keyspace.write(['SET', fullKey, own, ...expiry, 'NX', 'GET']);
    if (holder === null) return own;
    if (String(holder) !== noValueMarker || missMs !== null) return String(holder);
    await this.keyspace.write(['SET', fullKey, own, ...expiry]);
    return own;
  }

  /** Extends the lease until the returned timer is cleared. */
  keep(
    key: string,
    token: string,
    isShared: boolean,
    failed: (error: Error) => void,
  ): NodeJS.Timeout {
    const fullKey = this.keyspace.fullKey(loadKey(key));
    const ttlMs = leaseMsFor(isShared);
    const command = ['SET', fullKey, token, 'IFEQ', token, ...expiryArguments(ttlMs)];
    const renew = () => this.keyspace.write(command).catch(failed);
    return setInterval(renew, ttlMs / renewalsPerTtl).unref();
  }

  /**
   * Ends the lease. If `missMs` is not null, other processes do not try to load the key for this
   * many ms.
   */
  release(key: string, token: string, missMs: number | null): Promise<Reply> {
    const fullKey = this.keyspace.fullKey(loadKey(key));
    if (missMs === null) return this.keyspace.write(['DELEX', fullKey, 'IFEQ', token]);
    return this.keyspace.write([
      'SET',
      fullKey,
      noValueMarker,
      'IFEQ',
      token,
      'PX',
      String(missMs),
    ]);
  }

  /**
   * Stores a loaded value in place of `old`, which is null if there was no value. A value that was
   * written in the meantime is kept.
   */
  async store(
    key: string,
    token: string,
    value: Buffer,
    ttlMs: number | null,
    old: Buffer | null,
  ): Promise<void> {
    const args = [token, value, String(ttlMs ?? 0), ...(old === null ? [] : [old])];
    await storeScript.run(this.keyspace, [key, loadKey(key)], args);
  }
}
