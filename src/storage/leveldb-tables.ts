/**
 * Verifies the tables of LevelDB before it opens them. LevelDB ignores their checksums: a flipped
 * bit could change a value, make an old value visible again, or end the process by an assertion
 * during a merge. Only tables that belong to the database are checked, because a crash may leave
 * incomplete ones, which LevelDB deletes.
 */
import { type FileHandle, open, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { uncompress } from 'snappyjs';
import { crc32c } from '../codec/checksums.js';
import { readFailed, TgError } from '../errors.js';
import { FileBytes, lengthOf, newReadMemory } from './files.js';

/**
 * The manifest consists of blocks of this size. The header of a record never crosses their border.
 */
const manifestBlockBytes = 32 * 1024;
/**
 * The header of a piece: crc32c u32, length u16, and kind u8, which says whether it is a whole
 * record or its first, a middle or its last piece.
 */
const pieceHeadBytes = 7;
const PieceKind = { whole: 1, first: 2, middle: 3, last: 4 } as const;

/** The footer of a table: the positions of two block indexes, padding, and magic u64. */
const footerBytes = 48;
const tableMagic = 0xdb4775248b80fb57n;
/** Each block is followed by compression u8 and crc32c u32. */
const blockTailBytes = 5;
const snappyCompression = 1;

/** Bytes that are read at a time to check that a file is readable. */
const checkedAtOnce = 1024 * 1024;

/** Number of tables in progress, so that other threads read while this one computes checksums. */
const tablesAtOnce = 3;

/** Gets the size of each table that was found intact. The next one waits for its result. */
export type OnChecked = (bytes: number) => unknown;

/** The position of a block in a table, without the bytes that follow each block. */
interface Block {
  readonly at: number;
  readonly bytes: number;
}

/**
 * Checks the database in this directory, and returns the names of those of its files that exist.
 *
 * @throws TgError CORRUPT if a table is damaged.
 */
export async function checkTables(folder: string, onChecked?: OnChecked): Promise<string[]> {
  const names = await namesIn(folder);
  const logs = names.filter(isLog);
  await checkLogs(folder, logs);
  const manifest = await manifestName(folder);
  const sizes = await tableSizes(folder, manifest);
  const tables = [...sizes.keys()];
  // Tables never change after the manifest lists them, so another process may use the database at
  // the same time.
  const unchecked = sizes.entries();
  const checkSome = async () => {
    const memory = newReadMemory();
    try {
      for (const [table, bytes] of unchecked) {
        const file = path.join(folder, table);
        if (!(await isWhole(file, memory))) throw new TgError('CORRUPT', `${file} is damaged`);
        await onChecked?.(bytes);
      }
    } finally {
      // After an error, the other checks take no further table.
      sizes.clear();
    }
  };
  await Promise.all(tables.slice(0, tablesAtOnce).map(checkSome));
  const own = new Set(['CURRENT', manifest, ...logs, ...tables]);
  return names.filter((name) => own.has(name));
}

/** Returns the total size of the tables that checkTables() reads. */
export async function tableBytes(folder: string): Promise<number> {
  const sizes = await tableSizes(folder, await manifestName(folder));
  return [...sizes.values()].reduce((sum, bytes) => sum + bytes, 0);
}

async function tableSizes(folder: string, manifest: string | null): Promise<Map<string, number>> {
  const tables = manifest === null ? [] : tablesOf(await readOrNothing(folder, manifest));
  return new Map(
    [...tables].map(([table, bytes]) => [`${String(table).padStart(6, '0')}.ldb`, bytes]),
  );
}

/** Returns false if nothing was ever stored in this folder. */
export async function hasData(folder: string): Promise<boolean> {
  for (const name of await namesIn(folder)) {
    if (name.endsWith('.ldb')) return true;
    const file = path.join(folder, name);
    if (isLog(name) && (await orNothing(file, lengthOf(file), 0)) > 0) return true;
  }
  return false;
}

const namesIn = (folder: string) => orNothing(folder, readdir(folder), []);
const isLog = (name: string) => /^\d+\.log$/.test(name);

/**
 * Checks that the newest data, which is not in a table yet, is readable. Otherwise LevelDB would
 * open without it and then delete it, even if only a file permission was missing.
 */
async function checkLogs(folder: string, logs: readonly string[]): Promise<void> {
  for (const name of logs) {
    const file = path.join(folder, name);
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

function readOrNothing(folder: string, name: string): Promise<Buffer> {
  const file = path.join(folder, name);
  return orNothing(file, readFile(file), Buffer.alloc(0));
}

/** Returns the name in the file `CURRENT`, or null if there is none. Each opening changes it. */
export async function manifestName(folder: string): Promise<string | null> {
  const name = (await readOrNothing(folder, 'CURRENT')).toString('latin1');
  if (name !== '' && !/^MANIFEST-\d+\n$/.test(name)) {
    throw new TgError('CORRUPT', `${path.join(folder, 'CURRENT')} is damaged`);
  }
  return name === '' ? null : name.trimEnd();
}

async function isWhole(file: string, memory: Buffer): Promise<boolean> {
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
  const footer = new Fields(await table.read(table.length - footerBytes, footerBytes));
  if (footer.bytes.readBigUInt64LE(footerBytes - 8) !== tableMagic) return false;
  // The first index lists the block of the filter, the second one the blocks with data.
  for (const index of [footer.block(), footer.block()]) {
    if (!(await isWholeBlock(table, index))) return false;
    for (const block of blocksIn(await contentOf(table, index))) {
      if (!(await isWholeBlock(table, block))) return false;
    }
  }
  return true;
}

/** A restore of release 0.5.0 wrote compressed tables, even if it was not confirmed. */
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

/** LevelDB rotates its checksums, because they may be part of data that has a checksum itself. */
function hasChecksum(bytes: Uint8Array, stored: number): boolean {
  const crc = crc32c(bytes);
  return (((crc >>> 15) | (crc << 17)) + 0xa282ead8) >>> 0 === stored;
}

/**
 * Returns the blocks in an index. It contains pairs of a key, without the prefix that it shares
 * with the previous one, and a position.
 */
function blocksIn(index: Buffer): Block[] {
  const restarts = index.readUInt32LE(index.length - 4);
  const fields = new Fields(index.subarray(0, index.length - 4 * (restarts + 1)));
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

/**
 * Returns the numbers and sizes of the tables of the database after all changes in the manifest.
 */
function tablesOf(manifest: Buffer): Map<number, number> {
  const tables = new Map<number, number>();
  try {
    for (const change of changesIn(manifest)) applyChange(new Fields(change), tables);
  } catch (error) {
    // LevelDB refuses such a manifest too.
    if (!(error instanceof RangeError)) throw error;
  }
  return tables;
}

/**
 * Yields the changes up to the first incomplete one. LevelDB refuses that one or ignores it as the
 * result of a crash.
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

/** Each field begins with a number for its type. */
function applyChange(change: Fields, tables: Map<number, number>): void {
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

/**
 * Reads numbers with seven bits per byte, the lowest bits first, and the data whose length they
 * contain.
 */
class Fields {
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
