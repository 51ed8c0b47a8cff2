/**
 * Hides memory latency when several keys are looked up together (group prefetching). It loads into
 * the CPU cache what the index will read to find the keys, or to add the missing ones. Each step
 * runs for all keys before the next one starts, so their cache misses overlap, and the CPU waits
 * once per step instead of once per step and key. The loops that read do nothing else, because a
 * CPU only looks a few hundred instructions ahead.
 */
import type { Args } from '../../../resp/args.js';
import { type Header, Int } from '../memory/header.js';
import type { PagedInts } from '../memory/paged-region.js';
import { type BlockStore, IN_PAGE } from '../memory/slab.js';
import { hashKey, linearBucket, linearParent } from '../records/key-hash.js';
import {
  ABSENT,
  Field,
  isLargeIn,
  keyLengthOf,
  type RecordTable,
  typeIn,
} from '../records/record-table.js';
import { isTree, rootIn } from '../trees/collection.js';
import type { Nodes } from '../trees/nodes.js';

/** Maximum number of keys that are prefetched together. */
export const AHEAD_MAX = 16;
/**
 * Maximum number of bytes to prefetch of each key and its value. The processor prefetches the rest
 * by itself.
 */
const AHEAD_BYTES = 160;

/** Roots up to this size are prefetched whole, one cache line after the other. */
const ROOT_BYTES = 1024;
const LINE_BYTES = 64;

const noBytes = new Uint8Array(0);

export class KeyPrefetcher {
  private readonly ints: Int32Array;
  /** The keys that haven't been found yet: their hashes, and the next records in their chains. */
  private readonly hashes = new Int32Array(AHEAD_MAX);
  private readonly recordIds = new Int32Array(AHEAD_MAX);
  /** How many elements of those two arrays are in use. */
  private sought = 0;
  /** The keys that were found: the buffers of their blocks, and the first and last byte to read. */
  private readonly buffers = Array.from({ length: AHEAD_MAX }, (): Uint8Array => noBytes);
  private readonly firsts = new Int32Array(AHEAD_MAX);
  private readonly lasts = new Int32Array(AHEAD_MAX);
  private found = 0;
  /** For each tree value: its key's index among those found, its handle's offset and its root. */
  private readonly owners = new Int32Array(AHEAD_MAX);
  private readonly handles = new Int32Array(AHEAD_MAX);
  private readonly roots = new Int32Array(AHEAD_MAX);
  private trees = 0;
  /** Depends on the prefetched bytes, so that the compiler does not remove the reads. */
  private read = 0;

  constructor(
    private readonly buckets: PagedInts,
    private readonly records: RecordTable,
    private readonly blocks: BlockStore,
    private readonly nodes: Nodes,
    header: Header,
  ) {
    this.ints = header.ints;
  }

  prefetch(keys: Args, seed: number): void {
    const count = Math.min(keys.count, AHEAD_MAX);
    // A single key has no other cache misses to overlap with.
    if (count < 2) return;
    this.found = 0;
    this.trees = 0;
    this.readBuckets(keys, count, seed);
    while (this.sought > 0) {
      this.readRecords();
      this.followChains();
    }
    this.readBlocks();
    if (this.trees > 0) this.readRoots();
    // The buffers would otherwise stay in memory after their keys are deleted.
    for (let at = 0; at < this.found; at++) this.buffers[at] = noBytes;
    this.readSplits(count - this.found);
  }

  /** A bucket stores its first record + 1, so an empty bucket gives -1, which is ABSENT. */
  private readBuckets(keys: Args, count: number, seed: number): void {
    const { buckets, hashes, recordIds } = this;
    const bucketCount = this.ints[Int.bucketCount]!;
    for (let at = 0; at < count; at++) {
      hashes[at] = hashKey(keys.bytes, keys.start(at), keys.end(at), seed);
    }
    for (let at = 0; at < count; at++) {
      recordIds[at] = buckets.get(linearBucket(hashes[at]!, bucketCount)) - 1;
    }
    this.sought = 0;
    for (let at = 0; at < count; at++) this.seek(hashes[at]!, recordIds[at]!);
  }

  private seek(hash: number, record: number): void {
    if (record === ABSENT) return;
    this.hashes[this.sought] = hash;
    this.recordIds[this.sought++] = record;
  }

  /** Reads both ends of each record, as half of them lie in two cache lines. */
  private readRecords(): void {
    const { records, recordIds, sought } = this;
    let read = 0;
    for (let at = 0; at < sought; at++) {
      const words = records.page(recordIds[at]!);
      const record = records.at(recordIds[at]!);
      read ^= words[record + Field.hash]! ^ words[record + Field.version]!;
    }
    this.read ^= read;
  }

  private followChains(): void {
    const { records, hashes, recordIds, sought } = this;
    this.sought = 0;
    for (let at = 0; at < sought; at++) {
      const words = records.page(recordIds[at]!);
      const record = records.at(recordIds[at]!);
      if (words[record + Field.hash] === hashes[at]) this.noteBlock(words, record);
      else this.seek(hashes[at]!, words[record + Field.next]! - 1);
    }
  }

  private noteBlock(words: Int32Array, record: number): void {
    const address = words[record + Field.address]!;
    const large = isLargeIn(words[record + Field.flags]!);
    const first = this.blocks.start(address, large);
    const length = keyLengthOf(words[record + Field.key]!) + words[record + Field.valueLength]!;
    const at = this.found++;
    this.buffers[at] = this.blocks.buffer(address, large);
    this.firsts[at] = first;
    this.lasts[at] = first + Math.min(Math.max(length, 1), AHEAD_BYTES) - 1;
    if (!isTree(typeIn(words[record + Field.flags]!))) return;
    this.owners[this.trees] = at;
    this.handles[this.trees++] = first + keyLengthOf(words[record + Field.key]!);
  }

  private readBlocks(): void {
    const { buffers, firsts, lasts, found } = this;
    let read = 0;
    for (let at = 0; at < found; at++) {
      const buffer = buffers[at]!;
      const first = firsts[at]!;
      const last = lasts[at]!;
      read ^= buffer[first]! ^ buffer[(first + last) >>> 1]! ^ buffer[last]!;
    }
    this.read ^= read;
  }

  /** A small tree is a single node, which commands search from its start to its end. */
  private readRoots(): void {
    const { buffers, owners, handles, roots, trees, nodes, blocks } = this;
    let read = 0;
    for (let at = 0; at < trees; at++) {
      roots[at] = rootIn(buffers[owners[at]!]!, handles[at]!);
      read ^= nodes.count(roots[at]!);
    }
    for (let at = 0; at < trees; at++) {
      const root = roots[at]!;
      const buffer = blocks.buffer(root, IN_PAGE);
      const start = blocks.start(root, IN_PAGE);
      const capacity = nodes.capacity(root);
      read ^= buffer[start + capacity - 1]!;
      if (capacity > ROOT_BYTES) continue;
      for (let line = LINE_BYTES; line < capacity; line += LINE_BYTES)
        read ^= buffer[start + line]!;
    }
    this.read ^= read;
  }

  /** Reads the first record of each bucket that is split when this number of keys is added. */
  private readSplits(added: number): void {
    const { ints, buckets, records } = this;
    const end = ints[Int.size]! + added;
    for (let bucket = ints[Int.bucketCount]!; bucket < end; bucket++) {
      const record = buckets.get(linearParent(bucket)) - 1;
      if (record !== ABSENT) this.read ^= records.get(record, Field.hash);
    }
  }
}
