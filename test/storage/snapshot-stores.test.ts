import { mkdtempSync, rmSync } from 'node:fs';
import path from 'node:path';
import { afterEach } from 'vitest';
import { firstLevel, newestLevel } from '../../src/levels.js';
import type { SnapshotStore } from '../../src/ports.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import type { Layout } from '../../src/storage/layout.js';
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

snapshotStoreSuite('storage leveldb', () => onDisk('leveldb', newestLevel()));
snapshotStoreSuite('storage files', () => onDisk('files', newestLevel()));
snapshotStoreSuite('storage files in an old cluster', () => onDisk('files', firstLevel));

/** A directory of a cluster that works at this level. */
async function onDisk(layout: Layout, level: number): Promise<SnapshotStoreWorld> {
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
    const store = await current.snapshotStore(1);
    return {
      stage: (meta, bytes) => store.stage(meta, bytes, level),
      openSpool: (bytes) => store.openSpool(bytes),
      latest: () => store.latest(),
      byteLength: (meta) => store.byteLength(meta),
      read: (meta) => store.read(meta),
      close: () => store.close(),
    };
  };
  return { open, close };
}
