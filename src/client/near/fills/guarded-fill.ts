/**
 * A fill that the cluster accepts only if the key is unchanged since the log position of its read,
 * and its guard and tags still have the same values. The methods that write resolve with false if
 * the cluster refused the write.
 */
import { elapsedMs } from '../../clock.js';
import { loadKey } from '../../library-keys.js';
import { parseReadPosition } from '../../log-position.js';
import { slotOf } from '../../shards/hash-slots.js';
import { withTags } from '../../tagged.js';
import { expiryArguments } from '../../writes.js';
import type { KeyRead } from './key-read.js';
import type { Lease } from './lease.js';
import { writeMissNote } from './miss-note.js';

export interface FillValue<T> {
  /** The value as the codec decodes it. */
  readonly value: T;
  readonly bytes: Buffer;
  /** The TTL in the cluster, or null for no expiry. */
  readonly ttlMs: number | null;
}

export class GuardedFill<T> {
  /** The log position of the read, or of its latest confirmation. */
  private position: string;
  /** The corresponding position for the key that notes a miss. Null if it isn't needed. */
  private notePosition: string | null;

  constructor(
    private readonly read: KeyRead<T>,
    private readonly lease: Lease | null,
  ) {
    this.position = read.found.answer.positionTextOf(read.target.key);
    const needsPosition = lease === null && read.target.settings.missMs !== null;
    this.notePosition = needsPosition ? this.position : null;
  }

  /**
   * Returns true if nothing has invalidated the read so far. It also advances the positions,
   * because the cluster refuses ones that are too old.
   */
  async confirm(): Promise<boolean> {
    const { key } = this.read.target;
    const [isSame, position, notePosition] = await Promise.all([
      this.read.isSame(),
      this.renew(key, this.position),
      this.notePosition === null ? null : this.renew(loadKey(key), this.notePosition),
    ]);
    if (position === null) return false;
    this.position = position;
    this.notePosition = notePosition;
    return isSame;
  }

  /** Stores a value, and caches it if the cluster has certainly accepted it. */
  async storeValue({ value, bytes, ttlMs }: FillValue<T>): Promise<boolean> {
    const { versions, found, watch, target } = this.read;
    const { store, key } = target;
    const raw = withTags(bytes, versions);
    const dueMs = elapsedMs() + (ttlMs ?? Number.POSITIVE_INFINITY);
    const options = [...expiryArguments(ttlMs), ...this.condition(this.position), 'WITHPOSITION'];
    const reply = await store.keyspace.write(['SET', store.keyspace.fullKey(key), raw, ...options]);
    if (reply === null) return false;
    const { answer } = found;
    const { index, nth } = parseReadPosition(String(reply)).position;
    const position = { index, nth, shard: answer.positionOf(key).shard };
    store.filled(key, { value, raw, versions, dueMs, isMissing: false, answer, position }, watch);
    return true;
  }

  /** Deletes the value that was read. */
  async deleteValue(): Promise<boolean> {
    const { store, key } = this.read.target;
    const { write, fullKey } = store.keyspace;
    return Number(await write(['DELEX', fullKey(key), 'IFUNCHANGED', this.position])) === 1;
  }

  /** Stores a note that the loader found no value, for `missTtl`. */
  async storeMiss(ttlMs: number): Promise<boolean> {
    if (this.lease !== null) {
      // The note has the same key as the lease, which every invalidation of this value deletes.
      const ofNote = ['IFEQ', this.lease.token, 'RELOADABLE'];
      return writeMissNote(this.read, ttlMs, { ofNote, ofTags: ['RELOADABLE'] });
    }
    if (this.notePosition === null) return false;
    const condition = this.condition(this.notePosition);
    // The miss note and the key that lists its tags are both written as guarded fills. A feed may
    // delay reporting a guarded fill, whereas a plain write would immediately wake every process
    // that follows the prefix.
    return writeMissNote(this.read, ttlMs, { ofNote: condition, ofTags: condition });
  }

  /**
   * Returns the SET arguments that guard the fill. A tag in another shard can't be a guard. If it
   * is invalidated, the value is still stored, but it refers to an old version and so is invalid.
   */
  private condition(position: string): readonly string[] {
    const { read } = this;
    const { fullKey, directory } = read.target.store.keyspace;
    const ownerOf = (key: string) => directory.ownerOf(slotOf(fullKey(key)));
    const guard = (key: string) => ['GUARD', fullKey(key), read.tokenOf(key)];
    const args = ['IFUNCHANGED', position, ...guard(read.guardKey)];
    for (const key of read.tagKeys) {
      if (!directory.isSharded || ownerOf(key) === ownerOf(read.target.key))
        args.push(...guard(key));
    }
    return args;
  }

  /** Returns a newer log position if the key is unchanged since `position`, or null otherwise. */
  private async renew(key: string, position: string): Promise<string | null> {
    const { keyspace } = this.read.target.store;
    const reply = await keyspace.read(['TGCACHE', 'UNCHANGED', keyspace.fullKey(key), position]);
    return reply === null ? null : String(reply);
  }
}
