/** Sentinel clients that read at replicas, with `cluster-enabled no`. */
import { Redis } from 'ioredis';
import { createSentinel } from 'redis';
import { beforeEach, expect, it } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { type Client, type Cluster, pass, startCluster } from '../harness/scenario/index.js';

let cluster: Cluster;
beforeEach(async () => {
  hostApplications();
  cluster = await startCluster({ set: { 'cluster-enabled': 'no' } });
  await cluster.leader.command('SET', 'k', 'v');
});

const sentinels = () => cluster.nodes.map(({ port }) => ({ host: '127.0.0.1', port }));

async function readingFollower() {
  for (const node of cluster.followers) {
    if (String(await node.command('INFO', 'commandstats')).includes('cmdstat_get:')) return node;
  }
  return null;
}

it('ioredis reads at a follower, and at the other one when that dies', async () => {
  const client = new Redis({ name: 'tgcache', sentinels: sentinels(), role: 'slave' });
  try {
    expect(await client.get('k')).toBe('v');
    await pass(20_000);
    const first = (await readingFollower())!;
    const other = cluster.followers.find((node) => node !== first)!;
    client.on('error', () => {});
    first.crash();
    expect(await client.get('k')).toBe('v');
    expect(await client.info('server')).toContain(`tgcache_node:${other.id}`);
  } finally {
    client.disconnect();
  }
});

it('node-redis reads at a follower', { tags: 'release' }, async () => {
  const options = { name: 'tgcache', sentinelRootNodes: sentinels(), replicaPoolSize: 1 };
  const client = await createSentinel(options).connect();
  try {
    await client.set('k', 'new');
    expect(await client.get('k')).toBe('new');
    expect(await readingFollower()).not.toBeNull();
  } finally {
    await client.destroy();
  }
});

it('a follower stays a master for older and later connections, and other libraries', {
  tags: 'release',
}, async () => {
  const node = cluster.node('n2');
  const roleOf = async (client: Client) => ((await client.call('ROLE')) as string[])[0];
  const older = await node.connect();
  await pass(6000);
  await cluster.leader.command('SENTINEL', 'REPLICAS', 'tgcache');
  const [reader, other] = [await node.connect(), await node.connect()];
  await other.call('CLIENT', 'SETINFO', 'LIB-NAME', 'SE.Redis');
  expect(await Promise.all([reader, older, other].map(roleOf))).toEqual([
    'slave',
    'master',
    'master',
  ]);
  expect(String(await reader.call('HELLO', 2))).toContain('role,replica');
  await pass(6000);
  expect(await roleOf(await node.connect())).toBe('master');
});

it('a follower that hangs is not listed, and none in a transaction', async () => {
  cluster.node('n2').pause();
  const client = await cluster.leader.connect();
  const words = ['SENTINEL', 'SLAVES', 'tgcache'];
  expect(await client.call(...words)).toEqual([expect.arrayContaining(['127.0.0.1:7003'])]);
  expect(await client.pipeline([['MULTI'], words, ['EXEC']])).toEqual(['OK', 'QUEUED', [[]]]);
});
