/**
 * Copies the keys of migrating slots into batches while clients keep writing to them. It scans the
 * keyspace once, records the names of the keys that change, and sends their current state. Because
 * it copies state rather than commands, scripts, expiry and eviction need no special handling.
 */
import type { KeyListeners } from '../../../server/pushes/key-listeners.js';
import {
  ABSENT,
  DATABASES_MAX,
  type KeyListener,
  type Keyspace,
} from '../../../statemachine/api/keys.js';
import { MovedKeys, slotOf, TreeChanges } from '../../../statemachine/api/shards.js';
import { isTree } from '../../../statemachine/api/values.js';
import { shardLimits } from '../limits.js';
import { ShardError } from '../shard-log.js';
import { type CopyTools, LargeValue } from './large-value.js';

/** Approximate memory of a name in a set, in addition to its bytes. */
const nameOverheadBytes = 60;

const textOf = (bytes: Uint8Array, start: number, end: number) =>
  Buffer.from(bytes.buffer, bytes.byteOffset + start, end - start).toString('latin1');

export class SlotCopy implements KeyListener, CopyTools {
  readonly batch: MovedKeys;
  readonly trees: TreeChanges;
  /** The memory that the keys scanned so far count toward `maxmemory`. */
  foundBytes = 0;
  private nextRecord = 0;
  private readonly endRecord: number;
  private readonly changedNames = new Set<string>();
  private changedBytes = 0;
  /** A bit mask of the databases from which keys have been sent. */
  private sentDatabases = 0;
  /** The values that are sent in pieces, by database and key, and those with more left to send. */
  private readonly large = new Map<string, LargeValue>();
  private readonly unfinished = new Set<LargeValue>();
  /** Why the copy cannot be completed, or null. */
  private failure: string | null = null;
  readonly close: () => void;

  /**
   * `isMoving` has a 1 for each migrating hash slot. `shiftMs` is added to times, to convert them
   * from this shard's log clock to the target's.
   */
  constructor(
    readonly keyspace: Keyspace,
    listeners: Pick<KeyListeners, 'add' | 'remove'>,
    private readonly isMoving: Uint8Array,
    shiftMs: number,
    mayEvict = false,
  ) {
    this.batch = new MovedKeys(keyspace, shiftMs, mayEvict);
    this.trees = new TreeChanges(keyspace.nodes);
    this.endRecord = keyspace.recordLimit;
    listeners.add(this);
    // Changes to trees must be seen as they happen, to find the items that differ from the copy.
    const endWatch = keyspace.streamedReads.watchTrees(this.trees);
    this.close = () => {
      listeners.remove(this);
      endWatch();
    };
  }

  /** True once the scan has visited every key that existed when the copy began. */
  get isScanned(): boolean {
    return this.nextRecord >= Math.min(this.endRecord, this.keyspace.recordLimit);
  }

  /**
   * True if the target will be up to date once it has the current batch and the result of `seal`.
   */
  get isEqual(): boolean {
    return this.isScanned && this.changedNames.size + this.unfinished.size === 0;
  }

  /**
   * True if the backlog of changed keys is over half its limit, so the handover should start now.
   */
  get isFallingBehind(): boolean {
    return 2 * this.changedBytes > shardLimits.changedNamesBytesMax;
  }

  /**
   * Adds a bounded amount of data to the batch. Returns true if it got through all pending work.
   */
  fill(): boolean {
    if (this.keyspace.isReleased) this.flushed();
    if (this.failure !== null) throw new ShardError(`TRYAGAIN ${this.failure}`);
    const { batch } = this;
    const size = shardLimits.moveBatchBytes;
    // Changed keys, the scan and large values each get a share of the batch, so that none starves.
    batch.bytesMax = size;
    this.addChanged();
    const hasAllNames = this.changedNames.size === 0;
    batch.bytesMax = Math.max(size, batch.length + size / 4);
    // Pause the scan while too many large values are still waiting to be sent.
    if (this.unfinished.size < shardLimits.changingTreesMax) this.scan();
    batch.bytesMax = Math.max(size, batch.length + size / 2);
    this.addLarge();
    return hasAllNames && this.isScanned && this.unfinished.size === 0;
  }

  /**
   * Completes the values that were sent in pieces, by sending their deadlines and flags. Call this
   * once `isEqual` is true and the keys can no longer change.
   */
  seal(): void {
    for (const value of this.large.values()) {
      const record = this.recordOf(value);
      if (record === ABSENT) this.batch.gone(value.database, value.key);
      else this.batch.seal(record);
    }
  }

  private scan(): void {
    const { keyspace, batch } = this;
    const limit = Math.min(this.endRecord, keyspace.recordLimit);
    const end = Math.min(limit, this.nextRecord + shardLimits.moveRecordsAtOnce);
    while (this.nextRecord < end && !batch.isFull) {
      const record = this.nextRecord++;
      const slot = keyspace.hashSlotOf(record);
      if (slot < 0 || this.isMoving[slot] === 0 || !keyspace.isLive(record)) continue;
      this.foundBytes += keyspace.charge(record);
      this.add(record, shardLimits.wholeValueBytesMax);
    }
  }

  /**
   * Adds the changed keys. A change doesn't identify its database, so all databases are checked.
   */
  private addChanged(): void {
    const { keyspace, batch, large } = this;
    const { changingTreesMax, changingTreeBytesMin, wholeValueBytesMax } = shardLimits;
    const databases = Array.from({ length: DATABASES_MAX }, (_, number) => number).filter(
      (number) => this.sentDatabases & (1 << number) || keyspace.sizeOf(number) > 0,
    );
    let left = shardLimits.moveRecordsAtOnce;
    for (const name of this.changedNames) {
      if (batch.isFull || left-- === 0) return;
      this.changedNames.delete(name);
      this.changedBytes -= name.length + nameOverheadBytes;
      const key = Buffer.from(name, 'latin1');
      for (const database of databases) {
        const record = keyspace.find(key, 0, key.length, database);
        if (record === ABSENT) this.addGone(database, key);
        else {
          const isFollowed = isTree(keyspace.typeOf(record)) && large.size < changingTreesMax;
          this.add(record, isFollowed ? changingTreeBytesMin : wholeValueBytesMax);
        }
      }
    }
  }

  private add(record: number, wholeBytesMax: number): void {
    const { keyspace, large } = this;
    const database = keyspace.databaseOf(record);
    const isSmall = keyspace.valueSize(record) <= wholeBytesMax;
    this.sentDatabases |= 1 << database;
    if (isSmall && large.size === 0) return this.batch.whole(record);
    const start = keyspace.keyStart(record);
    const key = textOf(keyspace.keyBuffer(record), start, start + keyspace.keyLength(record));
    const name = `${database} ${key}`;
    if (!large.has(name)) {
      if (isSmall) return this.batch.whole(record);
      large.set(name, new LargeValue(database, Buffer.from(key, 'latin1')));
    }
    this.unfinished.add(large.get(name)!);
  }

  private addGone(database: number, key: Buffer): void {
    this.batch.gone(database, key);
    const name = `${database} ${key.toString('latin1')}`;
    const value = this.large.get(name);
    if (value === undefined) return;
    this.large.delete(name);
    this.unfinished.delete(value);
  }

  /** Continues the unfinished large values in round-robin order. */
  private addLarge(): void {
    const { unfinished } = this;
    for (const value of unfinished) {
      if (this.batch.isFull) return;
      unfinished.delete(value);
      const record = this.recordOf(value);
      if (record === ABSENT) {
        this.addGone(value.database, value.key);
        continue;
      }
      const result = value.update(this, record);
      if (result === 'changed') this.changed(value.key, 0, value.key.length);
      if (result === 'unfinished') return void unfinished.add(value);
    }
  }

  private recordOf({ key, database }: LargeValue): number {
    return this.keyspace.find(key, 0, key.length, database);
  }

  // KeyListener

  changed(bytes: Uint8Array, start: number, end: number): void {
    const { changedNames } = this;
    if (this.failure !== null || this.isMoving[slotOf(bytes, start, end)] === 0) return;
    const { size } = changedNames;
    if (changedNames.add(textOf(bytes, start, end)).size === size) return;
    this.changedBytes += end - start + nameOverheadBytes;
    if (this.changedBytes <= shardLimits.changedNamesBytesMax) return;
    this.failure = 'the keys change faster than the target stores them';
  }

  removed(bytes: Uint8Array, start: number, end: number): void {
    this.changed(bytes, start, end);
  }

  /** Resends the key, because the target may have evicted its copy while it was unprotected. */
  becameProtected(bytes: Uint8Array, start: number, end: number): void {
    this.changed(bytes, start, end);
  }

  /** Fails the copy, because a flush or a snapshot has changed keys without reporting each one. */
  flushed(): void {
    this.failure = 'the keys of this node were replaced';
  }

  settled(): void {}
}
