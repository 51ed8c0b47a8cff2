/** Eviction at whole nodes: misses at followers, and newer policies in upgrades and shards. */

import { expect, it } from 'vitest';
import { changesToOrder } from '../../src/features/shards/sharing/ordered-changes.js';
import { newestLevel } from '../../src/levels.js';
import { type Cluster, pass, type ScenarioNode, startCluster } from '../harness/scenario/index.js';
import { moveSlots, rangeOfKey, startShards } from '../harness/scenario/shards.js';

const fill = ({ leader }: Cluster, prefix: string, count: number) =>
  leader.command(
    'EVAL',
    "for n = 1, ARGV[1] do redis.call('SET', KEYS[1] .. n, 'v') end",
    1,
    prefix,
    count,
  );
const setPolicy = (node: ScenarioNode, name: string) =>
  node.command('CONFIG', 'SET', 'maxmemory-policy', name);

async function expectPolicy(node: ScenarioNode, name: string): Promise<void> {
  expect(await node.command('CONFIG', 'GET', 'maxmemory-policy')).toEqual([
    'maxmemory-policy',
    name,
  ]);
  const reported = name === 'reloadable-tlru' ? 'noeviction' : name;
  expect(await node.command('INFO', 'memory')).toContain(
    `\nmaxmemory_policy:${reported}\r\ntgcache_maxmemory_policy:${name}\r`,
  );
  expect(node.machine.keyspace.policy).toBe(name);
}

const oldKeys = Array.from({ length: 50 }, (_, at) => `old${at + 1}`);

it.each([
  ['missed at a follower', 0.7],
  ['missed by GETDEL', 0.7],
  ['loaded in vain', 0.1],
])('after evicted keys are %s, probation has the share %f', async (how, share) => {
  const cluster = await startCluster({
    set: { maxkeys: '400', 'maxmemory-policy': 'allkeys-tlru' },
  });
  const node = cluster.node('n2');
  await fill(cluster, 'old', 300);
  await fill(cluster, 'new', 200);
  if (how === 'missed by GETDEL') for (const key of oldKeys) await node.command('GETDEL', key);
  else {
    const [position] = (await node.command('TGCACHE', 'GET', ...oldKeys)) as string[];
    await pass(2000);
    await node.command('DEL', ...oldKeys);
    for (const key of how === 'loaded in vain' ? oldKeys : []) {
      expect(await node.command('SET', key, 'v', 'IFUNCHANGED', position!)).toBeNull();
    }
  }
  await fill(cluster, 'later', 30);
  await cluster.equalDigest();
  expect(cluster.node('n3').machine.keyspace.limits.evictionPreview.probationShare).toBe(share);
});

it('a new cluster has the LRU of its flags, and CONFIG SET changes it', async () => {
  const cluster = await startCluster({
    set: { maxmemory: '9mb', 'maxmemory-policy': 'volatile-lru' },
  });
  await expectPolicy(cluster.leader, 'volatile-lru');
  const node = cluster.node('n2');
  for (const [name, meant] of [
    ['allkeys-lfu', 'allkeys-tlru'],
    ['ALLKEYS-LRU', 'allkeys-lru'],
    ['tlru-due', 'tlru-due'],
  ] as const) {
    await setPolicy(node, name);
    await expectPolicy(node, meant);
  }
});

it('below level 11 the names mean TLRU, and an upgrade changes no policy', async () => {
  const set = { maxmemory: '9mb', 'maxmemory-policy': 'allkeys-lru' };
  const cluster = await startCluster({ nodes: 1, level: 10, set });
  const node = cluster.leader;
  await expectPolicy(node, 'allkeys-tlru');
  await node.stop();
  node.sim.level = newestLevel();
  await node.start();
  await cluster.ready();
  await expectPolicy(node, 'allkeys-tlru');
  await setPolicy(node, 'volatile-lru');
  await expectPolicy(node, 'volatile-lru');
});

it('a new cluster has volatile-ttl, and only a replaced policy raises a notice', async () => {
  const cluster = await startCluster({
    set: { maxmemory: '9mb', 'maxmemory-policy': 'volatile-ttl' },
  });
  const node = cluster.leader;
  const notices = () => node.command('INFO', 'notices');
  await expectPolicy(node, 'volatile-ttl');
  expect(await notices()).not.toContain('replaced-policy');
  for (const name of ['allkeys-lfu', 'allkeys-random', 'volatile-lfu', 'volatile-random']) {
    await setPolicy(node, name.toUpperCase());
    expect(await notices()).toContain(`'${name}' isn't available`);
  }
  await expectPolicy(node, 'volatile-tlru');
  await setPolicy(cluster.node('n2'), 'allkeys-lru');
  expect(await notices()).not.toContain('replaced-policy');
});

it.each([
  ['volatile-ttl', 'volatile-tlru'],
  ['volatile-lru', 'volatile-lru'],
])('%s means %s at level 11, and stays so after an upgrade', async (name, meant) => {
  const cluster = await startCluster({
    nodes: 1,
    level: 11,
    set: { maxmemory: '9mb', 'maxmemory-policy': name },
  });
  const node = cluster.leader;
  const hasNotice = async (check: string) =>
    String(await node.command('INFO', 'notices')).includes(check);
  await expectPolicy(node, meant);
  await node.stop();
  node.sim.level = newestLevel();
  await node.start();
  await cluster.ready();
  await node.command('TGCACHE', 'RAISE-LEVEL');
  await expectPolicy(node, meant);
  expect(await hasNotice('ignored-setting')).toBe(name !== meant);
  await setPolicy(node, 'volatile-ttl');
  await expectPolicy(node, 'volatile-ttl');
});

it('shards that share their settings all get volatile-ttl, and all lose it', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isShared: true, set: { maxmemory: '9mb' } });
  for (const name of ['volatile-ttl', 'volatile-tlru']) {
    await setPolicy(b.leader, name);
    for (const { leader } of [a, b]) await expectPolicy(leader, name);
  }
});

it('slots move between shards with LRU and with TLRU', async () => {
  const set = { maxmemory: '9mb', 'maxmemory-policy': 'allkeys-lru' };
  const [a, b] = await startShards(2, { nodes: 1, set });
  await expectPolicy(b.leader, 'allkeys-lru');
  await setPolicy(a.leader, 'allkeys-tlru');
  await expectPolicy(b.leader, 'allkeys-lru');
  await a.leader.command('SET', 'k', 'v');
  await moveSlots(a, b, rangeOfKey('k'));
  await moveSlots(b, a, rangeOfKey('k'));
  expect(await a.leader.command('GET', 'k')).toBe('v');
});

it('a policy from a shard of an older release ends the newer policies', () => {
  const policy = ['maxmemory-policy', 'allkeys-tlru'] as const;
  expect(changesToOrder([policy], [policy])).toEqual([
    ['evicts-by-lru', ''],
    ['evicts-by-ttl', ''],
    ['evicts-reloadable', ''],
  ]);
  expect(changesToOrder([], [['max-ttl', '1']])).toEqual([['max-ttl', '1']]);
});

it('the plan for sharing names the policy once, and by its public name', async () => {
  const [a] = await startShards(2, { nodes: 1 });
  await setPolicy(a.leader, 'volatile-lru');
  const plan = JSON.parse(String(await a.leader.command('TGCACHE', 'SHARD', 'SHARE')));
  expect(plan.shards[0].replaced).toEqual(['the setting maxmemory-policy']);
});
