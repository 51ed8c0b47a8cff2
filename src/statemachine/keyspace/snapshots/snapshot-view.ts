/**
 * A point-in-time view of the keyspace, which produces the chunks of a snapshot while writes
 * continue. Opening one copies little more than the header. After that, the regions hand it a copy
 * of each granule before they change it (paged-region.ts), and the view drops those copies once it
 * has read them.
 */

import { type Header, INT_COUNT, Int, newHeader } from '../memory/header.js';
import type { GranuleKeeper, OpenViews, PagedRegion } from '../memory/paged-region.js';
import { type KeyspaceState, Kind } from '../state/keyspace-state.js';
import {
  ALL_REGIONS,
  CHUNK_HEADER_BYTES,
  checksum,
  type MetaReader,
  numCountOf,
  type Part,
  SNAPSHOT_MAGIC,
  slabPageEnd,
  snapshotParts,
  Version,
  versionAt,
} from './snapshot-format.js';

/** The copied granules of one page. */
type Granules = (Uint8Array | undefined)[];

export class SnapshotView implements GranuleKeeper {
  readonly epoch: number;
  private readonly views: OpenViews;
  private readonly regions: readonly (PagedRegion | null)[];
  private readonly header: Header;
  private readonly version: number;
  /** The length of each page of records that is packed, otherwise 0. */
  private readonly packed: Int32Array;
  /**
   * The copied granules, by region and page. A single Map with an entry per granule could get so
   * large that rehashing it would block the node.
   */
  private readonly kept: readonly Map<number, Granules>[];
  /** The byte ranges that are left to read. Each lies within one page, and becomes one chunk. */
  private readonly parts: Iterator<Part, void, void>;
  private readonly meta: MetaReader = (kind, word) => this.metaWord(kind, word);
  /** The memory of the chunks, which grows to the largest one. */
  private words = new Int32Array(0);
  private bytes = new Uint8Array(0);
  private headerSent = false;
  private open = true;
  /** The last part that was read. Granules up to here are no longer needed. */
  private passed: Part = { kind: Kind.header, page: 0, start: 0, end: 0 };

  constructor(state: KeyspaceState) {
    this.views = state.views;
    this.epoch = state.views.nextEpoch();
    this.regions = state.regions;
    this.version = versionAt(state.level);
    const { records } = state;
    this.packed = Int32Array.from(records.region.bytes, ({ length }, page) =>
      records.isPacked(page) ? length : 0,
    );
    this.header = newHeader();
    this.header.bytes.set(state.header.bytes);
    this.kept = state.regions.map(() => new Map());
    this.parts = snapshotParts(this.header, this.packed, this.meta);
    this.views.open(this);
  }

  /** Returns the next chunk, or null after the last one. The array is valid until the next call. */
  next(): Uint8Array | null {
    if (!this.open) return null;
    if (!this.headerSent) {
      this.headerSent = true;
      return this.headerChunk();
    }
    const part = this.parts.next();
    if (part.done) return null;
    return this.partChunk(part.value);
  }

  /** Releases all memory. Call it also after the last chunk. It may be called twice. */
  close(): void {
    if (!this.open) return;
    this.open = false;
    this.views.close(this);
    for (const pages of this.kept) pages.clear();
  }

  giveBack(): boolean {
    return this.views.giveBack();
  }

  needs(region: PagedRegion, page: number, granule: number): boolean {
    if (this.regions[region.kind] !== region) return false;
    // The page metadata is needed until the end.
    if (region.kind <= Kind.ownMeta) return true;
    if (region.kind === Kind.slab && granule * region.granuleBytes >= this.usedEnd(page)) {
      return false;
    }
    const { passed } = this;
    if (region.kind !== passed.kind) return region.kind > passed.kind;
    if (page !== passed.page) return page > passed.page;
    return (granule + 1) * region.granuleBytes > passed.end;
  }

  keep(region: PagedRegion, page: number, granule: number, bytes: Uint8Array): void {
    const pages = this.kept[region.kind]!;
    let granules = pages.get(page);
    if (granules === undefined) {
      granules = new Array(region.granuleCount(page));
      pages.set(page, granules);
    }
    granules[granule] = bytes;
  }

  /** Returns the length of the part of this slab page that is in the snapshot. */
  private usedEnd(page: number): number {
    return page < this.header.ints[Int.slabPages]! ? slabPageEnd(this.meta, page) : 0;
  }

  private metaWord(kind: number, word: number): number {
    const region = this.regions[kind]!;
    const page = Math.floor((word * 4) / region.pageBytes);
    const inPage = word * 4 - page * region.pageBytes;
    const granule = Math.floor(inPage / region.granuleBytes);
    const kept = this.kept[kind]!.get(page)?.[granule];
    if (kept === undefined) return region.words[page]![inPage / 4]!;
    const at = inPage - granule * region.granuleBytes;
    return new DataView(kept.buffer, kept.byteOffset).getInt32(at, true);
  }

  private headerChunk(): Uint8Array {
    const { version, header } = this;
    const nums = header.nums.subarray(0, numCountOf(version));
    const fields = [
      [SNAPSHOT_MAGIC, version, nums.length, INT_COUNT],
      new Int32Array(nums.buffer, 0, nums.length * 2),
      header.ints,
      version >= Version.withRegions ? [ALL_REGIONS] : [],
      version >= Version.compacted ? this.packed : [],
    ];
    this.makeRoom(fields.reduce((bytes, words) => bytes + words.length * 4, 0));
    let end = 0;
    for (const words of fields) {
      this.words.set(words, (CHUNK_HEADER_BYTES + end) / 4);
      end += words.length * 4;
    }
    return this.seal({ kind: Kind.header, page: 0, start: 0, end });
  }

  private partChunk(part: Part): Uint8Array {
    const region = this.regions[part.kind]!;
    this.letPassedGo(part);
    this.makeRoom(part.end - part.start);
    const kept = this.kept[part.kind]!.get(part.page);
    for (let at = part.start; at < part.end; ) {
      const granule = Math.floor(at / region.granuleBytes);
      const start = granule * region.granuleBytes;
      const end = Math.min(part.end, start + region.granuleBytes);
      const bytes = kept?.[granule] ?? region.granule(part.page, granule);
      const target = CHUNK_HEADER_BYTES + at - part.start;
      this.bytes.set(bytes.subarray(at - start, end - start), target);
      at = end;
    }
    this.passed = part;
    return this.seal(part);
  }

  private makeRoom(partBytes: number): void {
    if (CHUNK_HEADER_BYTES + partBytes <= this.bytes.length) return;
    this.words = new Int32Array((CHUNK_HEADER_BYTES + partBytes) / 4);
    this.bytes = new Uint8Array(this.words.buffer);
  }

  /** Drops the copies for the previous page, if the next part is in another one. */
  private letPassedGo(next: Part): void {
    const { kind, page } = this.passed;
    if (kind > Kind.ownMeta && (kind !== next.kind || page !== next.page)) {
      this.kept[kind]!.delete(page);
    }
  }

  /** Writes the chunk's header, with its checksum, and returns the finished chunk. */
  private seal(part: Part): Uint8Array {
    const end = CHUNK_HEADER_BYTES + part.end - part.start;
    this.words[0] = part.kind;
    this.words[1] = part.page;
    this.words[2] = part.start;
    this.words[3] = checksum(this.words.subarray(CHUNK_HEADER_BYTES / 4, end / 4));
    return this.bytes.subarray(0, end);
  }
}
