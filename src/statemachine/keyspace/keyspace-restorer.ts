/**
 * Builds a new keyspace from a snapshot's chunks, without touching the one in use. The result is
 * exactly the state that the snapshot was taken from, so applying the same entries to both gives
 * the same bytes.
 */
import { TgError } from '../../errors.js';
import { Keyspace } from './keyspace.js';
import { type Header, INT_COUNT, Int, Num, newHeader, WALL_SHIFT_AT } from './memory/header.js';
import { OpenViews, type PagedRegion } from './memory/paged-region.js';
import { Measure } from './records/databases.js';
import { PAGE_RECORDS, packedBytes, RECORD_BYTES } from './records/record-pages.js';
import {
  ALL_REGIONS,
  CHUNK_HEADER_BYTES,
  checksum,
  corrupt,
  HEADER_PREFIX_BYTES,
  numCountOf,
  ownBytes,
  type Part,
  SNAPSHOT_MAGIC,
  snapshotParts,
  Version,
} from './snapshots/snapshot-format.js';
import { KeyspaceState, Kind } from './state/keyspace-state.js';
import { policyName } from './state/policy-numbers.js';

const TABLE_LENGTH_MAX = 2 ** 30;
const SLAB_PAGES_MAX = 2 ** 15;

const signedNums: readonly number[] = [
  Num.wallAhead,
  Num.wallShift,
  Num.compactionSteps,
  Num.passScore,
];

/**
 * `load` skips the checksums, for chunks that are known to be intact. `check` only validates the
 * chunks. It needs hardly any memory, because it returns an empty keyspace.
 */
export type RestoreMode = 'check-and-load' | 'load' | 'check';

export class KeyspaceRestorer {
  private state: KeyspaceState | null = null;
  private parts: Iterator<Part, void, void> | null = null;
  /** The length of each page of records that is packed, otherwise 0. */
  private packed: Int32Array = new Int32Array(0);
  /** The records below this number have already been counted. */
  private countedRecords = 0;
  private version = 0;

  constructor(private readonly mode: RestoreMode = 'check-and-load') {}

  /**
   * Adds the next chunk of the view, which is copied. Throws CORRUPT if it is damaged, or
   * UNKNOWN_FORMAT.
   */
  chunk(bytes: Uint8Array): void {
    const words = wordsOf(bytes);
    const [, , , storedChecksum] = words;
    const payload = words.subarray(CHUNK_HEADER_BYTES / 4);
    if (this.mode !== 'load' && storedChecksum !== checksum(payload)) {
      throw corrupt('checksum');
    }
    if (this.state === null || this.parts === null) this.readHeader(words);
    else this.readPart(this.state, this.parts, words);
  }

  /** Call after the last chunk. */
  finish(): Keyspace {
    if (this.state === null || this.parts === null) throw corrupt('no header');
    if (!this.parts.next().done) throw corrupt('cut short');
    if (this.mode === 'check') return new Keyspace();
    const { regions, header } = this.state;
    // Free pages at the end of these regions have no chunks, but their numbers must exist.
    fillUp(regions[Kind.slab]!, header.ints[Int.slabPages]!);
    fillUp(regions[Kind.own]!, header.ints[Int.largeLimit]!);
    this.state.blocks.recount();
    this.countRecords(this.state);
    if (this.version < Version.withFlushes) countCharges(this.state);
    // A snapshot doesn't record whether member timers had just been postponed, so assume that they
    // had.
    this.state.postponeTimers();
    return new Keyspace(this.state);
  }

  /**
   * Counts the timers and blessed keys in newly loaded record pages. Only call it when no page is
   * half loaded.
   */
  private countRecords({ records, timers, header }: KeyspaceState): void {
    const end = Math.min(records.region.pageCount * PAGE_RECORDS, header.ints[Int.recordLimit]!);
    for (let record = this.countedRecords; record < end; record++) {
      if (timers.has(record)) timers.count(record, 1);
      if (records.isBlessed(record)) header.nums[Num.blessedKeys]!++;
    }
    this.countedRecords = end;
  }

  private readHeader(words: Int32Array): void {
    const { header, packed, version } = parseHeader(words);
    this.version = version;
    this.packed = packed;
    const state = new KeyspaceState(new OpenViews(), header);
    this.state = state;
    this.parts = snapshotParts(header, packed, (kind, word) => metaWord(state, kind, word));
  }

  private readPart(
    state: KeyspaceState,
    parts: Iterator<Part, void, void>,
    words: Int32Array,
  ): void {
    const next = parts.next();
    if (next.done) throw corrupt('more chunks than expected');
    const { kind, page, start, end } = next.value;
    if (words[0] !== kind || words[1] !== page || words[2] !== start) throw corrupt('order');
    const payload = words.subarray(CHUNK_HEADER_BYTES / 4);
    if (payload.length * 4 !== end - start) throw corrupt('length of a chunk');
    // Even a check loads the page metadata, because it determines which chunks must follow.
    if (this.mode === 'check' && kind > Kind.ownMeta) return;
    const region = state.regions[kind]!;
    if (start === 0) {
      this.countRecords(state);
      fillUp(region, page);
      const packedLength = kind === Kind.records ? this.packed[page] : 0;
      region.addPage(page, packedLength || pageBytes(state, region, page));
    }
    region.words[page]!.set(payload, start / 4);
  }
}

/**
 * Counts the charges per database, which older snapshots lack. Database 0 needs no counting,
 * because its charge is the total minus the other databases' charges.
 */
function countCharges(state: KeyspaceState): void {
  const { records, databases, header } = state;
  if (databases.stored(Measure.keys, 0) === header.ints[Int.size]) return;
  for (let record = 0; record < header.ints[Int.recordLimit]!; record++) {
    if (records.database(record) !== 0) state.countInDatabase(record, 1);
  }
}

/** Returns the bytes as words. Copies them if they are not aligned. */
function wordsOf(bytes: Uint8Array): Int32Array {
  if (bytes.length < CHUNK_HEADER_BYTES || bytes.length % 4 !== 0) throw corrupt('length');
  // Do not use slice(), which returns a view if `bytes` is a Node Buffer.
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes);
  return new Int32Array(aligned.buffer, aligned.byteOffset, aligned.length / 4);
}

/**
 * Parses the first chunk, whose payload has `nums` and `ints` after its HEADER_PREFIX_BYTES. Newer
 * versions add a bit mask of the snapshot's regions, and then the packed length of each page of
 * records.
 */
function parseHeader(words: Int32Array): {
  readonly header: Header;
  readonly packed: Int32Array;
  readonly version: number;
} {
  const prefix = CHUNK_HEADER_BYTES / 4;
  if (words[0] !== Kind.header || words[1] !== 0 || words[2] !== 0) throw corrupt('no header');
  if (words[prefix] !== SNAPSHOT_MAGIC) throw corrupt('magic');
  const version = words[prefix + 1] ?? 0;
  if (version < Version.first || version > Version.withOvershoot) {
    throw new TgError('UNKNOWN_FORMAT', `keyspace snapshot of version ${version}`);
  }
  const numsAt = prefix + HEADER_PREFIX_BYTES / 4;
  const intsAt = numsAt + numCountOf(version) * 2;
  const end = intsAt + INT_COUNT;
  const packedAt = version === Version.first ? end : end + 1;
  const fits = words[prefix + 2] === numCountOf(version) && words[prefix + 3] === INT_COUNT;
  if (!fits || words.length < packedAt) throw corrupt('header');
  if (version >= Version.withRegions) checkRegions(words[end]!);
  const header = newHeader();
  new Int32Array(header.nums.buffer).set(words.subarray(numsAt, intsAt));
  header.ints.set(words.subarray(intsAt, end));
  checkHeader(header);
  const pages = Math.ceil(header.ints[Int.recordLimit]! / PAGE_RECORDS);
  const packed = words.slice(packedAt);
  if (packed.length !== (version >= Version.compacted ? pages : 0)) throw corrupt('header');
  if (!packed.every(isPackedLength)) throw corrupt('length of a page of records');
  return { header, packed, version };
}

function isPackedLength(bytes: number): boolean {
  const isWithin = bytes >= packedBytes(0) && bytes < PAGE_RECORDS * RECORD_BYTES;
  return bytes === 0 || (isWithin && bytes % RECORD_BYTES === 0);
}

function checkRegions(regions: number): void {
  if ((regions & ~ALL_REGIONS) !== 0) {
    throw new TgError('UNKNOWN_FORMAT', `keyspace snapshot with the regions ${regions}`);
  }
  if (regions !== ALL_REGIONS) throw corrupt('a region is missing');
}

function checkHeader({ nums, ints }: Header): void {
  const within = (at: number, least: number, most: number): void => {
    const value = ints[at]!;
    if (value < least || value > most) throw corrupt(`header field ${at} is ${value}`);
  };
  within(Int.recordLimit, 0, TABLE_LENGTH_MAX);
  const recordLimit = ints[Int.recordLimit]!;
  for (const at of [Int.size, Int.freeRecord, Int.heapSize, Int.keysWithTtl])
    within(at, 0, recordLimit);
  for (const at of [Int.probationHead, Int.probationTail, Int.mainHead, Int.mainTail]) {
    within(at, -1, recordLimit - 1);
  }
  within(Int.bucketCount, 1, TABLE_LENGTH_MAX);
  within(Int.ghostSets, 0, TABLE_LENGTH_MAX);
  within(Int.sweepAt, -1, recordLimit);
  within(WALL_SHIFT_AT, 0, recordLimit + 1);
  within(Int.slabPages, 0, SLAB_PAGES_MAX);
  within(Int.largeLimit, 0, TABLE_LENGTH_MAX);
  if (policyName(ints[Int.policy]!) === null) throw corrupt('policy');
  for (const at of nums.keys()) {
    if (!(signedNums.includes(at) ? Number.isFinite(nums[at]) : nums[at]! >= 0)) {
      throw corrupt('a number of the header');
    }
  }
}

function metaWord(state: KeyspaceState, kind: number, word: number): number {
  const region = state.regions[kind]!;
  const page = Math.floor((word * 4) / region.pageBytes);
  return region.words[page]![(word * 4 - page * region.pageBytes) / 4]!;
}

function pageBytes(state: KeyspaceState, region: PagedRegion, page: number): number {
  if (region.kind !== Kind.own) return region.pageBytes;
  return ownBytes((kind, word) => metaWord(state, kind, word), page);
}

/** Adds page numbers without memory up to `count`. */
function fillUp(region: PagedRegion, count: number): void {
  while (region.pageCount < count) region.addPage(region.pageCount, 0);
}
