/** Functions and settings that differ between shards are reported, and can be made equal. */
import { beforeEach, expect, it, vi } from 'vitest';
import {
  adjustmentLines,
  differenceLines,
  equalize,
} from '../../../../src/admin/shards/equalize.js';
import { missingLimit, shardStatus } from '../../../../src/admin/shards/shards.js';
import { ownSetup } from '../../../../src/features/shards/setup/own-setup.js';
import { oldestPeer } from '../../../../src/levels.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { type Cluster, pass, startCluster } from '../../../harness/scenario/index.js';
import { addShard, agreed, moveSlots, startShards } from '../../../harness/scenario/shards.js';
import { nodesOf } from '../../shard-backups/backup-tools.js';

beforeEach(hostApplications);

const one = { nodes: 1 };
const load = ({ leader }: Cluster, name: string, result: string) => {
  const body = `redis.register_function('${name}', function() return '${result}' end)`;
  const code = `#!lua name=${name}\n${body}`;
  return leader.command('FUNCTION', 'LOAD', 'REPLACE', code);
};
const remarks = async (cluster: Cluster) => differenceLines(await shardStatus(nodesOf(cluster)));

async function differingShards({ leader }: Cluster): Promise<number> {
  await pass(1100);
  const { body } = await leader.http('GET', '/metrics');
  return Number(/^tgcache_shards_with_other_setup\{.*\} (\d+)/m.exec(String(body))![1]);
}

it('reports what differs, and gives all shards the functions and settings of one', async () => {
  const [a, b] = await startShards(2, one);
  await Promise.all([load(a, 'f', 'é'), load(a, 'g', '1'), load(b, 'f', 'è'), load(b, 'h', '1')]);
  await a.leader.command('CONFIG', 'SET', 'keep-prefixes', 'jobs:');
  await b.leader.command('CONFIG', 'SET', 'notify-keyspace-events', 'Ex', 'maxmemory', '1gb');
  await b.leader.command('CONFIG', 'SET', 'command-memory-limit', 0);
  expect((await remarks(b)).slice(0, 2)).toEqual([
    'These function libraries differ between shards: f, h, g',
    'These settings differ between shards: keep-prefixes, notify-keyspace-events, ' +
      'command-memory-limit',
  ]);
  const planned = await equalize(nodesOf(b), 'a', async () => false);
  expect(planned.flatMap(adjustmentLines)).toEqual([
    'b: replace the library f',
    'b: load the library g',
    'b: delete the library h',
    "b: change keep-prefixes from '' to 'jobs:'",
    "b: change notify-keyspace-events from 'xE' to ''",
    "b: change command-memory-limit from '0' to 'auto'",
  ]);
  expect(await differingShards(a)).toBe(1);
  await equalize(nodesOf(b), 'a', async () => true);
  expect(await b.leader.command('FCALL', 'f', 0)).toBe('é');
  expect([await remarks(a), await differingShards(a)]).toEqual([[], 0]);
});

it('a shard without functions is a model too, and one that is down stops the command', {
  tags: 'release',
}, async () => {
  const [a, b, c] = await startShards(3, one);
  await load(b, 'f', '1');
  c.leader.crash();
  await expect(equalize(nodesOf(a), 'a', async () => true)).rejects.toThrow(
    /shard c.*nothing was changed/,
  );
  await c.nodes[0]!.start();
  await c.ready();
  await equalize(nodesOf(a), 'a', async () => true);
  expect(await b.leader.command('FUNCTION', 'LIST')).toEqual([]);
});

it('a setting that cannot change is named, and all else is made equal', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, one);
  await b.leader.command('CONFIG', 'SET', 'max-ttl', 60);
  const { machine } = b.leader;
  const stored = machine.clusterSetting.bind(machine);
  vi.spyOn(machine, 'clusterSetting').mockImplementation((name) =>
    name === 'databases' ? '4' : stored(name),
  );
  await expect(equalize(nodesOf(a), 'a', async () => true)).rejects.toThrow(
    "'databases' still differs in b, because it cannot change",
  );
  expect(await b.leader.command('CONFIG', 'GET', 'max-ttl')).toEqual(['max-ttl', '0']);
});

it('the order of keep-prefixes is no difference, also for a move', {
  tags: 'release',
}, async () => {
  const [a, b] = await startShards(2, one);
  await a.leader.command('CONFIG', 'SET', 'keep-prefixes', 'jobs: locks:');
  await b.leader.command('CONFIG', 'SET', 'keep-prefixes', 'locks: jobs:');
  expect([await remarks(a), await differingShards(a)]).toEqual([[], 0]);
  expect(await equalize(nodesOf(a), 'a', async () => true)).toEqual([]);
  await moveSlots(a, b, [0, 99]);
});

it('a setting that an older shard lacks is no difference while it is empty', async () => {
  const [a] = await startShards(1, {
    ...one,
    level: oldestPeer.level,
    set: { 'maxmemory-policy': 'allkeys-tlru' },
  });
  const b = await startCluster({ ...one, seed: 2 });
  await addShard(a, b, 'b');
  await agreed([a, b]);
  const reported = ownSetup(a.leader.server).settings.map(([name]) => name);
  expect(reported).not.toContain('evict-prefixes');
  expect(await remarks(b)).toEqual([]);
});

it("a new shard doesn't take a missing command limit for one that was turned off", async () => {
  const set = { 'maxmemory-policy': 'allkeys-tlru' };
  const [a] = await startShards(1, { ...one, level: oldestPeer.level, set });
  await a.leader.server.sharedSettings.changeSettings([['command-work-limit', '']]);
  const b = await startCluster({ ...one, seed: 2 });
  await addShard(a, b, 'b');
  await pass(1000);
  expect(b.leader.machine.clusterSetting('command-work-limit')).toBe('150000000');
});

it('a shard only reports a newer setting once it is set', async () => {
  const [a, b] = await startShards(2, one);
  expect(ownSetup(a.leader.server).settings.map(([name]) => name)).toEqual([
    'databases',
    'default-ttl',
    'keep-prefixes',
    'max-ttl',
    'maxmemory-policy',
    'notify-keyspace-events',
  ]);
  await b.leader.command('CONFIG', 'SET', 'evictable-queues', 'reply:*');
  expect((await shardStatus(nodesOf(a))).differentSettings).toEqual(['evictable-queues']);
  expect(await differingShards(a)).toBe(1);
});

it('a new shard gets the loaded scripts, and a warning if it has no maxmemory', {
  tags: 'release',
}, async () => {
  const [a] = await startShards(1, { ...one, set: { maxmemory: '1gb' } });
  const client = await a.leader.connect();
  const numbers = Array.from({ length: 300 }, (_, nth) => nth);
  const digests = await client.pipeline(
    numbers.map((nth) => ['SCRIPT', 'LOAD', `return 'é${nth}'`]),
  );
  const b = await startCluster({ ...one, seed: 2, set: { maxmemory: 0 } });
  await addShard(a, b, 'b');
  await agreed([a, b]);
  const calls = digests.map((digest) => ['EVALSHA', String(digest), 0]);
  const atNew = await b.leader.connect();
  expect(await atNew.pipeline(calls)).toEqual(numbers.map((nth) => `é${nth}`));
  const { shards } = await shardStatus(nodesOf(a));
  expect(missingLimit(shards, 'a')).toEqual([]);
  expect(missingLimit(shards, 'b')).toEqual([expect.stringContaining('b has no maxmemory')]);
});
