/**
 * The journal's record format, and the scan that finds the valid records after a restart. A record
 * holds the entries of one log write. It is padded to whole blocks, so that no two writes touch the
 * same block:
 *
 *   magic u32 | header CRC-32 u32 | salt (8 bytes) | entry count u32
 *   length u32 and checksum u32 of each entry
 *   the entries | zero padding
 *
 * The header's CRC covers everything from the salt to the entries' checksums. A torn write
 * therefore can't be mistaken for a whole record, even if intact older entries lie beneath it.
 */
import { crc32OfRange } from '../../codec/checksums.js';
import { checksumOf, decodeEntry, encodeEntry, isWholeRecord } from '../../codec/log-record.js';
import { TgError } from '../../errors.js';
import { limits } from '../../limits.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import type { EntrySpan } from '../log-scan.js';

/**
 * The operating system's page size. Records are padded to it, so that concurrent writes never share
 * a page, which could make one wait for the other.
 */
export const blockBytes = 4096;
export const saltBytes = 8;

const magic = 0x4a474754;
const crcAt = 4;
const saltAt = 8;
const countAt = saltAt + saltBytes;
const entriesAt = countAt + 4;
/** The header bytes per entry: its length and its checksum. */
const perEntry = 8;
/** Bytes that are searched for the next record at a time. */
const searchedBytes = 16 * blockBytes;
const padding = new Uint8Array(blockBytes);

/**
 * The entries that were written with one salt, between one restart or truncation and the next.
 * Truncated records stay in the ring with valid checksums, so without the salt, recovery couldn't
 * tell them from the entries that replaced them.
 */
export interface Generation {
  readonly salt: Uint8Array;
  /** Entries after this index are no longer valid. */
  readonly through: LogIndex;
}

/** The position of entries in the journal. */
export interface JournalRecord {
  readonly at: number;
  readonly bytes: number;
  readonly firstIndex: LogIndex;
  /** Later entries in the record are no longer valid. */
  readonly lastIndex: LogIndex;
  readonly salt: Uint8Array;
}

export function endOf({ at, bytes }: JournalRecord): number {
  return at + bytes;
}

/** A record that was found by the scan at startup. */
export interface FoundRecord extends JournalRecord {
  readonly spans: readonly EntrySpan[];
}

/** The bytes of a journal, read in parts, because the whole ring may not fit into memory. */
export interface JournalBytes {
  readonly length: number;
  /**
   * Returns the bytes from `at` on, or fewer at the end of the file. They are valid until the next
   * call.
   */
  read(at: number, bytes: number): Promise<Buffer>;
}

/** Returns the size of a record with these entries, in whole blocks. */
export function journalRecordBytes(entries: readonly Entry[]): number {
  let bytes = entriesAt + perEntry * entries.length;
  for (const entry of entries) bytes += encodeEntry(entry).length;
  return inBlocks(bytes);
}

/**
 * Returns how many of these entries fit in a record of `bytesMax`, counting from the first. It is
 * at least one, however large that entry is.
 */
export function countFitting(entries: readonly Entry[], bytesMax: number): number {
  let bytes = entriesAt;
  for (let count = 0; count < entries.length; count++) {
    bytes += perEntry + encodeEntry(entries[count]!).length;
    if (count > 0 && bytes > bytesMax) return count;
  }
  return entries.length;
}

function inBlocks(bytes: number): number {
  return Math.ceil(bytes / blockBytes) * blockBytes;
}

/** Returns the record in pieces. Only its header is copied. */
export function encodeJournalRecord(salt: Uint8Array, entries: readonly Entry[]): Uint8Array[] {
  const head = Buffer.allocUnsafe(entriesAt + perEntry * entries.length);
  head.writeUInt32LE(magic, 0);
  for (let at = 0; at < saltBytes; at++) head[saltAt + at] = salt[at]!;
  head.writeUInt32LE(entries.length, countAt);
  const pieces: Uint8Array[] = [head];
  let bytes = head.length;
  for (let at = 0; at < entries.length; at++) {
    const record = encodeEntry(entries[at]!);
    head.writeUInt32LE(record.length, entriesAt + perEntry * at);
    head.writeUInt32LE(checksumOf(record), entriesAt + perEntry * at + 4);
    bytes += record.length;
    pieces.push(record);
  }
  head.writeUInt32LE(crc32OfRange(head, saltAt, head.length), crcAt);
  const rest = bytes % blockBytes;
  if (rest > 0) pieces.push(padding.subarray(rest));
  return pieces;
}

/**
 * Returns the records that continue the log after entry `last`, up to the first missing entry. Each
 * index is written only once per salt, and generations don't overlap, so records with consecutive
 * indexes belong to the same log. The scan ignores incomplete records, records with an unknown
 * salt, and records from an earlier lap of the ring.
 *
 * @throws TgError CORRUPT if a missing entry must have been durable.
 */
export async function journalRecordsAfter(
  journal: JournalBytes,
  generations: readonly Generation[],
  last: LogIndex,
): Promise<FoundRecord[]> {
  const records = await allRecords(journal, generations);
  records.sort((a, b) => a.firstIndex - b.firstIndex);
  const after: FoundRecord[] = [];
  let end = last;
  let beyond = 0;
  for (const record of records) {
    if (record.firstIndex > end + 1) beyond++;
    else if (record.lastIndex > end) {
      after.push(record);
      end = record.lastIndex;
    }
  }
  // A crash can leave a gap, because concurrent writes may finish out of order. But at most
  // `logWritesMax` run at once, so that many records beyond the gap prove that the missing one had
  // been reported as durable. All valid entries of older generations were durable too.
  const promised = Math.max(0, ...generations.slice(0, -1).map(({ through }) => through));
  if (beyond < limits.logWritesMax && end >= promised) return after;
  throw new TgError('CORRUPT', `entry ${end + 1} is missing`);
}

async function allRecords(
  journal: JournalBytes,
  generations: readonly Generation[],
): Promise<FoundRecord[]> {
  const records: FoundRecord[] = [];
  let at = await nextRecordAt(journal, 0);
  while (at + entriesAt <= journal.length) {
    const record = await recordAt(journal, at, generations);
    if (record !== null) records.push(record);
    at = await nextRecordAt(journal, at + (record?.bytes ?? blockBytes));
  }
  return records.filter(({ firstIndex, lastIndex }) => firstIndex <= lastIndex);
}

/** Returns the position of the next block that begins like a record, or the end of the journal. */
async function nextRecordAt(journal: JournalBytes, from: number): Promise<number> {
  for (let at = from; at + entriesAt <= journal.length; at += searchedBytes) {
    const blocks = await journal.read(at, Math.min(searchedBytes, journal.length - at));
    for (let block = 0; block + 4 <= blocks.length; block += blockBytes) {
      if (blocks.readUInt32LE(block) === magic) return at + block;
    }
  }
  return journal.length;
}

async function recordAt(
  journal: JournalBytes,
  at: number,
  generations: readonly Generation[],
): Promise<FoundRecord | null> {
  const begin = await journal.read(at, entriesAt);
  const found = begin.subarray(saltAt, countAt);
  const generation = generations.find(({ salt }) => found.equals(salt));
  if (generation === undefined) return null;
  const { salt, through } = generation;
  const bytes = await bytesAt(journal, at, begin.readUInt32LE(countAt));
  if (bytes === null) return null;
  const entries = recordEntries(await journal.read(at, bytes), 0, salt);
  if (entries === null) return null;
  const lastIndex = Math.min(entries[entries.length - 1]!.index, through);
  const firstIndex = entries[0]!.index;
  return { at, bytes: inBlocks(bytes), firstIndex, lastIndex, salt, spans: spansOf(entries) };
}

/** Summarizes the entries as spans, so that the startup scan needn't keep their data in memory. */
function spansOf(entries: readonly Entry[]): EntrySpan[] {
  const spans: EntrySpan[] = [];
  for (const { index, term, kind, data, configuration } of entries) {
    const whole = configuration === null ? null : { index, term, kind, data, configuration };
    const before = spans.at(-1);
    const joins = whole === null && before?.configuration === null && before.term === term;
    const first = joins ? spans.pop()!.first : index;
    const bytes = data.length + (joins ? before.bytes : 0);
    spans.push({ first, last: index, term, bytes, configuration: whole });
  }
  return spans;
}

/**
 * Returns the size of the record that begins here, given its number of entries, or null if its
 * header is damaged.
 */
async function bytesAt(journal: JournalBytes, at: number, count: number): Promise<number | null> {
  let bytes = entriesAt + perEntry * count;
  if (at + bytes > journal.length) return null;
  const head = await journal.read(at, bytes);
  if (!isHead(head, 0, bytes)) return null;
  for (let i = 0; i < count; i++) bytes += head.readUInt32LE(entriesAt + perEntry * i);
  return bytes;
}

function isHead(file: Buffer, at: number, bytes: number): boolean {
  if (file.readUInt32LE(at) !== magic) return false;
  return crc32OfRange(file, at + saltAt, at + bytes) === file.readUInt32LE(at + crcAt);
}

/** Returns null if no complete record with this salt begins here. */
export function recordEntries(file: Buffer, at: number, salt: Uint8Array): Entry[] | null {
  if (at + entriesAt > file.length) return null;
  if (!file.subarray(at + saltAt, at + countAt).equals(salt)) return null;
  const count = file.readUInt32LE(at + countAt);
  let from = at + entriesAt + perEntry * count;
  if (count === 0 || from > file.length || !isHead(file, at, from - at)) return null;
  const entries: Entry[] = [];
  for (let i = 0; i < count; i++) {
    const about = at + entriesAt + perEntry * i;
    const bytes = file.subarray(from, from + file.readUInt32LE(about));
    const entry = wholeEntry(bytes, file.readUInt32LE(about + 4));
    if (entry === null) return null;
    entries.push(entry);
    from += bytes.length;
  }
  return entries;
}

function wholeEntry(bytes: Uint8Array, checksum: number): Entry | null {
  try {
    const entry = decodeEntry(bytes);
    return checksumOf(bytes) === checksum ? entry : null;
  } catch (error) {
    if (!(error instanceof TgError)) throw error;
    // A newer version wrote this entry. If it were skipped, it would look like damage.
    if (error.code === 'UNKNOWN_FORMAT' && isWholeRecord(bytes)) throw error;
    // Assume that a crash interrupted the write. If the entry was damaged later instead, the
    // durable index will reveal that it is missing.
    return null;
  }
}
