/** `relay run` and `relay retire` in virtual time, in front of a model database. */
import { beforeEach, expect, it } from 'vitest';
import { retirePrefix } from '../../src/relay/retire.js';
import { cacheAt, type connectTo } from '../client/application.js';
import { causesAt, fill } from '../cluster/relay-commands.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { pass, startNode, until } from '../harness/scenario/index.js';
import { moveSlots, ownerOf, startShards } from '../harness/scenario/shards.js';
import { newDatabase, startRelay } from './relays.js';

beforeEach(() => void hostApplications());

async function fillAll(client: Awaited<ReturnType<typeof connectTo>>, keys: readonly string[]) {
  for (const key of keys) {
    const [position] = await client.sendCommand<string[]>(['TGCACHE', 'GET', key]);
    await client.sendCommand(['SET', key, 'row', 'IFUNCHANGED', position!]);
  }
}

it('a healthy relay costs no hit, even while slots migrate to a new shard', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const { client, outbox } = await startRelay(a.leader);
  const keys = [...'abcdefgh'].map((key) => `p:${key}`);
  await fillAll(client, keys);
  const moved = pass(10_000).then(() => moveSlots(a, b, [4000, 12_000]));
  let misses = 0;
  for (let round = 0; round < 300; round++) {
    outbox.commit(['key', 'other']);
    misses += (await Promise.all(keys.map((key) => client.get(key)))).filter((row) => !row).length;
    await pass(100);
  }
  await moved;
  expect(misses).toBe(0);
  expect(new Set(keys.map((key) => ownerOf([a, b], key))).size).toBe(2);
  expect([a, b].flatMap(({ leader }) => causesAt(leader))).toEqual([]);
});

it('an outage of the database costs hits and is explained, but keeps valid values', async () => {
  const node = await startNode();
  const { outbox, lines } = await startRelay(node);
  for (const key of ['p:changed', 'p:same']) await fill(node, key);
  outbox.isDown = true;
  outbox.commit(['key', 'changed']);
  await pass(5030);
  expect(await node.command('MGET', 'p:changed', 'p:same')).toEqual([null, null]);
  await pass(10_000);
  expect(causesAt(node)).toEqual([expect.stringContaining(': the database is down.')]);
  outbox.isDown = false;
  await until(() => causesAt(node).length === 0);
  expect(await node.command('MGET', 'p:changed', 'p:same')).toEqual([null, 'row']);
  const caughtUp = "'p:' has caught up with its database";
  expect([lines[0], lines.at(-1)]).toEqual([caughtUp, caughtUp]);
  expect(lines.length).toBeLessThan(6);
});

it("a Node.js application's passes count, but only for the same database", async () => {
  const node = await startNode();
  const outbox = newDatabase();
  const application = await cacheAt(node, { source: outbox.source() });
  await until(() => application.stats.source!.relaying);
  const { relay } = await startRelay(node, outbox);
  await pass(10_000);
  expect([relay.cache.stats.source!.relaying, causesAt(node)]).toEqual([false, []]);
  outbox.database = 'staging';
  const production = newDatabase();
  await relay.close();
  await startRelay(node, production);
  await pass(10_000);
  expect(application.stats.source!.proven).toBe(true);
  expect(causesAt(node)).toEqual([expect.stringContaining('different databases')]);
});

it('a second relay takes over before the deadline', async () => {
  const node = await startNode();
  const first = await startRelay(node);
  await startRelay(node, first.outbox);
  await fill(node);
  first.client.destroy();
  for (let round = 0; round < 100; round++) {
    expect(await node.command('GET', 'p:k')).toBe('row');
    await pass(100);
  }
});

it('a relay refuses protected keys before it clears', async () => {
  const node = await startNode({ 'keep-prefixes': 'p:jobs:' });
  await node.command('SET', 'p:jobs:1', 'job');
  await expect(startRelay(node)).rejects.toMatchObject({ exitCode: 2 });
  await pass(2000);
  expect(await node.command('GET', 'p:jobs:1')).toBe('job');
});

it('retiring needs a deadline and no relay, and clears the prefix in every shard', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  const { relay, client } = await startRelay(a.leader);
  const keys = ['p:a', 'p:b', 'p:c', 'p:d', 'sessions:1'];
  await fillAll(client, keys);
  await expect(retirePrefix(client, 'sessions:')).rejects.toThrow('has no deadline');
  await expect(retirePrefix(client, 'p:')).rejects.toMatchObject({ exitCode: 3 });
  expect(await Promise.all(keys.map((key) => client.get(key)))).toEqual(keys.map(() => 'row'));
  await relay.close();
  await retirePrefix(client, 'p:');
  expect((await client.keys('*')).filter((key) => !key.includes('\0'))).toEqual(['sessions:1']);
  expect([a, b].flatMap(({ leader }) => leader.machine.keyspace.relayed.all)).toEqual([]);
});
