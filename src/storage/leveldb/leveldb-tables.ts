/**
 * Verifies LevelDB's tables (SSTables) before it opens them. LevelDB ignores their checksums, so a
 * flipped bit could change a value, resurrect an old one, or abort the process with a failed
 * assertion during a merge. Only tables that the `MANIFEST` file lists are checked, because a crash
 * may leave incomplete ones, which LevelDB deletes. A crash may also tear that file's last record,
 * and withoutTornRecord() decides whether it is safe to drop.
 *
 * LevelDB's documentation describes the table format that is parsed here.
 */
import { type FileHandle, open, readdir, readFile } from 'node:fs/promises';
import path from 'node:path';
import { uncompress } from 'snappyjs';
import { readFailed, TgError } from '../../errors.js';
import { FileBytes, lengthOf, newReadMemory } from '../files.js';
import { type Block, hasChecksum, VarintReader } from './leveldb-encoding.js';
import { isTornAt, parseManifest } from './leveldb-manifest.js';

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
  const databaseFiles = new Set(['CURRENT', manifest, ...logs, ...tables]);
  return names.filter((name) => databaseFiles.has(name));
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
  if (manifest === null) return new Map();
  const { tables } = parseManifest(await readOrNothing(directory, manifest));
  return new Map([...tables].map(([table, bytes]) => [fileName(table, 'ldb'), bytes]));
}

/**
 * If a power failure has torn the manifest's last record, returns the manifest without it, because
 * LevelDB would refuse the whole file. Otherwise, returns null.
 *
 * Once LevelDB has synced a record, it deletes the files that the record replaces. So if all files
 * that the earlier records need are still there, dropping the rest loses no data. If any is gone,
 * the record was damaged after it took effect.
 */
export async function withoutTornRecord(directory: string, name: string): Promise<Buffer | null> {
  const bytes = await readOrNothing(directory, name);
  const { tables, logNumber, intactBytes } = parseManifest(bytes);
  if (!isTornAt(bytes, intactBytes)) return null;
  const present = new Set(await namesIn(directory));
  const hasTables = [...tables.keys()].every((table) => present.has(fileName(table, 'ldb')));
  const hasLog = present.has(fileName(logNumber, 'log'));
  return hasTables && hasLog ? bytes.subarray(0, intactBytes) : null;
}

function fileName(number: number, extension: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${extension}`;
}

/** Returns false if nothing was ever stored in this directory. */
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
