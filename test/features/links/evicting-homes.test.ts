/** A home moves between clusters that evict keys, each by its own limits. */

import { beforeEach, expect, it } from 'vitest';
import * as features from '../../../src/features/features.js';
import { pass, type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let eu: ScenarioNode;
let us: ScenarioNode;

const statusAt = (node: ScenarioNode) => node.use(features.links).linkClients.statuses[0]!;

async function link(to: ScenarioNode, from: ScenarioNode, ...words: string[]): Promise<void> {
  const [name, ...more] = words;
  const servers = `127.0.0.1:${from.port}`;
  await to.command('TGCACHE', 'LINK', 'ADD', name!, servers, 'PREFIX', 'k:', 'REPLACE', ...more);
  await until(() => /follows|idle/.test(statusAt(to).state));
}

beforeEach(async () => {
  const set = { 'maxmemory-policy': 'allkeys-tlru' };
  [eu, us] = [await startNode(set), await startNode(set)];
  await link(us, eu, 'eu', 'AS', 'us');
  await link(eu, us, 'us');
});

const copied = async () => expect(await eu.command('TGCACHE', 'LINK-WAIT', 'us', 0)).toBe(1);
const keysOf = async (node: ScenarioNode) => ((await node.command('KEYS', 'k:*')) as []).sort();

/** Has a cluster evict all keys that it may, and lifts its limit again. */
async function evictAll(node: ScenarioNode): Promise<void> {
  await node.command('MSET', 'own:1', 'v', 'own:2', 'v');
  await node.command('CONFIG', 'SET', 'maxmemory', 1);
  await pass(100);
  await node.command('CONFIG', 'SET', 'maxmemory', 0);
}

const askToMove = (at: ScenarioNode, ...words: string[]) =>
  at.command('TGCACHE', 'LINK', 'HOME', 'k:', 'us', ...words).then(String, String);

async function move(at = eu, ...words: string[]): Promise<void> {
  expect(await askToMove(at, ...words)).toBe('OK');
  await until(() => us.machine.homes.here.length === 1);
}

it('the new home has the keys of the old one, whichever of them has evicted some', {
  tags: 'release',
}, async () => {
  await eu.command('SET', 'k:evicted', 'v');
  await copied();
  await evictAll(eu);
  await copied();
  expect(await keysOf(us)).toEqual(['k:evicted']);
  await move();
  expect(await keysOf(us)).toEqual([]);

  await us.command('SET', 'k:job', 'v');
  await us.command('TGCACHE', 'LINK-WAIT', 'eu', 0);
  await evictAll(eu);
  await eu.command('TGCACHE', 'LINK', 'HOME', 'k:', 'eu');
  await until(() => eu.machine.homes.here.length === 1);
  expect(await keysOf(eu)).toEqual(['k:job']);
});

it('copies nothing again if only keys outside of the links were evicted', {
  tags: 'release',
}, async () => {
  for (const node of [eu, us]) await evictAll(node);
  await eu.command('SET', 'k:1', 'v');
  await move();
  expect(statusAt(us).copies).toBe(1);
});

it('continues a copy that outlasts the command, with the evictions meanwhile', {
  tags: 'release',
}, async () => {
  await eu.command('SET', 'k:evicted', 'v');
  await evictAll(eu);
  for (let nth = 0; nth < 8; nth++) await eu.command('SET', `k:${nth}`, 'v'.repeat(1000));
  await copied();
  await link(us, eu, 'eu', 'RATE', '1000');
  expect(await askToMove(us)).toMatch(/does not have all changes: send this again/);
  await copied();
  const { copies } = statusAt(us);
  await evictAll(eu);
  await eu.command('SET', 'k:last', 'v');
  await move(us);
  expect([await keysOf(us), statusAt(us).copies]).toEqual([['k:last'], copies]);
});

it.each(byTier({ quick: 1 }, ['a higher limit', 'INCOMPLETE']))(
  'a home that is too small needs %s',
  async (way) => {
    await us.command('CONFIG', 'SET', 'maxkeys', 2);
    await eu.command('MSET', 'k:1', 'v', 'k:2', 'v', 'k:3', 'v');
    expect(await askToMove(us)).toMatch(/ERR the cluster 'us' evicts linked keys.* INCOMPLETE/);
    expect(await eu.command('SET', 'k:3', 'w')).toBe('OK');
    const isIncomplete = way === 'INCOMPLETE';
    if (!isIncomplete) await us.command('CONFIG', 'SET', 'maxkeys', 0);
    await move(us, ...(isIncomplete ? [way] : []));
    expect(await keysOf(us)).toHaveLength(isIncomplete ? 2 : 3);
  },
);

it('the new home keeps queues, also empty and renamed ones, and the prefixes', async () => {
  await eu.command('CONFIG', 'SET', 'keep-prefixes', 'k:bull: other:');
  await us.command('CONFIG', 'SET', 'keep-prefixes', 'mine:');
  await eu.command('BLPOP', 'k:full', 'k:empty', 'k:old', 'unlinked', '0.01');
  for (const key of ['k:full', 'k:old', 'k:bull:1', 'k:cache']) await eu.command('RPUSH', key, 'a');
  await eu.command('RENAME', 'k:old', 'k:renamed');
  await move();
  for (const key of ['k:empty', 'k:bull:2', 'unlinked']) await us.command('RPUSH', key, 'a');
  await evictAll(us);
  expect(await keysOf(us)).toEqual(['k:bull:1', 'k:bull:2', 'k:empty', 'k:full', 'k:renamed']);
  expect(await us.command('DBSIZE')).toBe(5);
  expect(await us.command('CONFIG', 'GET', 'keep-prefixes')).toContain('mine: k:bull:');
});

it('a copy keeps a queue, so that it is there if the home is lost', {
  tags: 'release',
}, async () => {
  await eu.command('BLPOP', 'k:jobs', '0.01');
  await eu.command('RPUSH', 'k:jobs', 'a');
  await copied();
  await evictAll(us);
  expect(await keysOf(us)).toEqual(['k:jobs']);
});

it('a copy has the TTL that `default-ttl` gives in the home, until the home moves', async () => {
  await eu.command('CONFIG', 'SET', 'default-ttl', 1000);
  await us.command('CONFIG', 'SET', 'keep-prefixes', 'k:kept');
  const keys = ['k:first', 'k:later', 'k:kept'];
  const haveTtls = () =>
    Promise.all(keys.map(async (key) => (await us.command('TTL', key)) !== -1));
  for (const key of keys) await eu.command('RPUSH', key, 'a', 'b');
  await copied();
  await eu.command('BLPOP', 'k:first', 0);
  await copied();
  expect(await haveTtls()).toEqual([false, true, true]);
  await move();
  await us.command('BLPOP', 'k:later', 0);
  expect(await haveTtls()).toEqual([false, false, false]);
});
