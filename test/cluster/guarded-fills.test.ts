/** Guarded fills at whole nodes: through failovers, upgrades and moves, and with permissions. */
import { expect, it } from 'vitest';
import { newestLevel } from '../../src/levels.js';
import { type ScenarioNode, startCluster, startNode } from '../harness/scenario/index.js';
import { moveSlots, rangeOfKey, startShards } from '../harness/scenario/shards.js';
import { ask, logIn } from '../harness/scenario/users.js';

const miss = async (node: ScenarioNode, key = 'k') =>
  ((await node.command('TGCACHE', 'GET', key)) as string[])[0]!;
const fill = (node: ScenarioNode, position: string, key = 'k', ...more: string[]) =>
  node.command('SET', key, 'row', 'IFUNCHANGED', position, ...more);

it('a position holds at the next leader, and feeds report no absent keys', async () => {
  const cluster = await startCluster();
  const node = cluster.node('n2');
  const changes = async (from: string) =>
    String(await node.command('XREAD', 'STREAMS', 'tgcache:changed-keys:', from));
  await changes('$');
  const position = await miss(node);
  await node.command('DEL', 'deleted');
  await node.command('TGCACHE', 'FENCE', 'fence');
  expect(await changes(position)).not.toMatch(/deleted|fence/);
  cluster.leader.crash();
  await cluster.ready();
  for (const key of ['deleted', 'fenced']) {
    expect(await node.command('TGCACHE', 'UNCHANGED', key, position)).toBeNull();
    expect(await fill(node, position, key)).toBeNull();
  }
  const renewed = String(await node.command('TGCACHE', 'UNCHANGED', 'k', position));
  expect(Number(renewed)).toBeGreaterThan(Number(position));
  expect(await changes(String(await fill(node, renewed, 'k', 'WITHPOSITION')))).toContain('set');
  await cluster.equalDigest();
});

it('a position from before level 10 is refused', async () => {
  const cluster = await startCluster({ nodes: 1, level: 9 });
  const node = cluster.leader;
  const position = await miss(node);
  await node.stop();
  node.sim.level = newestLevel();
  await node.start();
  await cluster.ready();
  expect(await node.command('TGCACHE', 'UNCHANGED', 'k', position)).toBeNull();
  expect(await fill(node, position)).toBeNull();
  expect(await fill(node, await miss(node))).toBe('OK');
});

it('a position is for one shard and epoch, and a guard for one shard', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const position = await miss(a.leader);
  await a.leader.command('SET', '{k}lock', '1', 'EX', 100, 'NOEVICT');
  await moveSlots(a, b, rangeOfKey('k'));
  expect(
    await fill(b.leader, position.replace(/^\d+/, `${b.leader.machine.appliedIndex}`)),
  ).toBeNull();
  expect(await fill(a.leader, position, 'stays', 'GUARD', '{k}lock', '1')).toBeNull();
  await moveSlots(b, a, rangeOfKey('k'));
  for (const old of [position, position.split('@')[0]!])
    expect(await fill(a.leader, old)).toBeNull();
  expect(await fill(a.leader, await miss(a.leader))).toBe('OK');
  expect(await fill(a.leader, position, 'stays', 'GUARD', '{k}lock', '1')).toBe('OK');
  // The key has kept its kind of protection in both moves.
  expect(a.leader.machine.keyspace.protectedKeys).toBe(1);
  await a.leader.command('PERSIST', '{k}lock');
  expect(a.leader.machine.keyspace.protectedKeys).toBe(0);
});

it('users must be allowed to read a guard, and to write the prefix of a fence', async () => {
  const user = await logIn(
    await startNode(),
    'app',
    '+@read +@write +eval ~p:* ~one %R~r:* %W~w:*',
  );
  const allowed = [
    'TGCACHE FENCE p:',
    'TGCACHE FENCE w:a',
    'SET p:k 1 IFUNCHANGED 1 GUARD r:g 1',
    'TGCACHE UNCHANGED r:k 1',
  ];
  const denied = [
    ...['p', 'one', 'r:'].map((prefix) => `TGCACHE FENCE ${prefix}`),
    'SET p:k 1 IFUNCHANGED 1 GUARD r:g 1 GUARD w:g 1',
    'TGCACHE UNCHANGED w:k 1',
    "EVAL redis.call('SET','p:k',1,'IFUNCHANGED',1,'GUARD','w:g',1) 0",
  ];
  for (const reply of await ask(user, ...allowed)) expect(reply).not.toMatch(/^-/);
  for (const reply of await ask(user, ...denied)) expect(reply).toMatch(/^-NOPERM|can't access/);
});
