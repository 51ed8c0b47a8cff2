/**
 * Parses LevelDB's `MANIFEST` file, which says which files make up a database. LevelDB appends a
 * record to it whenever it adds or removes tables.
 */
import { hasChecksum, VarintReader } from './leveldb-encoding.js';

/**
 * The manifest is in LevelDB's log format, with blocks of this size. No header spans two blocks.
 */
const manifestBlockBytes = 32 * 1024;
/**
 * A manifest record is split into pieces (LevelDB calls them fragments), each with this header:
 * crc32c u32, length u16, and a `PieceKind` u8.
 */
const pieceHeadBytes = 7;
const PieceKind = { whole: 1, first: 2, middle: 3, last: 4 } as const;

/** A disk writes this many bytes completely or not at all. */
const sectorBytes = 512;

/** What a manifest's records add up to, until the first damaged one. */
export interface Manifest {
  /** The size of each live table, by its file number. */
  readonly tables: Map<number, number>;
  /** The number of the oldest `.log` file whose data isn't in those tables, or 0 if unknown. */
  logNumber: number;
  /** The offset at which those records end. */
  intactBytes: number;
}

export function parseManifest(bytes: Buffer): Manifest {
  const manifest: Manifest = { tables: new Map(), logNumber: 0, intactBytes: 0 };
  try {
    for (const { change, end } of changesIn(bytes)) {
      applyChange(new VarintReader(change), manifest);
      manifest.intactBytes = end;
    }
  } catch (error) {
    // A RangeError means that a change is malformed, in which case LevelDB refuses the manifest
    // too.
    if (!(error instanceof RangeError)) throw error;
  }
  return manifest;
}

/**
 * Returns true if the bytes from this offset on look like an append that only partly reached the
 * disk. The file then has its new length, but the sectors that weren't written still hold zeros.
 * A damaged record can look the same if its own last bytes are zeros, so this alone doesn't make it
 * safe to drop the record.
 */
export function isTornAt(bytes: Buffer, from: number): boolean {
  return hasUnwrittenSector(bytes, from) && !hasLaterRecord(bytes, from);
}

/** LevelDB syncs each record before it writes the next, so only the last one can be torn. */
function hasLaterRecord(bytes: Buffer, from: number): boolean {
  for (let at = from + pieceHeadBytes; at < bytes.length; at++) {
    const kind = bytes[at + 6];
    const startsRecord = kind === PieceKind.whole || kind === PieceKind.first;
    if (startsRecord && pieceEnd(bytes, at) !== null) return true;
  }
  return false;
}

function hasUnwrittenSector(bytes: Buffer, from: number): boolean {
  for (let at = from - (from % sectorBytes); at < bytes.length; at += sectorBytes) {
    const appended = bytes.subarray(Math.max(at, from), at + sectorBytes);
    if (appended.length > 0 && appended.every((byte) => byte === 0)) return true;
  }
  return false;
}

/**
 * Yields the manifest's records, stopping at the first incomplete or damaged one. LevelDB either
 * rejects such a record, or ignores it as the result of a crash.
 */
function* changesIn(manifest: Buffer): Generator<{ change: Buffer; end: number }> {
  let pieces: Buffer[] = [];
  for (let at = 0; ; ) {
    const rest = manifestBlockBytes - (at % manifestBlockBytes);
    if (rest < pieceHeadBytes) at += rest;
    const end = pieceEnd(manifest, at);
    if (end === null) return;
    const kind = manifest[at + 6];
    if (kind === PieceKind.whole || kind === PieceKind.first) pieces = [];
    pieces.push(manifest.subarray(at + pieceHeadBytes, end));
    if (kind === PieceKind.whole || kind === PieceKind.last) {
      yield { change: Buffer.concat(pieces), end };
    }
    at = end;
  }
}

/** Returns where the piece at this offset ends, or null if it's incomplete or damaged. */
function pieceEnd(manifest: Buffer, at: number): number | null {
  if (at + pieceHeadBytes > manifest.length) return null;
  const end = at + pieceHeadBytes + manifest.readUInt16LE(at + 4);
  if (end > manifest.length) return null;
  return hasChecksum(manifest.subarray(at + 6, end), manifest.readUInt32LE(at)) ? end : null;
}

/**
 * Applies one manifest record (LevelDB's `VersionEdit`). Each field starts with a tag: 1 is the
 * comparator's name, 2 the log number, 5 a compaction pointer, 6 a deleted table and 7 a new table.
 * All other fields are a single number. Fields 5 to 7 start with a LevelDB level, which we skip. A
 * new table then has its file number, its size, and its smallest and largest keys.
 */
function applyChange(change: VarintReader, manifest: Manifest): void {
  const { tables } = manifest;
  while (change.left > 0) {
    const tag = change.number();
    if (tag === 1) change.skip(change.number());
    else if (tag === 2) manifest.logNumber = change.number();
    else if (tag === 5) {
      change.number();
      change.skip(change.number());
    } else if (tag === 6) {
      change.number();
      tables.delete(change.number());
    } else if (tag === 7) {
      change.number();
      tables.set(change.number(), change.number());
      for (let key = 0; key < 2; key++) change.skip(change.number());
    } else change.number();
  }
}
