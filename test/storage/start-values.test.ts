/** A data directory keeps the digests of the settings that its node was last started with. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { DataDirectory } from '../../src/storage/data-directory.js';

it('returns the values after a restart, but not after a restore or a recovery', async () => {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-start-values-'));
  const open = () => DataDirectory.open(dir, { nodeId: 'n1', durability: 'os' });
  let directory = await open();
  onTestFinished(async () => {
    await directory.close();
    rmSync(dir, { recursive: true });
  });
  const values = [{ name: 'maxkeys', digest: 'a1', rewritten: null }];
  expect(await directory.startValuesStore().read()).toEqual([]);
  await directory.startValuesStore().save(values);
  await directory.close();

  directory = await open();
  expect(await directory.startValuesStore().read()).toEqual(values);
  await directory.beginCluster('0123456789abcdef');
  expect(await directory.startValuesStore().read()).toEqual([]);
});
