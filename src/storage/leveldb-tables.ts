/**
 * Verifies LevelDB's tables (SSTables) before it opens them. LevelDB ignores their checksums, so a
 * flipped bit could change a value, resurrect an old one, or abort the process with a failed
 * assertion during a merge. Only tables that the `MANIFEST` file lists are checked, because a crash
 * may leave incomplete ones, which LevelDB deletes.
 *
 * The formats parsed here are what LevelDB's documentation calls its table format and log format.
 */
import { type FileHandle, open, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { uncompress } from 'snappyjs';
import { crc32c } from '../codec/checksums.js';
import { readFailed, TgError } from '../errors.js';
import { FileBytes, lengthOf, newReadMemory } from './files.js';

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

/** A table's footer: the positions of its metaindex and index blocks, padding, and magic u64. */
const footerBytes = 48;
const tableMagic = 0xdb4775248b80fb57n;
/** Each block is followed by compression u8 and crc32c u32. */
const blockTailBytes = 5;
const snappyCompression = 1;

/** Bytes that are read at a time to check that a file is readable. */
const checkedAtOnce = 1024 * 1024;

/** How many tables are checked concurrently, so that reading overlaps with computing checksums. */
const tablesAtOnce = 3;

/** Receives the size of each intact table. It can return a promise to delay the next check. */
export type OnChecked = (bytes: number) => unknown;

/** A block's position in a table (LevelDB's `BlockHandle`). The size excludes the trailer. */
interface Block {
  readonly at: number;
  readonly bytes: number;
}

/**
 * Checks the database in this directory, and returns the names of the files that belong to it.
 *
 * @throws TgError CORRUPT if a table is damaged.
 */
export async function checkTables(directory: string, onChecked?: OnChecked): Promise<string[]> {
  const names = await namesIn(directory);
  const logs = names.filter(isLog);
  await checkLogs(directory, logs);
  const manifest = await manifestName(directory);
  const sizes = await tableSizes(directory, manifest);
  const tables = [...sizes.keys()];
  // Tables never change after the manifest lists them, so another process may use the database at
  // the same time.
  const unchecked = sizes.entries();
  const checkSome = async () => {
    const memory = newReadMemory();
    try {
      for (const [table, bytes] of unchecked) {
        const file = path.join(directory, table);
        if (!(await isIntact(file, memory))) throw new TgError('CORRUPT', `${file} is damaged`);
        await onChecked?.(bytes);
      }
    } finally {
      // If this check failed, stop the concurrent ones from starting on more tables.
      sizes.clear();
    }
  };
  await Promise.all(tables.slice(0, tablesAtOnce).map(checkSome));
  const own = new Set(['CURRENT', manifest, ...logs, ...tables]);
  return names.filter((name) => own.has(name));
}

/** Returns the total size of the tables that checkTables() reads. */
export async function tableBytes(directory: string): Promise<number> {
  const sizes = await tableSizes(directory, await manifestName(directory));
  return [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
}

async function tableSizes(
  directory: string,
  manifest: string | null,
): Promise<Map<string, number>> {
  const tables = manifest === null ? [] : tablesOf(await readOrNothing(directory, manifest));
  return new Map(
    [...tables].map(([table, bytes]) => [`${String(table).padStart(6, '0')}.ldb`, bytes]),
  );
}

/** Returns false if nothing was ever stored in this folder. */
export async function hasData(directory: string): Promise<boolean> {
  for (const name of await namesIn(directory)) {
    if (name.endsWith('.ldb')) return true;
    const file = path.join(directory, name);
    if (isLog(name) && (await orNothing(file, lengthOf(file), 0)) > 0) return true;
  }
  return false;
}

const namesIn = (directory: string) => orNothing(directory, readdir(directory), []);
const isLog = (name: string) => /^\d+\.log$/.test(name);

/**
 * Checks that LevelDB's log files, which hold the data that isn't in a table yet, are readable.
 * Otherwise, LevelDB would open without that data and then delete it, even if the only problem was
 * a file permission.
 */
async function checkLogs(directory: string, logs: readonly string[]): Promise<void> {
  for (const name of logs) {
    const file = path.join(directory, name);
    await orNothing(file, readToEnd(file), undefined);
  }
}

async function readToEnd(file: string): Promise<void> {
  const handle = await open(file, 'r');
  try {
    const bytes = Buffer.allocUnsafeSlow(checkedAtOnce);
    while ((await handle.read(bytes)).bytesRead > 0);
  } finally {
    await handle.close();
  }
}

/**
 * Returns `nothing` if the file does not exist, because another process that uses the database may
 * delete files at any time.
 */
async function orNothing<T>(file: string, reading: Promise<T>, nothing: T): Promise<T> {
  try {
    return await reading;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return nothing;
    throw readFailed(file, error);
  }
}

function readOrNothing(directory: string, name: string): Promise<Buffer> {
  const file = path.join(directory, name);
  return orNothing(file, readFile(file), Buffer.alloc(0));
}

/** Returns the manifest's name from `CURRENT`, or null. It changes whenever LevelDB is opened. */
export async function manifestName(directory: string): Promise<string | null> {
  const name = (await readOrNothing(directory, 'CURRENT')).toString('latin1');
  if (name !== '' && !/^MANIFEST-\d+\n$/.test(name)) {
    throw new TgError('CORRUPT', `${path.join(directory, 'CURRENT')} is damaged`);
  }
  return name === '' ? null : name.trimEnd();
}

async function isIntact(file: string, memory: Buffer): Promise<boolean> {
  let handle: FileHandle | null = null;
  try {
    handle = await open(file, 'r');
    return await hasWholeBlocks(new FileBytes(handle.fd, memory));
  } catch (error) {
    // LevelDB reports the missing file.
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return true;
    if (error instanceof RangeError) return false;
    throw readFailed(file, error);
  } finally {
    await handle?.close();
  }
}

/** @throws RangeError if a position is outside the available bytes. */
async function hasWholeBlocks(table: FileBytes): Promise<boolean> {
  if (table.length < footerBytes) return false;
  const footer = new VarintReader(await table.read(table.length - footerBytes, footerBytes));
  if (footer.bytes.readBigUInt64LE(footerBytes - 8) !== tableMagic) return false;
  // The metaindex block lists the filter block, and the index block lists the data blocks.
  for (const index of [footer.block(), footer.block()]) {
    if (!(await isWholeBlock(table, index))) return false;
    for (const block of blocksIn(await contentOf(table, index))) {
      if (!(await isWholeBlock(table, block))) return false;
    }
  }
  return true;
}

/**
 * Returns a block's contents, decompressing them if necessary. We don't compress tables, but
 * release 0.5.0's `restore` command left compressed ones behind, even if the operator answered no
 * at its prompt.
 */
async function contentOf(table: FileBytes, { at, bytes }: Block): Promise<Buffer> {
  const block = await table.read(at, bytes + 1);
  const stored = block.subarray(0, bytes);
  return block[bytes] === snappyCompression ? uncompress(stored) : Buffer.from(stored);
}

async function isWholeBlock(table: FileBytes, { at, bytes }: Block): Promise<boolean> {
  if (at + bytes + blockTailBytes > table.length) return false;
  const block = await table.read(at, bytes + blockTailBytes);
  return hasChecksum(block.subarray(0, bytes + 1), block.readUInt32LE(bytes + 1));
}

/** Applies LevelDB's CRC mask, which it uses because checksummed data may itself contain CRCs. */
function hasChecksum(bytes: Uint8Array, stored: number): boolean {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0 === stored;
}

/**
 * Returns the blocks that an index block lists. Each entry has three varints (the length of the
 * prefix shared with the previous key, the length of the rest of the key, and the value's length),
 * the rest of the key, and a block position. The index ends with restart points, which we skip.
 */
function blocksIn(index: Buffer): Block[] {
  const restarts = index.readUInt32LE(index.length - 4);
  const fields = new VarintReader(index.subarray(0, index.length - 4 * (restarts + 1)));
  const blocks: Block[] = [];
  while (fields.left > 0) {
    fields.number();
    const keyBytes = fields.number();
    fields.number();
    fields.skip(keyBytes);
    blocks.push(fields.block());
  }
  return blocks;
}

/** Replays the manifest, and returns the size of each live table by its file number. */
function tablesOf(manifest: Buffer): Map<number, number> {
  const tables = new Map<number, number>();
  try {
    for (const change of changesIn(manifest)) applyChange(new VarintReader(change), tables);
  } catch (error) {
    // LevelDB refuses such a manifest too.
    if (!(error instanceof RangeError)) throw error;
  }
  return tables;
}

/**
 * Yields the manifest's records, stopping at the first incomplete or damaged one. LevelDB either
 * rejects such a record, or ignores it as the result of a crash.
 */
function* changesIn(manifest: Buffer): Generator<Buffer> {
  let pieces: Buffer[] = [];
  for (let at = 0; ; ) {
    const rest = manifestBlockBytes - (at % manifestBlockBytes);
    if (rest < pieceHeadBytes) at += rest;
    if (at + pieceHeadBytes > manifest.length) return;
    const end = at + pieceHeadBytes + manifest.readUInt16LE(at + 4);
    if (end > manifest.length) return;
    if (!hasChecksum(manifest.subarray(at + 6, end), manifest.readUInt32LE(at))) return;
    const kind = manifest[at + 6];
    if (kind === PieceKind.whole || kind === PieceKind.first) pieces = [];
    pieces.push(manifest.subarray(at + pieceHeadBytes, end));
    if (kind === PieceKind.whole || kind === PieceKind.last) yield Buffer.concat(pieces);
    at = end;
  }
}

/**
 * Applies one manifest record (LevelDB's `VersionEdit`). Each field starts with a tag: 1 is the
 * comparator's name, 5 a compaction pointer, 6 a deleted table and 7 a new table. All other fields
 * are a single number. Fields 5 to 7 start with a LevelDB level, which we skip. A new table then
 * has its file number, its size, and its smallest and largest keys.
 */
function applyChange(change: VarintReader, tables: Map<number, number>): void {
  while (change.left > 0) {
    const tag = change.number();
    if (tag === 1) change.skip(change.number());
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

/** A cursor over LevelDB's encoding, in which numbers are varints (unsigned LEB128). */
class VarintReader {
  private at = 0;

  constructor(readonly bytes: Buffer) {}

  get left(): number {
    return this.bytes.length - this.at;
  }

  /** @throws RangeError at the end of the data. */
  number(): number {
    let value = 0;
    for (let factor = 1; ; factor *= 128) {
      const byte = this.bytes.readUInt8(this.at++);
      value += (byte & 127) * factor;
      if (byte < 128) return value;
    }
  }

  skip(bytes: number): void {
    this.at += bytes;
  }

  block(): Block {
    return { at: this.number(), bytes: this.number() };
  }
}
