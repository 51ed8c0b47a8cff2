/**
 * Holds all of a keyspace's state: the header, the regions, and the structures that operate on
 * them. The structures have no state of their own, so the header and regions are the whole
 * snapshot, and flushing just creates a new KeyspaceState. The exception is `streamedReads`, which
 * tracks the streamed replies that are still reading, and is local to the node.
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { firstLevel, Level } from '../../../levels.js';
import { machineLimits } from '../../limits.js';
import { type Header, Int, Num, newHeader, WALL_SHIFT_AT } from '../memory/header.js';
import { type OpenViews, PagedInts, PagedRegion } from '../memory/paged-region.js';
import { BlockStore, SLAB_PAGE_BYTES } from '../memory/slab.js';
import { UndoLog } from '../memory/undo-log.js';
import { CreationPeriod } from '../orders/creation-period.js';
import { DueHeap } from '../orders/due-heap.js';
import { GhostTable } from '../orders/ghosts.js';
import { OwnKeys } from '../orders/own-keys.js';
import { ProbationShare } from '../orders/probation-share.js';
import { RecencyQueue } from '../orders/recency-queue.js';
import { ThrashDuel } from '../orders/thrash-duel.js';
import { Databases, type Measure } from '../records/databases.js';
import { HashIndex } from '../records/hash-index.js';
import { hashKey } from '../records/key-hash.js';
import { RECORD_BYTES } from '../records/record-pages.js';
import {
  ABSENT,
  Field,
  isLargeIn,
  keyLengthOf,
  Protection,
  Queue,
  RECORD_GRANULE_BYTES,
  RECORD_PAGE_BYTES,
  RecordTable,
} from '../records/record-table.js';
import { TimingWheel } from '../records/timing-wheel.js';
import {
  type Collection,
  type CollectionClass,
  chargeIn,
  isTree,
  rootIn,
} from '../trees/collection.js';
import { HashItems } from '../trees/hash-items.js';
import { LazyFreeList } from '../trees/lazy-free-list.js';
import { Nodes } from '../trees/nodes.js';
import { Capacity } from './capacity.js';
import { FlushedKeys } from './flushed-keys.js';
import { KeyPrefetcher } from './key-prefetcher.js';
import { MemberTimers, TIMER_CHARGE } from './member-timers.js';
import { policyNumbers } from './policy-numbers.js';
import { StreamedReads } from './streamed-reads.js';

/**
 * The regions in the order in which a snapshot holds them. `own` holds the separate buffers of
 * large values, and `slabMeta` and `ownMeta` describe the pages of `slab` and `own`.
 */
export const Kind = {
  header: 0,
  slabMeta: 1,
  ownMeta: 2,
  buckets: 3,
  records: 4,
  ghosts: 5,
  heap: 6,
  slab: 7,
  own: 8,
} as const;

const KiB = 1024;
/**
 * The size of the unit that is copied on its first change while a view is open. Keys that are
 * written together may be scattered, so each may cause several copies, and faulting in the memory
 * for those is the largest cost. With 64 KiB granules, writing a thousand keys would take 30 ms.
 * Even 16 KiB would be that slow on machines with slow page faults.
 */
export const GRANULE_BYTES = 4 * KiB;
/** The granule size for large values, which are written as a whole. */
const OWN_GRANULE_BYTES = 16 * KiB;
export const META_PAGE_BYTES = 128 * KiB;
export const TABLE_PAGE_BYTES = 256 * KiB;
/** Charge of an entry in addition to its key and value (docs/operate/eviction.md). */
export const CHARGE_OVERHEAD_BYTES = 56;

/**
 * Returns what a key counts towards maxmemory. Values that hold memory outside of their own bytes
 * must be charged for it here.
 */
export function chargeFor(keyBytes: number, valueBytes: number): number {
  return keyBytes + valueBytes + CHARGE_OVERHEAD_BYTES;
}

/** The policy until the first leader has logged the cluster's settings. */
const INITIAL_POLICY = 'allkeys-tlru';

/** Creates a keyspace without keys, limits or time. */
export function newKeyspaceState(views: OpenViews): KeyspaceState {
  const state = new KeyspaceState(views, newHeader());
  state.header.ints[Int.policy] = policyNumbers[INITIAL_POLICY];
  state.index.initialize();
  return state;
}

export class KeyspaceState {
  /** The level of the cluster (levels.ts), which is stored in the settings. */
  level = firstLevel;
  /**
   * The latest time to which a timer for expiring hash fields has been postponed. That happens when
   * there is no free page, because removing fields can need memory. Snapshots don't store it.
   */
  postponedToMs = 0;
  /** The regions by Kind. The header has no region, so its element is null. */
  readonly regions: readonly (PagedRegion | null)[];
  readonly records: RecordTable;
  readonly blocks: BlockStore;
  readonly index: HashIndex;
  readonly prefetcher: KeyPrefetcher;
  readonly wheel: TimingWheel;
  readonly probation: RecencyQueue;
  readonly main: RecencyQueue;
  readonly heap: DueHeap;
  readonly ghosts: GhostTable;
  readonly duel: ThrashDuel;
  readonly share: ProbationShare;
  readonly creation: CreationPeriod;
  readonly ownKeys: OwnKeys;
  readonly databases: Databases;
  readonly flushed: FlushedKeys;
  readonly nodes: Nodes;
  readonly lazyFree: LazyFreeList;
  readonly capacity: Capacity;
  /** The objects that collection() has created, one per class. */
  private readonly collections: { type: CollectionClass<Collection>; opened: Collection }[] = [];
  /**
   * Opens trees to expire their members. It isn't one of `collections`, because a command may have
   * a hash open there at the same time.
   */
  readonly expiring: HashItems;
  readonly timers = new MemberTimers(this);
  readonly streamedReads = new StreamedReads(this);
  private undo: UndoLog | null = null;
  /** The view epoch when this state was created. Views up to that epoch read earlier states. */
  readonly epoch: number;

  constructor(
    readonly views: OpenViews,
    readonly header: Header,
  ) {
    this.epoch = views.epoch;
    const table = (kind: number, bytes: number): PagedRegion =>
      new PagedRegion(views, kind, bytes, GRANULE_BYTES);
    const slabMeta = table(Kind.slabMeta, META_PAGE_BYTES);
    const ownMeta = table(Kind.ownMeta, META_PAGE_BYTES);
    const buckets = table(Kind.buckets, TABLE_PAGE_BYTES);
    const records = new PagedRegion(views, Kind.records, RECORD_PAGE_BYTES, RECORD_GRANULE_BYTES, {
      unitBytes: RECORD_BYTES,
    });
    const ghosts = table(Kind.ghosts, TABLE_PAGE_BYTES);
    const heap = table(Kind.heap, TABLE_PAGE_BYTES);
    const slab = new PagedRegion(views, Kind.slab, SLAB_PAGE_BYTES, GRANULE_BYTES, {
      pagesAlone: machineLimits.slabPagesAloneMax,
    });
    const own = new PagedRegion(views, Kind.own, SLAB_PAGE_BYTES, OWN_GRANULE_BYTES, {
      // Replacing a value with its own buffer leaves garbage, so a small cache only allows such
      // values a sixteenth of maxmemory.
      longAloneBytes: () =>
        Math.min(
          machineLimits.longValuesAloneBytes,
          header.nums[Num.maxmemory]! / 16 || Number.POSITIVE_INFINITY,
        ),
    });
    this.regions = [null, slabMeta, ownMeta, buckets, records, ghosts, heap, slab, own];
    const ints = (region: PagedRegion): PagedInts => new PagedInts(views, region);
    this.records = new RecordTable(views, records, header);
    this.blocks = new BlockStore(slab, ints(slabMeta), own, ints(ownMeta), header);
    this.index = new HashIndex(ints(buckets), this.records, this.blocks, header);
    this.nodes = new Nodes(this.blocks);
    this.prefetcher = new KeyPrefetcher(
      this.index.buckets,
      this.records,
      this.blocks,
      this.nodes,
      header,
    );
    this.wheel = new TimingWheel(this.records, header);
    this.probation = new RecencyQueue(this.records, header.ints, Queue.probation);
    this.main = new RecencyQueue(this.records, header.ints, Queue.main);
    this.heap = new DueHeap(ints(heap), this.records, header);
    this.ghosts = new GhostTable(ints(ghosts), header);
    this.duel = new ThrashDuel(header);
    this.share = new ProbationShare(header);
    this.creation = new CreationPeriod(this.records, header);
    this.ownKeys = new OwnKeys(this.records, header);
    this.databases = new Databases(header);
    this.flushed = new FlushedKeys(this);
    this.lazyFree = new LazyFreeList(this.nodes, header);
    this.capacity = new Capacity(header, this.blocks, this.lazyFree);
    this.expiring = new HashItems(this.nodes, header);
  }

  /** Notes that member timers may now fire late, and returns the time to postpone them to. */
  postponeTimers(): number {
    this.postponedToMs = Math.ceil(this.header.nums[Num.nowMs]!) + agreedLimits.expiryRetryMs;
    return this.postponedToMs;
  }

  /** True if a view, a streamed reply or the undo log may read this state after it is replaced. */
  get isStillRead(): boolean {
    return this.streamedReads.active || this.views.mayRead(this.epoch);
  }

  collection<Opened extends Collection>(type: CollectionClass<Opened>): Opened {
    const { collections } = this;
    // There are only a few types, so this is faster than a Map.
    for (let at = 0; at < collections.length; at++) {
      if (collections[at]!.type === type) return collections[at]!.opened as Opened;
    }
    const opened = new type(this.nodes, this.header);
    collections.push({ type, opened });
    return opened;
  }

  /** The undo log, which is created at the first savepoint. */
  get undoLog(): UndoLog {
    this.undo ??= new UndoLog(
      this.regions.flatMap((region) => region ?? []),
      this.header,
    );
    return this.undo;
  }

  /** The number of modifications modulo 2^32, which is also the newest key version. */
  get changes(): number {
    return this.header.ints[Int.changes]! >>> 0;
  }

  /** Returns a key's hash in the database with this internal number. */
  hashIn(bytes: Uint8Array, start: number, end: number, internal: number): number {
    return hashKey(bytes, start, end, this.databases.seed(internal));
  }

  /** Returns true if the record holds a key, which may have expired or belong to another shard. */
  isStored(record: number): boolean {
    return this.records.isHeld(record) && !this.flushed.has(record);
  }

  /** Starts a sweep, in which the next entries requeue every key under the current settings. */
  startSweep(): void {
    const { ints } = this.header;
    ints[Int.sweepAt] = ints[Int.recordLimit] === 0 ? -1 : 0;
  }

  countIn(database: number, measure: Measure): number {
    return this.flushed.remaining(measure, this.databases.internal(database));
  }

  chargeOf(record: number): number {
    const words = this.records.page(record);
    const at = this.records.at(record);
    const charge = chargeFor(keyLengthOf(words[at + Field.key]!), words[at + Field.valueLength]!);
    return charge + this.treeCharge(record);
  }

  /**
   * Returns the charge of the value in addition to its own bytes, which is 0 unless it is a tree.
   */
  treeCharge(record: number): number {
    if (!isTree(this.records.typeOf(record))) return 0;
    const { bytes, start } = this.valueAt(record);
    return chargeIn(bytes, start) + (this.timers.of(record) === ABSENT ? 0 : TIMER_CHARGE);
  }

  /** Call before a value is removed or replaced. */
  dropTreeOf(record: number): void {
    if (!isTree(this.records.typeOf(record))) return;
    const { bytes, start } = this.valueAt(record);
    const timer = this.timers.of(record);
    if (timer !== ABSENT) this.timers.remove(timer);
    this.dropTree(rootIn(bytes, start), chargeIn(bytes, start));
  }

  /**
   * Frees a tree that no key refers to any more. `charge` is what it counted toward maxmemory. A
   * tree with several nodes is freed lazily.
   */
  dropTree(root: number, charge: number): void {
    const { nodes, lazyFree } = this;
    if (nodes.isShared(root) || nodes.level(root) === 0) nodes.dismiss(root);
    else lazyFree.add(root, this.level >= Level.pacedReclaiming ? charge : null);
  }

  valueAt(record: number): { readonly bytes: Uint8Array; readonly start: number } {
    const { records, blocks } = this;
    const words = records.page(record);
    const at = records.at(record);
    const address = words[at + Field.address]!;
    const large = isLargeIn(words[at + Field.flags]!);
    const start = blocks.start(address, large) + keyLengthOf(words[at + Field.key]!);
    return { bytes: blocks.buffer(address, large), start };
  }

  /**
   * Returns the shift in ms that the last wall clock correction has yet to apply to this record's
   * deadline.
   */
  owedShiftMs(record: number): number {
    const { nums, ints } = this.header;
    const at = ints[WALL_SHIFT_AT]!;
    return at === 0 || record < at - 1 ? 0 : nums[Num.wallShift]!;
  }

  /** Mean charge of the keys that may be evicted, rounded down, or 0 without such keys. */
  meanCharge(
    usedBytes = this.header.nums[Num.usedBytes]!,
    size = this.header.ints[Int.size]!,
  ): number {
    const { nums } = this.header;
    const keys = size - nums[Num.protectedKeys]! - nums[Num.persistentKeys]!;
    const bytes = usedBytes - nums[Num.protectedBytes]! - nums[Num.persistentBytes]!;
    return keys === 0 ? 0 : Math.floor(bytes / keys);
  }

  /**
   * Takes the key out of its queue, and protects it from eviction for `reason` (Protection). By
   * default, a blessed key stays blessed.
   */
  protect(record: number, reason: number, isBlessed = this.records.isBlessed(record)): void {
    this.detach(record);
    this.records.setProtection(record, isBlessed ? reason | Protection.blessed : reason);
    if (isBlessed) this.header.nums[Num.blessedKeys]!++;
    this.countProtected(record, 1, this.chargeOf(record));
  }

  private countProtected(record: number, keys: number, bytes: number): void {
    this.databases.countProtected(this.records.database(record), keys, bytes);
    const { nums } = this.header;
    nums[Num.protectedKeys] = nums[Num.protectedKeys]! + keys;
    nums[Num.protectedBytes] = nums[Num.protectedBytes]! + bytes;
  }

  /** Takes a key out of its queue, because the current policy may not evict it. */
  setAside(record: number): void {
    if (this.records.isPersistent(record)) return;
    this.detach(record);
    if (this.level < Level.adaptiveProbation) return;
    this.records.setPersistent(record, true);
    this.countPersistent(1, this.chargeOf(record));
  }

  private countPersistent(keys: number, bytes: number): void {
    const { nums } = this.header;
    nums[Num.persistentKeys]! += keys;
    nums[Num.persistentBytes]! += bytes;
  }

  pushProbation(record: number, atHead: boolean): void {
    const { nums } = this.header;
    if (atHead) this.probation.pushHead(record);
    else this.probation.pushTail(record);
    nums[Num.probationBytes] = nums[Num.probationBytes]! + this.chargeOf(record);
  }

  /** Takes the key out of its queue or heap, or clears its protected or persistent mark. */
  detach(record: number): void {
    switch (this.records.queue(record)) {
      case Queue.none:
        if (this.records.isPersistent(record)) {
          this.countPersistent(-1, -this.chargeOf(record));
          this.records.setPersistent(record, false);
        }
        if (this.records.protection(record) === Protection.none) break;
        if (this.records.isBlessed(record)) this.header.nums[Num.blessedKeys]!--;
        this.countProtected(record, -1, -this.chargeOf(record));
        this.records.setProtection(record, Protection.none);
        break;
      case Queue.probation: {
        const { nums } = this.header;
        this.probation.remove(record);
        nums[Num.probationBytes] = nums[Num.probationBytes]! - this.chargeOf(record);
        break;
      }
      case Queue.main:
        this.main.remove(record);
        break;
      case Queue.heap:
        this.heap.remove(record);
        break;
    }
  }

  /** Adds the key's charge to its database's counts, or subtracts it. The totals don't change. */
  countInDatabase(record: number, sign: 1 | -1): void {
    const { records, databases } = this;
    const internal = records.database(record);
    const bytes = sign * this.chargeOf(record);
    databases.countBytes(internal, bytes);
    if (records.protection(record) !== Protection.none)
      databases.countProtected(internal, sign, bytes);
  }

  /** Adds `bytes` to the charge of an existing key. */
  addCharge(record: number, bytes: number): void {
    const { nums } = this.header;
    nums[Num.usedBytes] = nums[Num.usedBytes]! + bytes;
    this.databases.countBytes(this.records.database(record), bytes);
    if (this.records.queue(record) === Queue.probation) {
      nums[Num.probationBytes] = nums[Num.probationBytes]! + bytes;
    } else if (this.records.protection(record) !== Protection.none)
      this.countProtected(record, 0, bytes);
    else if (this.records.isPersistent(record)) this.countPersistent(0, bytes);
  }
}
