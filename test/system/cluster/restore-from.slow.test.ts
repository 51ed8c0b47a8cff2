/** `restore-from` with real processes and files. Each test begins where the last one has ended. */
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { gzipSync } from 'node:zlib';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { loadBackup } from '../../../src/assembly/restore-from.js';
import { program, TestCluster, waitFor } from '../../harness/processes/clusters.js';

const keys = 2000;
let dir: string;
let a: TestCluster;
let b: TestCluster;
const env: NodeJS.ProcessEnv = {};
const settingsOfA: string[] = [];

const fileOf = (name: string) => path.join(dir, name);
const addressOf = (cluster: TestCluster) => `127.0.0.1:${cluster.port('n1')}`;
const run = (...words: string[]) =>
  promisify(execFile)(process.execPath, [program, ...words, '--connect', addressOf(a)]);
const sizeOf = async (cluster: TestCluster) =>
  Number(await cluster.command(await cluster.ready(), 'DBSIZE'));

async function startEmpty(cluster: TestCluster): Promise<void> {
  await cluster.killAll();
  for (const id of cluster.ids) cluster.wipe(id);
  for (const id of cluster.ids) cluster.restart(id);
}

beforeAll(async () => {
  dir = mkdtempSync(path.join(tmpdir(), 'tgcache-restore-from-'));
  a = await TestCluster.start({ env: () => env, set: settingsOfA });
  b = await TestCluster.start({ nodes: 1, env: () => env, set: ['shard-name=b'] });
  const fill = `for i = 1, ${keys} do redis.call('SET', 'k' .. i, string.rep('v', 2000)) end`;
  await a.command('n1', 'EVAL', fill, '0');
  await run('backup', 'create', fileOf('whole'));
});
afterAll(async () => {
  await Promise.all([a.destroy(), b.destroy()]);
  rmSync(dir, { recursive: true, force: true });
});

it('a damaged file ends the first node, and the others wait for a good one', async () => {
  const bytes = readFileSync(fileOf('whole'));
  writeFileSync(fileOf('given'), Buffer.from(bytes).fill(7, 500_000, 500_004));
  env.TGCACHE_RESTORE_FROM = fileOf('given');
  await startEmpty(a);
  expect(await a.ending('n1')).toBe(2);
  expect(a.log('n1')).toMatch(/restore-from: .*given is damaged after byte \d+\. Nothing was/);
  await expect(a.command('n2', 'GET', 'k1')).rejects.toThrow('CLUSTERDOWN');

  writeFileSync(fileOf('given'), bytes);
  a.restart('n1');
  expect(await sizeOf(a)).toBe(keys);
  expect((await a.raft('n3')).get('voters')).toBe('n1,n2,n3');
  await a.equalDigest();
});

it('a leftover setting does not restore the backup again after all disks are lost', async () => {
  await startEmpty(a);
  expect(await a.ending('n1')).toBe(2);
  expect(a.log('n1')).toMatch(/given has been restored before.* delete .*given\.restored/);
  await expect(a.command('n2', 'GET', 'k1')).rejects.toThrow('CLUSTERDOWN');
});

it('restores a backup that cannot be marked as used, with a warning', async () => {
  cpSync(fileOf('whole'), fileOf('unmarked'));
  // A directory in place of the marker's temporary file makes the write fail, even for root.
  mkdirSync(fileOf('unmarked.restored.new'));
  env.TGCACHE_RESTORE_FROM = fileOf('unmarked');
  await startEmpty(a);
  env.TGCACHE_RESTORE_FROM = fileOf('given');
  expect(await sizeOf(a)).toBe(keys);
  expect(a.log('n1')).toContain("can't mark the backup as used");
});

it.each(['restoring the backup', 'restored the backup', 'sent the restored data'])(
  'all nodes are killed after "%s", and continue',
  async (text) => {
    const { length } = a.log('n1');
    rmSync(fileOf('given.restored'), { force: true });
    await startEmpty(a);
    await waitFor(text, () => a.log('n1').includes(text, length) || null);
    await a.killAll();
    for (const id of a.ids) a.restart(id);
    expect(await sizeOf(a)).toBe(keys);
    await a.equalDigest();
  },
);

it('a node that loses its disk later gets the present data, and needs no file', async () => {
  await a.command('n2', 'SET', 'k1', 'newer');
  rmSync(fileOf('given'));
  await a.kill('n1');
  a.wipe('n1');
  a.restart('n1');
  await a.equalDigest();
  expect(await waitFor('a read', () => a.command('n1', 'GET', 'k1'))).toBe('newer');
});

it('shards take their parts of a folder, and serve after one repair', async () => {
  await run('shard', 'enable', 'a');
  const add = ['shard', 'add', `b=${addressOf(b)}`];
  await expect(run(...add)).rejects.toThrow("Add 'shard-name: a' to the settings");
  await run(...add, '--allow-unnamed');
  await run('shard', 'rebalance');
  await run('shard', 'backup', fileOf('shards'));
  settingsOfA.push('shard-name=a');
  env.TGCACHE_RESTORE_FROM = fileOf('shards');
  await Promise.all([startEmpty(a), startEmpty(b)]);
  const leaders = await Promise.all([a.ready(), b.ready()]);
  const repair = ['shard', 'repair', '--via', addressOf(b)];
  await expect(run(...repair)).rejects.toThrow('--shards NAME');
  await run(...repair, '--shards', 'a', 'b');
  const reads = [a, b].map((shard, at) => shard.command(leaders[at]!, 'GET', 'k1'));
  expect(await Promise.any(reads)).toBe('newer');
  await waitFor('all keys', async () => (await sizeOf(a)) + (await sizeOf(b)) === keys || null);
});

it('reads a backup in gzip, and in the folder that rclone downloads', async () => {
  const load = (name: string) =>
    loadBackup({ get: (each) => (each === 'restore-from' ? fileOf(name) : '') });
  const zipped = gzipSync(readFileSync(fileOf('whole')));
  writeFileSync(fileOf('whole.gz'), zipped);
  writeFileSync(fileOf('cut.gz'), zipped.subarray(0, -3));
  mkdirSync(fileOf('downloaded'));
  cpSync(fileOf('whole'), fileOf('downloaded/tgcache.backup'));
  const { digest } = await load('whole');
  for (const name of ['whole.gz', 'downloaded']) expect((await load(name)).digest).toBe(digest);
  await expect(load('cut.gz')).rejects.toThrow('cut.gz is a damaged gzip file');
});

it('ignores the marker of an earlier backup with the same name', async () => {
  const load = () =>
    loadBackup({ get: (each) => (each === 'restore-from' ? fileOf('reused') : '') });
  cpSync(fileOf('whole'), fileOf('reused'));
  await (await load()).markUsed();
  await expect(load()).rejects.toThrow('has been restored before');
  cpSync(fileOf('shards/b.backup'), fileOf('reused'));
  await expect(load()).resolves.toBeDefined();
});

it('a backup that cannot be used is refused with the cause', async () => {
  const refusal = (from: string, shard = '') =>
    expect(loadBackup({ get: (name) => (name === 'shard-name' ? shard : from) })).rejects;
  await refusal('s3://bucket/monday').toThrow('not a URL');
  await refusal(fileOf('none')).toThrow('none does not exist');
  await refusal(program).toThrow('is not a tgcache backup');
  await refusal(dir).toThrow('manifest.json is missing');
  await refusal(fileOf('shards')).toThrow('choose one of a, b with shard-name');
  await refusal(fileOf('shards'), 'c').toThrow('no shard called c');
  await refusal(fileOf('shards/a.backup'), 'b').toThrow('backup of shard a, but shard-name is b');
  cpSync(fileOf('whole'), fileOf('shards/a.backup'));
  await refusal(fileOf('shards'), 'a').toThrow('is not the backup that manifest.json lists');
});
