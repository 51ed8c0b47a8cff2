/** A power failure can tear LevelDB's last `MANIFEST` record, which must not keep a node down. */
import {
  appendFileSync,
  cpSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { LevelDb } from '../../../src/storage/leveldb/leveldb-database.js';
import { parseManifest } from '../../../src/storage/leveldb/leveldb-manifest.js';
import { manifestName } from '../../../src/storage/leveldb/leveldb-tables.js';
import { memoryDir } from '../memory-dir.js';
import { contentsOf } from '../unchanged.js';

const sectorBytes = 512;
const [lowest, highest] = [Buffer.from('0'), Buffer.from('z')];

let root: string;
beforeEach(() => {
  root = mkdtempSync(path.join(memoryDir, 'tgcache-torn-'));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

const put = (database: LevelDb, key: string, value: string) =>
  database.batch([{ type: 'put', key: Buffer.from(key), value: Buffer.from(value) }], {
    sync: true,
  });
/** Merging a range without keys only turns LevelDB's log into a table. */
const writeTable = (database: LevelDb) => database.reclaim(lowest, lowest);

async function valuesIn(dir: string): Promise<string[]> {
  const database = await LevelDb.open(dir);
  const pairs = await database.pairs(lowest, highest).finally(() => database.close());
  return pairs.map(([, value]) => Buffer.from(value).toString());
}

/**
 * Builds a database whose last manifest record adds a table, or merges two. Records contain keys,
 * so `keyBytes` decides how many sectors they span.
 */
async function build(change: string, keyBytes: number) {
  const [dir, earlier] = [path.join(root, 'database'), path.join(root, 'earlier')];
  const database = await LevelDb.open(dir, true);
  await put(database, 'k'.repeat(keyBytes), 'old');
  await writeTable(database);
  await put(database, 'k'.repeat(keyBytes), 'new');
  if (change === 'merge') await writeTable(database);
  cpSync(dir, earlier, { recursive: true });
  await (change === 'merge' ? database.reclaim(lowest, highest) : writeTable(database));
  await database.close();

  const file = path.join(dir, (await manifestName(dir))!);
  const whole = readFileSync(file);
  const start = parseManifest(whole.subarray(0, -1)).intactBytes;
  const [first, last] = [start, whole.length - 1].map((at) => Math.floor(at / sectorBytes));
  const tear = (sector: number) => {
    const from = Math.max(start, sector * sectorBytes);
    const to = Math.min(whole.length, (sector + 1) * sectorBytes);
    writeFileSync(file, Buffer.from(whole).fill(0, from, to));
  };
  /** LevelDB only deletes the replaced files after it has synced the record. */
  const undelete = () => cpSync(earlier, dir, { recursive: true, force: false });
  return { dir, file, whole, tear, undelete, first: first!, middle: first! + 1, last: last! };
}

describe.each([
  ['new table', 600],
  ['merge', 600],
  ['new table', 20_000],
])('the record of a %s, with keys of %i bytes', (change, keyBytes) => {
  it.each(['first', 'middle', 'last'] as const)('may lack its %s sector', async (sector) => {
    const { dir, tear, undelete, ...sectors } = await build(change, keyBytes);
    undelete();
    tear(sectors[sector]);
    const before = contentsOf(dir);
    expect(await valuesIn(dir)).toEqual(['new']);
    expect(contentsOf(dir)).toEqual(before);

    const database = await LevelDb.open(dir);
    await put(database, 'later', 'added').finally(() => database.close());
    expect(await valuesIn(dir)).toEqual(['new', 'added']);
  });

  it('is refused if it lost a sector after the files that it replaces were deleted', async () => {
    const { dir, tear, middle } = await build(change, keyBytes);
    tear(middle);
    const before = contentsOf(dir);
    await expect(valuesIn(dir)).rejects.toMatchObject({ code: 'CORRUPT' });
    expect(contentsOf(dir)).toEqual(before);
  });
});

it('a flipped bit is not mistaken for a torn record', async () => {
  const { dir, file, whole, undelete } = await build('new table', 600);
  undelete();
  whole[whole.length - 100]! ^= 1;
  writeFileSync(file, whole);
  await expect(valuesIn(dir)).rejects.toMatchObject({ code: 'CORRUPT' });
});

it('a record that lacks a sector is refused if another record follows it', async () => {
  const { dir, file, whole, tear, undelete, middle } = await build('new table', 600);
  undelete();
  tear(middle);
  appendFileSync(file, whole);
  await expect(valuesIn(dir)).rejects.toMatchObject({ code: 'CORRUPT' });
});

it('the repair does not write through a link to the manifest', async () => {
  const { dir, file, tear, undelete, middle } = await build('new table', 600);
  undelete();
  tear(middle);
  const [original, torn] = [path.join(root, 'original'), readFileSync(file)];
  writeFileSync(original, torn);
  rmSync(file);
  symlinkSync(original, file);
  const database = await LevelDb.open(dir);
  await put(database, 'later', 'added').finally(() => database.close());
  expect(readFileSync(original)).toEqual(torn);
});
