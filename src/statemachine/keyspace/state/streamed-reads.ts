/**
 * Lets a streamed reply (StreamedReply) keep reading the keyspace after its command has finished,
 * and still see the state as of that command. The code that changes keys (entries.ts) reports each
 * change here before making it, and whatever a reply still needs is copied first. This is local to
 * the node, and isn't replicated.
 *
 * After a flush, a walk over the keys keeps the old state in memory. Single values are copied out
 * instead, so that one slow client reading a value can't pin the memory of all keys.
 */

import type { CopyWatcher } from '../../../resp/reply-sink.js';
import { machineLimits } from '../../limits.js';
import { type Header, Int, Num } from '../memory/header.js';
import type { BlockStore } from '../memory/slab.js';
import type { Databases } from '../records/databases.js';
import { Field, type RecordTable } from '../records/record-table.js';
import { HeldTree } from '../trees/held-tree.js';
import type { ItemTree } from '../trees/item-tree.js';
import type { NodeKeeper, Nodes } from '../trees/nodes.js';
import type { FlushedKeys } from './flushed-keys.js';

/** The parts of a keyspace that streamed replies read. */
interface ReadState {
  readonly header: Header;
  readonly records: RecordTable;
  readonly blocks: BlockStore;
  readonly nodes: Nodes;
  readonly databases: Databases;
  readonly flushed: FlushedKeys;
}

export type VisitKey = (bytes: Uint8Array, start: number, end: number) => void;

export class StreamedReads {
  /**
   * True if a value is held or a walk is being notified. If false, changes to keys need not be
   * reported here. Readers of trees are notified separately, through `keepers`.
   */
  active = false;
  private readonly values = new Map<number, HeldValue>();
  private readonly walks = new Set<KeyWalk>();
  private readonly trees = new Set<HeldTree>();
  /** The readers that are notified before a tree's block changes, so that they can copy it. */
  private readonly keepers = new Set<NodeKeeper>();
  /**
   * The copies that have been made for the current change to a tree. All readers share them,
   * because a transaction may have many streamed replies for the same value.
   */
  private readonly copies = new Map<number, Uint8Array>();
  private readonly treeKeeper: NodeKeeper = {
    keep: (address, large, length) => {
      for (const keeper of this.keepers) keeper.keep(address, large, length);
      if (this.copies.size > 0) this.copies.clear();
    },
  };

  constructor(private readonly state: ReadState) {}

  /** Holds the key's current value for a reader. Call release() on the result. */
  holdValue(record: number): HeldValue {
    let held = this.values.get(record);
    if (held === undefined) {
      held = new HeldValue(this.state, record, () => this.forgetValue(record));
      this.values.set(record, held);
      this.active = true;
    }
    held.uses++;
    return held;
  }

  private forgetValue(record: number): void {
    this.values.delete(record);
    this.updateActive();
  }

  /**
   * Keeps `count` items of an open tree readable as they are now, starting at the current item and
   * going backward if `isReversed` is true. Call close() on the result.
   */
  holdTree(tree: ItemTree, count: number, isReversed = false): HeldTree {
    const onClose = (closed: HeldTree) => {
      this.trees.delete(closed);
      endWatch();
    };
    const held = new HeldTree(tree, count, isReversed, onClose, this.copies);
    this.trees.add(held);
    const endWatch = this.watchTrees(held);
    return held;
  }

  /** Calls `keeper` before any tree block changes. Returns a function that unsubscribes it. */
  watchTrees(keeper: NodeKeeper): () => void {
    this.keepers.add(keeper);
    this.state.nodes.keeper = this.treeKeeper;
    return () => {
      this.keepers.delete(keeper);
      if (this.keepers.size === 0) this.state.nodes.keeper = null;
    };
  }

  /** Iterates over the keys that a database has now. Call close() on the result. */
  walk(internal: number, visit: VisitKey): KeyWalk {
    const isNotified = this.walks.size < machineLimits.keyWalksMax;
    const walk = new KeyWalk(this.state, internal, visit, isNotified, () => {
      this.walks.delete(walk);
      this.updateActive();
    });
    if (isNotified) this.walks.add(walk);
    this.updateActive();
    return walk;
  }

  private updateActive(): void {
    this.active = this.values.size > 0 || this.walks.size > 0;
  }

  /** Returns true if the key's value is being read. */
  holds(record: number): boolean {
    return this.values.has(record);
  }

  /**
   * Call before the key's value changes. Returns true if the readers keep its buffer, which
   * must then not be written.
   */
  valueChanges(record: number): boolean {
    return this.values.get(record)?.detach() ?? false;
  }

  /** Call when the state is replaced, so that only streamed replies still use it. */
  abandoned(): void {
    for (const held of [...this.values.values()]) held.detach();
    for (const held of this.trees) held.detach();
    this.copies.clear();
  }

  /** Call when the record gets a new key. */
  keyAdded(record: number): void {
    for (const walk of this.walks) walk.skip(record);
  }

  /** Call before the record's key is removed or moved to another database. */
  beforeKeyLeaves(record: number): void {
    for (const walk of this.walks) walk.visitNow(record);
  }
}

/**
 * A value as it was when it was requested. It is only copied if it changes before it has been read.
 */
export class HeldValue {
  readonly length: number;
  /** Number of replies that read it. */
  uses = 0;
  /**
   * Set if the running transaction's reply includes this value. It is notified when the value is
   * copied, so that it can count that memory.
   */
  watcher: CopyWatcher | null = null;
  private copy: Uint8Array | null = null;
  /** Null once the value has been copied. */
  private source: { readonly state: ReadState; readonly forget: () => void } | null;

  constructor(
    state: ReadState,
    private readonly record: number,
    forget: () => void,
  ) {
    this.source = { state, forget };
    this.length = state.records.get(record, Field.valueLength);
  }

  /** Returns a part of the value, valid until the next change of the keyspace. */
  view(from: number, to: number): Uint8Array {
    if (this.copy !== null) return this.copy.subarray(from, to);
    const { records, blocks } = this.source!.state;
    const address = records.get(this.record, Field.address);
    const large = records.isLarge(this.record);
    const start = blocks.start(address, large) + records.keyLength(this.record);
    return blocks.buffer(address, large).subarray(start + from, start + to);
  }

  /** The share of the copied memory for one reader. */
  get heldBytes(): number {
    return this.copy === null ? 0 : this.copy.length / this.uses;
  }

  /**
   * Makes this value independent of the keyspace. Returns true if it took over the buffer instead
   * of copying it.
   */
  detach(): boolean {
    const { state, forget } = this.source!;
    const { records, blocks } = state;
    const isLent =
      records.isLarge(this.record) && blocks.own.mayLend(records.get(this.record, Field.address));
    const value = this.view(0, this.length);
    this.copy = isLent ? value : new Uint8Array(value);
    this.watcher?.copied(this.length);
    this.source = null;
    forget();
    return isLent;
  }

  release(): void {
    this.uses--;
    if (this.uses === 0) this.source?.forget();
  }
}

/**
 * Visits each key that existed when the walk began, exactly once. Keys come in record order, except
 * that a key is visited early if it is about to be removed.
 */
export class KeyWalk {
  private next = 0;
  private readonly end: number;
  private readonly nowMs: number;
  /**
   * The database's hash seed when the walk began, or null if it had no flushed keys then. FLUSHDB
   * ASYNC changes the seed and frees the keys later, so the walk skips keys with any other seed.
   */
  private readonly seed: number | null;
  /** Has a bit for each record to skip: its key was visited early, or is newer than this walk. */
  private done: Uint8Array | null = null;

  constructor(
    private readonly state: ReadState,
    private readonly internal: number,
    private readonly visit: VisitKey,
    /**
     * False if too many other walks are open for this one to be notified of changes. It must then
     * finish before the next change.
     */
    readonly isNotified: boolean,
    readonly close: () => void,
  ) {
    this.end = state.header.ints[Int.recordLimit]!;
    this.nowMs = state.header.nums[Num.nowMs]!;
    this.seed = state.flushed.hasAnyIn(internal) ? state.databases.seed(internal) : null;
  }

  /** Visits the next records. Returns true when all are done. */
  step(count: number): boolean {
    const last = Math.min(this.next + count, this.end);
    while (this.next < last) {
      const record = this.next++;
      if (!this.isDone(record)) this.visitRecord(record);
    }
    return this.next === this.end;
  }

  visitNow(record: number): void {
    if (record < this.next || record >= this.end || this.isDone(record)) return;
    this.visitRecord(record);
    this.skip(record);
  }

  skip(record: number): void {
    if (record < this.next || record >= this.end) return;
    this.done ??= new Uint8Array(Math.ceil(this.end / 8));
    this.done[record >>> 3]! |= 1 << (record & 7);
  }

  private isDone(record: number): boolean {
    return this.done !== null && (this.done[record >>> 3]! & (1 << (record & 7))) !== 0;
  }

  private visitRecord(record: number): void {
    const { records, blocks } = this.state;
    if (!records.isHeld(record) || records.database(record) !== this.internal) return;
    if (this.seed !== null && !this.state.flushed.hasSeed(record, this.seed)) return;
    // No command gives a key a deadline in the past, so a key with one had expired before the walk
    // began.
    const dueMs = records.dueMs(record);
    if (dueMs !== 0 && dueMs <= this.nowMs) return;
    const address = records.get(record, Field.address);
    const large = records.isLarge(record);
    const start = blocks.start(address, large);
    this.visit(blocks.buffer(address, large), start, start + records.keyLength(record));
  }
}
