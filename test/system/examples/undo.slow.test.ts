/** Types the commands of docs/operate/undo-a-mistake.md. */

import { execFile } from 'node:child_process';
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { promisify } from 'node:util';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished } from 'vitest';
import { TypedPage } from '../../docs/typed-page.js';
import { freeBasePort, program, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { compiledUrl } from '../../harness/processes/shared/compiled.js';
import { contentsOf } from '../../storage/unchanged.js';

const planted = {
  NODE_OPTIONS: `--import ${compiledUrl('test/system/examples/planted-entry.js')}`,
};
const keys = Array.from({ length: 400 }, (_, nth) => `key:${nth}`);
const valueAt = (key: string, round: string) => `${round} ${key}`.padEnd(1000);

async function start(more = {}) {
  const cwd = mkdtempSync(path.join(tmpdir(), 'tgcache-undo-'));
  const port = await freeBasePort(3);
  const page = TypedPage.read('docs/operate/undo-a-mistake.md');
  const env = { ...process.env, TGCACHE_ELECTION_TIMEOUT_MS: '5000', ...more };
  const type = async (line: string) => {
    const typed = line.replace('7001', String(port)).replace('tgcache-node', '"$0" "$1"');
    const words = ['-c', typed, process.execPath, program];
    return (await promisify(execFile)('sh', words, { cwd, env })).stdout;
  };
  const connect = () => new Redis({ port, retryStrategy: () => null }).on('error', () => {});
  onTestFinished(async () => {
    const dirs = readdirSync(cwd).filter((name) => !name.endsWith('.backup'));
    await Promise.allSettled(dirs.map((dir) => type(`tgcache-node cluster stop --dir ${dir}`)));
    rmSync(cwd, { recursive: true });
  });
  await type(
    'tgcache-node cluster start --base-port 7001 --detach --set snapshot-threshold-bytes=64kb',
  );
  const client = connect();
  const fill = async (round: string) => {
    for (const key of keys) await client.set(key, valueAt(key, round));
  };
  const dir = path.join(cwd, 'tgcache-data/n1');
  const goBack = async (index: string) => {
    const before = await contentsOf(dir);
    await type(page.take('backup extract').replace('4711', index));
    expect(await contentsOf(dir)).toEqual(before);
    for (const part of ['node restore', 'cluster start', 'cluster scale'])
      await type(page.take(part));
    expect(await connect().mget(keys)).toEqual(keys.map((key) => valueAt(key, 'before')));
  };
  await fill('before');
  return { page, type, client, fill, goBack, dir };
}

it('a FLUSHALL is undone after the cache was filled again', async () => {
  const { page, type, client, fill, goBack, dir } = await start();
  await client.flushall();
  await fill('after');
  await waitFor(
    'a copy',
    () => readdirSync(`${dir}/undo`).find((name) => /\d$/.test(name)) ?? null,
  );
  const list = page.take('log list');
  await expect(type(list)).rejects.toThrow(/stop/);
  await type(page.take('cluster stop'));
  const [, index] = /^(\d+) {2}\S+Z {2}db0 +FLUSHALL\n$/.exec(await type(list))!;
  await goBack(index!);
  expect(page.untaken).toEqual([]);
});

it('an entry that throws on all nodes is left out', async () => {
  const { page, type, client, goBack } = await start(planted);
  await expect(client.lrem('list', 0, 'throws')).rejects.toThrow();
  const advice = /entry (\d+) \(LREM\) could not be applied.*backup extract.*--before \1/;
  const logs = () => type('find tgcache-data -maxdepth 2 -name "*.log" -exec cat {} +');
  const [, index] = await waitFor('the advice', async () => advice.exec(await logs()));
  await type(page.take('cluster stop'));
  await expect(type('tgcache-node recover --data-dir tgcache-data/n1 --yes')).rejects.toThrow(
    advice,
  );
  await goBack(index!);
});

it('a start names the entry in which the last process died, before it dies too', async () => {
  const cluster = await TestCluster.start({ nodes: 1, env: () => planted, onSurprise: () => {} });
  onTestFinished(() => cluster.destroy());
  await cluster.command(await cluster.leader(), 'EVAL', "redis.call('SET', 'k', 1)", '0');
  await cluster.command('n1', 'SET', 'k', '2');
  await cluster.kill('n1');
  cluster.restart('n1');
  await expect(cluster.command(await cluster.ready(), 'LREM', 'l', '0', 'dies')).rejects.toThrow();
  await waitFor('its end', () => !cluster.isRunning('n1') || null);
  expect(cluster.log('n1')).not.toContain('exited while applying');
  cluster.restart('n1');
  await waitFor('its end', () => !cluster.isRunning('n1') || null);
  expect(cluster.log('n1')).toMatch(/exited while applying entry (\d+) \(LREM\).*--before \1/);
});
