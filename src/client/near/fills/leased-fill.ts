/**
 * The fill protocol of release 0.8.0. A load holds a lease, every invalidation deletes that lease,
 * and the result is only stored if the lease still exists. It is used when the cluster's level or
 * the Redis user's permissions rule out guarded fills, and while some processes still run that
 * release.
 */
import { loadKey } from '../../library-keys.js';
import { Script } from '../../script.js';
import { withTags } from '../../tagged.js';
import type { Fill, FillValue } from './fill.js';
import type { KeyRead } from './key-read.js';
import type { Lease } from './lease.js';
import { writeMissNote } from './miss-note.js';

/**
 * Stores a loaded value if the lease still exists and the key hasn't changed. KEYS are the value's
 * key and the lease's key. ARGV are the lease's token, the value, its TTL in milliseconds or 0, and
 * the old value if there was one.
 */
const storeScript = new Script(`
if redis.call('GET', KEYS[2]) ~= ARGV[1] then return 0 end
if redis.call('GET', KEYS[1]) ~= (ARGV[4] or false) then return 0 end
local expiry = ARGV[3] == '0' and {} or {'PX', ARGV[3]}
-- Older clusters have no RELOADABLE.
local marked = redis.pcall('SET', KEYS[1], ARGV[2], 'RELOADABLE', unpack(expiry))
if marked.err == 'ERR syntax error' then redis.call('SET', KEYS[1], ARGV[2], unpack(expiry))
elseif marked.err then return marked end
return 1`);

export class LeasedFill<T> implements Fill<T> {
  constructor(private readonly read: KeyRead<T>) {}

  /** Returns true if the key, its lease and its tags still have the values that were read. */
  confirm(): Promise<boolean> {
    return this.read.isSame([this.read.target.key]);
  }

  async storeValue({ bytes, ttlMs }: FillValue<T>): Promise<boolean> {
    const { found, versions, target } = this.read;
    const { store, key, settings } = target;
    const old = found.raw === null ? [] : [found.raw];
    const args = [this.holder, withTags(bytes, versions), String(ttlMs ?? 0), ...old];
    const reply = await storeScript.run(store.keyspace, [key, loadKey(key)], args);
    // A script does not know its log position, so the value is read to cache it.
    store.read(key, { tags: settings.tags, withExpiry: settings.staleMs > 0 }).catch(store.onError);
    return Number(reply) === 1;
  }

  async deleteValue(raw: Buffer): Promise<boolean> {
    const { store, key } = this.read.target;
    const { write, fullKey } = store.keyspace;
    return Number(await write(['DELEX', fullKey(key), 'IFEQ', raw])) === 1;
  }

  async storeMiss(ttlMs: number): Promise<boolean> {
    const { store, key } = this.read.target;
    const mark = await store.keyspace.reloadableOptions(key);
    // The miss note only replaces the lease that this load read, which may be another process's.
    // Its tags are stored unconditionally.
    return writeMissNote(this.read, ttlMs, {
      ofNote: ['IFEQ', this.holder, ...mark],
      ofTags: mark,
    });
  }

  /** The random token that the lease contained when the key was read. */
  private get holder(): string {
    return this.read.tokenOf(loadKey(this.read.target.key));
  }
}

/** Wraps a guarded fill whose load also holds a lease. The note of a miss replaces that lease. */
export function withLease<T>(guarded: Fill<T>, read: KeyRead<T>, lease: Lease): Fill<T> {
  return {
    confirm: () => guarded.confirm(),
    // Other processes may be waiting for this load. Nodes may delay a guarded fill in those
    // processes' feeds, to report it together with later changes, but they report a deleted lease
    // immediately. So release the lease together with the fill.
    storeValue: async (value) =>
      (await Promise.all([guarded.storeValue(value), lease.release()]))[0],
    deleteValue: (raw) => guarded.deleteValue(raw),
    storeMiss: (ttlMs) => new LeasedFill(read).storeMiss(ttlMs),
  };
}
