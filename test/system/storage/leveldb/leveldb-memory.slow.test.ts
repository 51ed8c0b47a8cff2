/** The memory of LevelDB, as Linux reports it. */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DataDirectory } from '../../../../src/storage/data-directory.js';
import { LevelDb } from '../../../../src/storage/leveldb/leveldb-database.js';
import { append, appendOnly, entryAt, metaAt } from '../../../harness/conformance/log-store.js';

const MiB = 2 ** 20;
const status = '/proc/self/status';

/** Memory of this process that no file stands behind, in bytes. */
function ownMemory(): number {
  return Number(/^RssAnon:\s+(\d+) kB/m.exec(readFileSync(status, 'latin1'))![1]) * 1024;
}

it('keeps nothing of the batches it wrote', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-level-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const database = await LevelDb.open(dir, true);
  const value = Buffer.alloc(MiB, 7);
  const write = () =>
    database.batch([{ type: 'put', key: Buffer.from('key'), value }], { sync: false });
  for (let warmUp = 0; warmUp < 20; warmUp++) await write();
  const before = ownMemory();
  for (let written = 0; written < 100; written++) await write();
  // 100 to 200 MiB where each batch stays until a collection of garbage.
  expect(ownMemory() - before).toBeLessThan(50 * MiB);
  await database.close();
});

it('keeps nothing of the large values it read', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-level-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const database = await LevelDb.open(dir, true);
  const key = Buffer.from('key');
  await database.batch([{ type: 'put', key, value: Buffer.alloc(MiB, 7) }], { sync: false });
  const before = ownMemory();
  const read: unknown[] = [];
  while (read.length < 40) read.push(await database.pairs(key, Buffer.from('z'), 1));
  // 80 MiB where each iterator keeps a copy until a collection of garbage.
  expect(ownMemory() - before).toBeLessThan(60 * MiB);
  await database.close();
});

/** Size of the pages of files in this directory that are in the memory of this process. */
function mappedBytes(dir: string): number {
  const maps = readFileSync('/proc/self/smaps', 'latin1').split(/^(?=[0-9a-f]+-[0-9a-f]+ )/m);
  const resident = (map: string) => Number(/^Rss:\s+(\d+) kB/m.exec(map)![1]) * 1024;
  return maps.filter((map) => map.includes(dir)).reduce((sum, map) => sum + resident(map), 0);
}

it('holds only a small part of a snapshot and of a log that are read', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-level-'));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const directory = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
  const log = directory.logStore(1);
  await log.load(1e6);
  await log.write(append([]));
  const snapshots = await directory.snapshotStore(1);
  const writer = await snapshots.stage(metaAt(1, 1));
  for (let index = 1; index <= 60; index++) {
    await writer.write(Buffer.alloc(MiB, index));
    await log.write(appendOnly([entryAt(index, 1, MiB)]));
  }
  await writer.commit();
  const ofSnapshot: number[] = [];
  const chunks: Uint8Array[] = [];
  for await (const chunk of snapshots.read(metaAt(1, 1), { reusesMemory: true })) {
    expect([chunk.length, chunk[0]]).toEqual([MiB, chunks.push(chunk)]);
    ofSnapshot.push(mappedBytes(path.join(dir, 'snapshots')));
  }
  // The memory of each chunk was freed without a garbage collection.
  expect(chunks.map(({ length }) => length)).toEqual(Array(60).fill(0));
  const ofLog: number[] = [];
  for (let index = 1; index <= 60; index++) {
    await log.read(index, 1);
    ofLog.push(mappedBytes(path.join(dir, 'log')));
  }
  // Without a limit each of them would reach nearly 60 MiB.
  for (const mapped of [ofSnapshot, ofLog]) {
    expect(Math.max(...mapped)).toBeGreaterThan(MiB);
    expect(Math.max(...mapped)).toBeLessThan(30 * MiB);
  }
  expect(mappedBytes(path.join(dir, 'snapshots'))).toBeLessThan(5 * MiB);
  await directory.close();
});
