/** A directory whose contents are replaced: what is deleted, who owns it, and who may use it. */
import { mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { DataDirectory } from '../../src/storage/data-directory.js';
import {
  beginRebuild,
  deleteContents,
  endRebuild,
  refuseRunning,
} from '../../src/storage/rebuild.js';
import { memoryDir } from './memory-dir.js';

let dir: string;
beforeEach(() => {
  dir = mkdtempSync(path.join(memoryDir, 'tgcache-rebuild-'));
});
afterEach(() => rmSync(dir, { recursive: true }));

const options = { nodeId: 'n1', durability: 'os' } as const;

/** Opens the directory as a node does, and writes the first files. */
async function filled(): Promise<DataDirectory> {
  const directory = await DataDirectory.open(dir, options);
  const log = directory.logStore(1);
  await log.load(0);
  return directory;
}

it('refuses a directory that a node uses, and deletes only the files of a node', async () => {
  writeFileSync(path.join(dir, 'node.log'), 'of the operator');
  const directory = await filled();
  await expect(refuseRunning(dir)).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
  await directory.close();
  await refuseRunning(dir);
  await deleteContents(dir);
  expect(readdirSync(dir)).toEqual(['node.log']);
});

it('refuses a new state for which the disk has no space, and changes nothing', async () => {
  await (await filled()).close();
  const before = readdirSync(dir);
  const begun = beginRebuild(dir, { by: 'recover', members: [] }, 2 ** 52);
  await expect(begun).rejects.toThrow(/^no space left: .* MiB is free; nothing was changed$/);
  expect(readdirSync(dir)).toEqual(before);
});

it('no node starts until the new contents are complete', async () => {
  await beginRebuild(dir, { by: 'recover', members: [] }, 0);
  await expect(DataDirectory.open(dir, options)).rejects.toThrow(
    `a recovery of ${dir} was interrupted: run 'tgcache-node recover' again to complete it`,
  );
  const opened = await DataDirectory.open(dir, { ...options, rebuilds: true });
  await opened.close();
  await endRebuild(dir);
  await (await filled()).close();
});

it('a starting node gives up if the contents were replaced before it took the lock', async () => {
  await (await filled()).close();
  const starting = await DataDirectory.identify(dir, options);
  const other = await filled();
  await other.beginCluster('restored');
  await other.close();
  await expect(starting.openDatabases()).rejects.toMatchObject({ code: 'DIRECTORY_LOCKED' });
  const next = await filled();
  await next.close();
  expect(next.identity).toEqual(other.identity);
});
