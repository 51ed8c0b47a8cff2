/** Shards are added, removed, restored and given up. */

import { expect, it } from 'vitest';
import { restored } from '../../../src/statemachine/parts/shards/repair.js';
import { type Cluster, pass, startCluster, until } from '../../harness/scenario/index.js';
import {
  addShard,
  agreed,
  moveSlots,
  ownerOf,
  rangeOfKey,
  startShards,
  stateOf,
  statusAt,
} from '../../harness/scenario/shards.js';
import { stopAndForgetConfiguration } from '../../harness/scenario/situations.js';

const one = { nodes: 1 };
const shard = ({ leader }: Cluster, ...words: string[]) =>
  leader.command('TGCACHE', 'SHARD', ...words);
const metrics = async ({ leader }: Cluster) =>
  (await leader.http('GET', '/metrics')).body.toString();

it('a new shard gets users, functions and settings, and differences are reported', async () => {
  const [a] = await startShards(1, one);
  const b = await startCluster({ ...one, seed: 2 });
  await a.leader.command('ACL', 'SETUSER', 'app', 'on', '>pw', '+@all');
  await a.leader.command(
    'CONFIG',
    'SET',
    'keep-prefixes',
    'jobs:',
    'command-memory-limit',
    0,
    'command-work-limit',
    77_000,
  );
  await a.leader.command(
    'FUNCTION',
    'LOAD',
    "#!lua name=lib\nredis.register_function('f', function() return 'é' end)",
  );
  await b.leader.command('ACL', 'SETUSER', 'stranger', 'on', 'nopass', '+@all');
  await addShard(a, b, 'b');
  await agreed([a, b]);
  expect(await b.leader.command('ACL', 'USERS')).toEqual(['app', 'default']);
  expect(await b.leader.command('FCALL', 'f', 0)).toBe('é');
  expect(await b.leader.command('CONFIG', 'GET', 'keep-prefixes')).toContain('jobs:');
  expect(b.leader.machine.keyspace.budget).toMatchObject({ bytesMax: Infinity, stepsMax: 77_000 });
  expect((await statusAt(b.leader)).differentUsers).toEqual([]);

  await a.leader.command('ACL', 'DELUSER', 'app');
  await pass(100);
  expect(
    JSON.parse((await b.leader.http('GET', '/v1/shards')).body.toString()).differentUsers,
  ).toEqual(['app']);
  expect(await metrics(b)).toMatch(/tgcache_shards_with_other_users\{.*\} 1/);
});

it('refuses a cluster with keys, another secret or a name that is taken', async () => {
  const [a] = await startShards(1, one);
  const b = await startCluster({ ...one, seed: 2 });
  const c = await startCluster({
    ...one,
    set: { 'cluster-secret': 'another secret, long enough' },
  });
  await expect(addShard(a, c, 'c')).rejects.toThrow('has another cluster-secret');
  await expect(addShard(a, b, 'a')).rejects.toThrow('a shard called a already');
  await expect(addShard(a, b, 'b c')).rejects.toThrow('the name of a shard');
  await expect(shard(b, 'JOIN', 'b', 'e30')).rejects.toThrow('no reply of TGCACHE SHARD INVITE');
  await b.leader.command('SET', 'k', 1);
  await expect(addShard(a, b, 'b')).rejects.toThrow('this one has 1 keys');
});

it('needs the same requirepass, and reports when it differs later', async () => {
  const [a] = await startShards(1, one);
  const b = await startCluster({ ...one, seed: 2 });
  const join = ['TGCACHE', 'SHARD', 'JOIN', 'b', String(await shard(a, 'INVITE'))];
  const logIn = async ({ leader }: Cluster) => {
    const client = await leader.connect();
    await client.call('AUTH', 'pw');
    return client;
  };
  /** The node is like one that has had this password since its first start. */
  const startWithPassword = async (cluster: Cluster) => {
    const node = cluster.leader;
    await stopAndForgetConfiguration(cluster);
    node.given = { ...node.given, requirepass: 'pw' };
    await node.start();
    await cluster.ready();
    return logIn(cluster);
  };
  const atA = await startWithPassword(a);
  await expect(b.leader.command(...join)).rejects.toThrow('with the requirepass of the shards');
  // Joining would remove this password, and leave the nodes with the one that they started with.
  await b.leader.command('CONFIG', 'SET', 'requirepass', 'pw');
  await expect((await logIn(b)).call(...join)).rejects.toThrow('the requirepass of the shards');
  const atB = await startWithPassword(b);
  const different = async () =>
    JSON.parse(String(await atB.call('TGCACHE', 'SHARD', 'STATUS'))).differentUsers;
  await atB.call('ACL', 'SETUSER', 'default', '>own');
  await atB.call(...join);
  expect([b.leader.server.acl.defaultIsOpen, await different()]).toEqual([false, []]);
  await atA.call('CONFIG', 'SET', 'requirepass', 'other');
  expect(await different()).toEqual(['default']);
  await until(() => new Set(stateOf(b).shards.map(({ users }) => users)).size === 2);
});

it('a new shard does not accept a requirepass that the others have replaced', async () => {
  const [a] = await startShards(1, one);
  const b = await startCluster({ ...one, seed: 2 });
  const [atB, invitation] = [await b.leader.connect(), String(await shard(a, 'INVITE'))];
  await a.leader.command('ACL', 'SETUSER', 'default', '>new');
  await atB.call('CONFIG', 'SET', 'requirepass', 'old');
  await atB.call('TGCACHE', 'SHARD', 'JOIN', 'b', invitation);
  await expect(b.leader.command('AUTH', 'old')).rejects.toThrow('WRONGPASS');
  expect(await b.leader.command('AUTH', 'new')).toBe('OK');
});

it('shards whose addresses have all changed find each other through a repair', async () => {
  const [a, b] = await startShards(2, one);
  const nodes = [a.leader, b.leader];
  for (const node of nodes) node.crash();
  for (const [at, node] of nodes.entries()) {
    node.given = {
      ...node.given,
      'client-listen': `127.0.0.1:${7501 + at}`,
      'peer-listen': node.peerAddress,
    };
    Object.assign(node, { port: 7501 + at });
    await node.start();
  }
  await pass(3000);
  await expect(shard(a, 'REPAIR')).rejects.toThrow('the shard b does not answer');
  await shard(a, 'REPAIR', 'VIA', '127.0.0.1:7502');
  await agreed([a, b]);
  await expect(b.leader.command('GET', 'k')).rejects.toThrow(/^MOVED .*:7501/);
});

it('the last shard becomes an ordinary cluster again', async () => {
  const [a, b] = await startShards(2, one);
  await a.leader.command('SET', 'k', 1);
  await moveSlots(a, b, [0, 16_383]);
  await shard(a, 'LEAVE');
  await agreed([a, b]);
  await expect(a.leader.command('GET', 'k')).rejects.toThrow('MOVED');
  await shard(b, 'DISABLE');
  expect(await b.leader.command('MGET', 'k', 'other')).toEqual(['1', null]);
});

it('a restored shard serves nothing until it knows which slots have moved since', async () => {
  const [a, b] = await startShards(2, { ...one, isSpread: true });
  const backup = stateOf(a);
  await a.leader.command('SET', 'c', 'stays');
  await moveSlots(a, b, rangeOfKey('b'));
  await moveSlots(b, a, rangeOfKey('a'));
  await agreed([a, b]);
  const { shards } = a.leader.machine;
  shards.use(restored(backup, shards.facts));
  await expect(a.leader.command('GET', 'c')).rejects.toThrow(/^CLUSTERDOWN .* shard repair/);
  expect(JSON.parse(String(await shard(a, 'REPAIR')))).toEqual({
    emptySlots: [rangeOfKey('a')],
    droppedSlots: [rangeOfKey('b')],
    waitsFor: null,
  });
  await expect(a.leader.command('GET', 'b')).rejects.toThrow('MOVED');
  await moveSlots(a, b, rangeOfKey('c'));
  expect(await b.leader.command('GET', 'c')).toBe('stays');
});

it('the slots of a lost shard go to one other, and it stops serving if it returns', async () => {
  const [a, b, c] = await startShards(3, { ...one, isSpread: true });
  await expect(shard(a, 'REPAIR', 'LOST', 'c')).rejects.toThrow('c answers, so it is not lost');
  const node = c.leader;
  node.crash();
  await pass(6000);
  expect((await statusAt(a.leader)).unservedSlots).toEqual([[10_922, 16_383]]);
  expect(await metrics(a)).toMatch(/tgcache_shard_unserved_slots\{.*\} 5462/);
  await Promise.all([a, b].map((cluster) => shard(cluster, 'REPAIR', 'LOST', 'c')));
  await agreed([a, b]);
  expect(await ownerOf([a, b], 'a').leader.command('INCR', 'a')).toBe(1);
  await node.start();
  await until(() => node.machine.shards.state?.shards[2]?.isRemoved === true);
  await expect(node.command('GET', 'a')).rejects.toThrow('have given up this one');
  await expect(node.command('CLUSTER', 'SLOTS')).rejects.toThrow('have given up this one');
});

it('a shard that is loading says so to the others, and not that it is no shard', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const node = b.leader;
  node.crash();
  node.disk.nextLoadMs = 5000;
  await node.start();
  await expect(shard(a, 'REPAIR')).rejects.toThrow(/b does not answer \(\S+ tgcache is loading/);
});
