import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import type { SnapshotStore } from '../../src/ports.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import type { Layout } from '../../src/storage/layout.js';
import { LevelDb } from '../../src/storage/leveldb/leveldb-database.js';
import { metaAt } from '../harness/conformance/log-store.js';
import {
  type SnapshotStoreWorld,
  snapshotStoreSuite,
} from '../harness/conformance/snapshot-store.js';
import { MemoryDisk } from '../harness/in-memory/memory-disk.js';
import { MemorySnapshotStore } from '../harness/in-memory/memory-snapshot-store.js';
import { memoryDir } from './memory-dir.js';

const made: string[] = [];
afterEach(() => {
  for (const dir of made.splice(0)) rmSync(dir, { recursive: true, force: true });
});

snapshotStoreSuite('memory', async () => {
  const disk = new MemoryDisk();
  return { open: async () => new MemorySnapshotStore(disk), close: async () => {} };
});

snapshotStoreSuite('storage leveldb', () => onDisk('leveldb'));
snapshotStoreSuite('storage files', () => onDisk('files'));

async function openStore(): Promise<SnapshotStore> {
  const dir = mkdtempSync(path.join(memoryDir, 'tgcache-snapshots-'));
  const directory = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
  onTestFinished(async () => {
    vi.restoreAllMocks();
    await directory.close();
    rmSync(dir, { recursive: true });
  });
  return directory.snapshotStore(1);
}

it('LevelDB gets several chunks in one batch if the writer allows it', async () => {
  const writer = await (await openStore()).stage(metaAt(1, 1));
  const batch = vi.spyOn(LevelDb.prototype, 'batch');
  for (let count = 0; count < 7; count++) await writer.write(Buffer.from('chunk'), 3);
  await writer.commit();
  // The last batch holds the manifest.
  expect(batch.mock.calls.map(([operations]) => operations.length)).toEqual([3, 3, 1, 1]);
});

it('a commit can leave the older snapshot until removeOld()', async () => {
  const store = await openStore();
  for (const index of [1, 2]) {
    await (await store.stage(metaAt(index, 1))).commit({ keepsOlder: true });
  }
  expect([await store.latest(), await store.byteLength(metaAt(1, 1))]).toEqual([metaAt(2, 1), 0]);
  await store.removeOld!();
  await expect(store.byteLength(metaAt(1, 1))).rejects.toThrow('no snapshot at 1');
});

async function onDisk(layout: Layout): Promise<SnapshotStoreWorld> {
  const dir = mkdtempSync(path.join(memoryDir, 'tgcache-snapshots-'));
  made.push(dir);
  let current: DataDirectory | null = null;
  const close = async () => {
    await current?.close();
    current = null;
  };
  const open = async (): Promise<SnapshotStore> => {
    await close();
    current = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os', layout });
    return current.snapshotStore(1);
  };
  return { open, close };
}
