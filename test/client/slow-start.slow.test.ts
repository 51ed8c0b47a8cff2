/** Nothing that a node refuses while it is loading stays refused afterwards. */
import { WatchError } from 'redis';
import { connect, locks, nearCache, replica } from 'tgcache';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, type ScenarioNode, startNode } from '../harness/scenario/index.js';
import { startShards } from '../harness/scenario/shards.js';

const loadMs = 120_000;

beforeEach(hostApplications);

async function restartSlowly(node: ScenarioNode): Promise<void> {
  node.crash();
  node.disk.nextLoadMs = loadMs;
  await node.start();
}

async function clientOf(url: string) {
  const client = await connect({ servers: [url], commandOptions: { timeout: 2 * loadMs } });
  onTestFinished(() => client.destroy());
  return client;
}

it.each([
  ['after', loadMs + 3000],
  ['during', 4000],
])('a transaction %s a slow start runs, in its order', async (_, afterMs) => {
  const node = await startNode();
  const client = await clientOf(node.url);
  await client.set('n', 0);
  await restartSlowly(node);
  await pass(afterMs);
  expect(await Promise.all([client.multi().incr('n').exec(), client.incr('n')])).toEqual([[1], 2]);
});

it.each([
  ['other', [1]],
  ['k', expect.any(WatchError)],
])(
  'the first WATCH after a slow start holds, with a write to %s behind it',
  async (key, result) => {
    const node = await startNode();
    const client = await clientOf(node.url);
    await client.set('k', 0);
    await restartSlowly(node);
    await pass(loadMs + 3000);
    await Promise.all([client.watch('k'), client.set(key, 5)]);
    const running = client.multi().incr('k').exec();
    expect(await running.catch((error) => error)).toEqual(result);
  },
);

it('the check of a new permission does not let a transaction ignore its WATCH', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'app', 'on', '>pw', '~*', '+@all', '-multi');
  const client = await clientOf(node.url.replace('//', '//app:pw@'));
  await client.watch('k');
  await node.command('ACL', 'SETUSER', 'app', '+multi');
  await client.watch('second');
  await node.command('SET', 'k', 'other');
  await expect(client.multi().set('k', 'own').exec()).rejects.toThrow(WatchError);
  await client.watch('k');
  expect(await client.multi().append('k', '!').exec()).toEqual([6]);
});

it('transactions work as soon as the user gets the permission', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'app', 'on', '>pw', '~*', '+@all', '-multi');
  const client = await clientOf(node.url.replace('//', '//app:pw@'));
  await expect(client.multi().incr('n').exec()).rejects.toThrow(/^NOPERM /);
  await node.command('ACL', 'SETUSER', 'app', '+multi');
  expect(await client.multi().incr('n').exec()).toEqual([1]);
});

it('locks, caches and replicas that begin during a slow start work after it', async () => {
  const node = await startNode();
  await restartSlowly(node);
  const client = await clientOf(node.url);
  const [jobs, cache, copy] = [locks(client), nearCache(client), replica(client, { prefix: 'k' })];
  for (const each of [cache, copy]) each.on('error', () => {});
  await pass(loadMs + 10_000);
  await jobs.run('job', () => cache.getOrLoad('k1', () => 'v'));
  await copy.caughtUp();
  expect([copy.get('1'), cache.stats.connected]).toEqual(['v', true]);
  await Promise.all([jobs, cache, copy].map((each) => each.close()));
});

it('a client that begins while its shard is loading finds the other shards', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  const writer = await clientOf(b.leader.url);
  for (const key of 'abcdef') await writer.set(key, 'v');
  const node = a.leader;
  await restartSlowly(node);
  const client = await clientOf(node.url);
  expect(await client.dbSize()).toBe(6);
});
