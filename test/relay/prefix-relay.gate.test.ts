/** `relay run` and `relay retire` in virtual time, in front of a model database. */
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { Level } from '../../src/levels.js';
import { openPrefix, PrefixRelay } from '../../src/relay/prefix-relay.js';
import { retirePrefix } from '../../src/relay/retire.js';
import { cacheAt, connectTo } from '../client/application.js';
import { ModelOutbox } from '../harness/caching/outbox.js';
import { hostApplications } from '../harness/scenario/applications.js';
import {
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../harness/scenario/index.js';
import { moveSlots, ownerOf, startShards } from '../harness/scenario/shards.js';

beforeEach(() => void hostApplications());

async function startRelay(node: ScenarioNode, outbox = new ModelOutbox()) {
  const client = await connectTo(node);
  const [lines, refusals] = [[] as string[], [] as string[]];
  const relay = await PrefixRelay.start(client, await openPrefix(client, 'p:'), {
    source: outbox.source(),
    maxLagMs: 5000,
    say: (line) => lines.push(line),
    onRefusal: ({ message }) => refusals.push(message),
  });
  onTestFinished(() => relay.close());
  await pass(1500);
  return { relay, client, outbox, lines, refusals };
}

const causesAt = (node: ScenarioNode) => node.server.diagnosis.findings().map(({ cause }) => cause);

it('a healthy relay costs no hit, even while slots migrate to a new shard', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const { client, outbox } = await startRelay(a.leader);
  const keys = [...'abcdefgh'].map((key) => `p:${key}`);
  for (const key of keys) await client.set(key, 'row');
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
  await node.command('MSET', 'p:changed', 'old', 'p:same', 'row');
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
  const outbox = new ModelOutbox();
  const application = await cacheAt(node, { source: outbox.source() });
  await until(() => application.stats.source!.relaying);
  const { relay } = await startRelay(node, outbox);
  await pass(10_000);
  expect([relay.cache.stats.source!.relaying, causesAt(node)]).toEqual([false, []]);
  outbox.database = 'staging';
  const production = new ModelOutbox();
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
  await node.command('SET', 'p:k', 'row');
  first.client.destroy();
  for (let round = 0; round < 100; round++) {
    expect(await node.command('GET', 'p:k')).toBe('row');
    await pass(100);
  }
});

it('a relay refuses protected keys before it clears, and stops if they come later', async () => {
  const node = await startNode({ 'keep-prefixes': 'p:jobs:' });
  await node.command('SET', 'p:jobs:1', 'job');
  await expect(startRelay(node)).rejects.toMatchObject({ exitCode: 2 });
  await pass(2000);
  expect(await node.command('GET', 'p:jobs:1')).toBe('job');
  await node.command('CONFIG', 'SET', 'keep-prefixes', 'jobs:');
  const { refusals } = await startRelay(node);
  expect(refusals).toEqual([]);
  await node.command('CONFIG', 'SET', 'keep-prefixes', 'p');
  await pass(1500);
  expect(refusals[0]).toContain("overlaps 'p' in keep-prefixes");
});

it('a cluster at an older level is refused, and stays at that level', async () => {
  const cluster = await startCluster({ nodes: 1, level: Level.relayDeadlines - 1 });
  const node = cluster.leader;
  await node.stop();
  node.sim.level = Level.relayDeadlines;
  await node.start();
  await cluster.ready();
  await expect(startRelay(node)).rejects.toThrow('relays need a cluster at level 15');
  expect(node.machine.level).toBe(Level.relayDeadlines - 1);
});

it('retiring needs a deadline and no relay, and clears the prefix in every shard', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  const { relay, client } = await startRelay(a.leader);
  const keys = ['p:a', 'p:b', 'p:c', 'p:d', 'sessions:1'];
  for (const key of keys) await client.set(key, 'row');
  await expect(retirePrefix(client, 'sessions:')).rejects.toThrow('has no deadline');
  await expect(retirePrefix(client, 'p:')).rejects.toMatchObject({ exitCode: 3 });
  expect(await Promise.all(keys.map((key) => client.get(key)))).toEqual(keys.map(() => 'row'));
  await relay.close();
  await retirePrefix(client, 'p:');
  expect((await client.keys('*')).filter((key) => !key.includes('\0'))).toEqual(['sessions:1']);
  expect([a, b].flatMap(({ leader }) => leader.machine.keyspace.relayed.all)).toEqual([]);
});
