/** A backup or a restore that fails leaves the files of others as they are. */
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { outputOf } from '../../../cmd/data-files.js';
import { wipeShards } from '../../../src/admin/local-cluster/local-shards.js';
import { writeShardsFile } from '../../../src/admin/local-cluster/shards-file.js';
import { outputDirectory } from '../../../src/admin/shard-backup/backup-directory.js';

function emptyFolder(): string {
  const dir = mkdtempSync(path.join(tmpdir(), 'tgcache-test-'));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

it('only one of the commands that have found a folder empty writes to it', async () => {
  const dir = emptyFolder();
  const { whileClaimed } = outputDirectory(dir, outputOf);
  const write = (name: string) => async () => writeFileSync(path.join(dir, name), '');
  const fail = () => Promise.reject(new Error('the disk is full'));
  await expect(whileClaimed(fail)).rejects.toThrow('the disk is full');
  await whileClaimed(async () => {
    await expect(whileClaimed(write('meanwhile'))).rejects.toThrow('something else is writing');
    await write('first')();
  });
  await expect(whileClaimed(write('later'))).rejects.toThrow('something else is writing');
  expect(readdirSync(dir)).toEqual(['first']);
});

it('the cleanup of shards can keep certificates that were there before', () => {
  const dir = emptyFolder();
  mkdirSync(path.join(dir, 'tls'));
  writeShardsFile(dir, { names: ['a'], isFormed: true });
  wipeShards(dir, true);
  expect(readdirSync(dir)).toEqual(['tls']);
});
