/**
 * The format of a keyspace snapshot, whose bytes are also the input to the state's digest. A
 * snapshot is a sequence of chunks, each of which starts with four little-endian 32-bit words:
 *
 *   region kind | page | offset in the page | checksum of the payload
 *
 * The first chunk holds the keyspace's header. The header and the page metadata determine which
 * chunks follow, so the writer and the reader both get that list from snapshotParts().
 */

import { agreedLimits } from '../../../agreed-limits.js';
import { TgError } from '../../../errors.js';
import { Level } from '../../../levels.js';
import {
  COMPACTED_NUM_COUNT,
  EARLY_NUM_COUNT,
  FLUSHES_NUM_COUNT,
  type Header,
  Int,
  NUM_COUNT,
  OWN_KEYS_NUM_COUNT,
  SHARE_NUM_COUNT,
  SIZE_CLASSES,
} from '../memory/header.js';
import { classBytes } from '../memory/size-classes.js';
import { LARGE_META_WORDS, PAGE_META_WORDS, PageMeta, SLAB_PAGE_BYTES } from '../memory/slab.js';
import { PAGE_RECORDS, RECORD_BYTES } from '../records/record-pages.js';
import { Kind, META_PAGE_BYTES, TABLE_PAGE_BYTES } from '../state/keyspace-state.js';

const ghostSetBytes = 16;

/** The letters "TGKS". */
export const SNAPSHOT_MAGIC = 0x534b4754;
/**
 * The versions of the format. versionAt() picks one by the cluster's level.
 *
 * - Version 2 ends the header with a word that has a bit for each region (Kind) in the snapshot.
 * - Version 3 adds compaction's fields to the header. After the region bits, it also has a word
 *   per record page, which is the page's length if it is packed, and otherwise 0.
 * - Version 4 adds the fields that keep a write from evicting its own keys.
 * - Version 5 adds the fields for probation's share.
 * - Version 6 adds the creation period, the charges per database, and the counts of flushed keys.
 * - Version 7 adds the allowance of scripts and moves.
 */
export const Version = {
  first: 1,
  withRegions: 2,
  compacted: 3,
  withOwnKeys: 4,
  withShare: 5,
  withFlushes: 6,
  withOvershoot: 7,
} as const;

export function versionAt(level: number): number {
  if (level >= Level.wholeScripts) return Version.withOvershoot;
  if (level >= Level.asyncFlush) return Version.withFlushes;
  if (level >= Level.adaptiveProbation) return Version.withShare;
  if (level >= Level.evictionSparesOwnKeys) return Version.withOwnKeys;
  if (level >= Level.compaction) return Version.compacted;
  return level >= Level.snapshotRegions ? Version.withRegions : Version.first;
}

/**
 * Returns how many of the header's `nums` a snapshot of this version has. Each version appends
 * fields, so an older one stores a shorter prefix of the array.
 */
export function numCountOf(version: number): number {
  if (version >= Version.withOvershoot) return NUM_COUNT;
  if (version >= Version.withFlushes) return FLUSHES_NUM_COUNT;
  if (version >= Version.withShare) return SHARE_NUM_COUNT;
  if (version >= Version.withOwnKeys) return OWN_KEYS_NUM_COUNT;
  return version >= Version.compacted ? COMPACTED_NUM_COUNT : EARLY_NUM_COUNT;
}

/** The bits of the regions that every snapshot has. */
export const ALL_REGIONS = Object.values(Kind).reduce<number>(
  (bits, kind) => bits | (1 << kind),
  0,
);
export const CHUNK_HEADER_BYTES = 16;
/**
 * The size of the first four words in the header chunk's payload: the magic number, the version,
 * and the lengths of the header's arrays `nums` and `ints`.
 */
export const HEADER_PREFIX_BYTES = 16;
/**
 * The maximum length of a large value's separate buffer, in units of 8 bytes. That is enough for a
 * key and a value of 512 MiB each, plus 2 MiB.
 */
const OWN_UNITS_MAX = (1024 + 2) * 1024 * 128;

export interface Part {
  readonly kind: number;
  readonly page: number;
  /** The part contains the bytes of the page from start to end. */
  readonly start: number;
  readonly end: number;
}

/** Reads a word of page metadata, as it was when the snapshot was taken. */
export type MetaReader = (kind: number, word: number) => number;

export function corrupt(what: string): TgError {
  return new TgError('CORRUPT', `snapshot of the keyspace: ${what}`);
}

/**
 * Returns all parts after the header, in order. `packed` holds the lengths of the packed record
 * pages. Throws CORRUPT if the page metadata is invalid.
 */
export function* snapshotParts(
  header: Header,
  packed: Int32Array,
  meta: MetaReader,
): Generator<Part, void, void> {
  const { ints } = header;
  const slabPages = ints[Int.slabPages]!;
  const ownLimit = ints[Int.largeLimit]!;
  yield* tableParts(Kind.slabMeta, slabPages * PAGE_META_WORDS * 4, META_PAGE_BYTES);
  yield* tableParts(Kind.ownMeta, ownLimit * LARGE_META_WORDS * 4, META_PAGE_BYTES);
  yield* tableParts(Kind.buckets, ints[Int.bucketCount]! * 4, TABLE_PAGE_BYTES);
  for (let page = 0, left = ints[Int.recordLimit]!; left > 0; page++, left -= PAGE_RECORDS) {
    yield* pieces(Kind.records, page, packed[page] || Math.min(left, PAGE_RECORDS) * RECORD_BYTES);
  }
  yield* tableParts(Kind.ghosts, ints[Int.ghostSets]! * ghostSetBytes, TABLE_PAGE_BYTES);
  yield* tableParts(Kind.heap, ints[Int.heapSize]! * 4, TABLE_PAGE_BYTES);
  for (let page = 0; page < slabPages; page++) {
    const end = slabPageEnd(meta, page);
    if (end > 0) yield { kind: Kind.slab, page, start: 0, end };
  }
  for (let page = 0; page < ownLimit; page++) {
    yield* pieces(Kind.own, page, ownBytes(meta, page));
  }
}

function* tableParts(kind: number, bytes: number, pageBytes: number): Generator<Part, void, void> {
  for (let page = 0; page * pageBytes < bytes; page++) {
    yield* pieces(kind, page, Math.min(pageBytes, bytes - page * pageBytes));
  }
}

function* pieces(kind: number, page: number, bytes: number): Generator<Part, void, void> {
  for (let start = 0; start < bytes; start += agreedLimits.snapshotChunkBytes) {
    yield { kind, page, start, end: Math.min(bytes, start + agreedLimits.snapshotChunkBytes) };
  }
}

/** Returns how many bytes of a slab page have ever been used. The rest is zero. */
export function slabPageEnd(meta: MetaReader, page: number): number {
  const sizeClass = meta(Kind.slabMeta, page * PAGE_META_WORDS + PageMeta.sizeClass);
  if (sizeClass === 0) return 0;
  if (sizeClass < 0 || sizeClass > SIZE_CLASSES) throw corrupt('size class');
  const reached = meta(Kind.slabMeta, page * PAGE_META_WORDS + PageMeta.reached);
  const end = reached * classBytes(sizeClass - 1);
  if (reached <= 0 || end > SLAB_PAGE_BYTES) throw corrupt('blocks of a page');
  return end;
}

/** Returns the length of a separate buffer, or 0 if there is none with this number. */
export function ownBytes(meta: MetaReader, page: number): number {
  const units = meta(Kind.ownMeta, page * LARGE_META_WORDS);
  if (units < 0 || units > OWN_UNITS_MAX) throw corrupt('length of a large value');
  return units * 8;
}

/**
 * Detects damaged bytes. Even and odd words go into independent sums, so that the CPU can compute
 * both in parallel.
 */
export function checksum(words: Int32Array): number {
  let even = 0x2545f491;
  let odd = 0x9e3779b9;
  const pairs = words.length & ~1;
  for (let at = 0; at < pairs; at += 2) {
    even = Math.imul(even ^ words[at]!, 0x01000193);
    odd = Math.imul(odd ^ words[at + 1]!, 0x85ebca6b);
    even ^= even >>> 13;
    odd ^= odd >>> 15;
  }
  if (pairs < words.length) even = Math.imul(even ^ words[pairs]!, 0x01000193);
  return (Math.imul(even ^ (odd >>> 11), 0xc2b2ae35) ^ odd ^ words.length) | 0;
}
