/** Data directories on one disk recognize each other, and only use their share of it. */
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { MiB } from '../../src/limits.js';
import { DataDirectory } from '../../src/storage/data-directory.js';
import { diskIdOf } from '../../src/storage/disk-space.js';

async function openDirectory(): Promise<DataDirectory> {
  const dir = await mkdtemp(path.join(tmpdir(), 'tgcache-share-'));
  const directory = await DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
  onTestFinished(async () => {
    await directory.close();
    await rm(dir, { recursive: true });
  });
  return directory;
}

it('directories have the same disk ID only if they are on the same device', async () => {
  const [one, other] = [await openDirectory(), await openDirectory()];
  expect(one.diskShare.id).toBe(other.diskShare.id);
  if (process.platform !== 'win32') expect(await diskIdOf('/dev')).not.toBe(one.diskShare.id);
});

it("snapshots and undo copies only count on the node's share", async () => {
  const directory = await openDirectory();
  const store = await directory.snapshotStore(0);
  const configuration = { voters: [], members: [] } as never;
  const stage = () =>
    store.stage({ lastIncludedIndex: 1, lastIncludedTerm: 1, configuration }, MiB);
  await (await stage()).abort();
  directory.diskShare.nodeCount = Math.ceil((await directory.freeBytes()) / MiB);
  await expect(stage()).rejects.toThrow('no space left for a snapshot');
  expect(await directory.undoStore().freeBytes()).toBeLessThan(2 * MiB);
});
