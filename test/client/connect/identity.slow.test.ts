/** What the library does when an address leads to another cluster, or the log goes back. */
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { identityIn } from '../../../src/client/connect/identity.js';
import { connect, locks, nearCache, type RedisClient, replica } from '../../../src/client/index.js';
import { ChangeFeed } from '../../../src/features/changes/change-feed.js';
import { forgetConnections, hostApplications } from '../../harness/scenario/applications.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { agreed, ownerOf, restart, startShards, stateOf } from '../../harness/scenario/shards.js';
import { ask, logIn } from '../../harness/scenario/users.js';
import { cacheAt, clientKinds, clientOf, connectTo, outcomeOf } from '../application.js';
import { Cut } from '../cut.js';

async function lengthenLog(node: ScenarioNode, entries: number): Promise<void> {
  for (let count = 0; count < entries; count++) await node.command('INCR', 'other');
}

/** Starts a cache and a replica that have an old value, a load that is running, and a lock. */
async function applicationOn(client: RedisClient) {
  const cache = nearCache(client, { prefix: 'p:', ttl: '1h' });
  const copy = replica(client, { prefix: 'p:' });
  const manager = locks(client, { ttl: '1h' });
  onTestFinished(
    async () => void (await Promise.all([cache, copy, manager].map((each) => each.close()))),
  );
  await until(() => cache.stats.connected);
  await cache.getOrLoad('k', () => 'old');
  const lock = await manager.acquire('job');
  let endLoad = (_: string) => {};
  const row = new Promise((resolve) => {
    endLoad = resolve;
  });
  const loading = outcomeOf(cache.getOrLoad('slow', () => row));
  await pass(500);
  expect([cache.peek('k'), copy.get('k')]).toEqual(['old', 'old']);

  async function expectAfresh(node: ScenarioNode): Promise<void> {
    await pass(6000);
    expect([cache.peek('k'), copy.get('k')]).toEqual([undefined, undefined]);
    expect(lock.signal.reason).toMatchObject({ code: 'LOCK_LOST' });
    endLoad('old');
    expect(await loading).toBe('old');
    expect(await cache.get('slow')).toBeUndefined();
    for (const value of [1, 2]) {
      await node.command('SET', 'p:k', value);
      await pass(1000);
      expect([await cache.get('k'), cache.peek('k'), copy.get('k')]).toEqual([value, value, value]);
    }
    expect(cache.stats.connected).toBe(true);
  }
  return { cache, lock, expectAfresh };
}

describe.each(clientKinds)('with %s, all starts afresh', (kind) => {
  it.each([
    ['another id and a shorter log', false, 0],
    ['another id and a longer log', false, 80],
    ['the same id and a shorter log', true, 0],
    ['the same id and a longer log', true, 80],
  ])('at a cluster with %s', async (_, keepsId, entries) => {
    hostApplications();
    // One in a thousand clusters has the same digits in the IDs of its feeds.
    const spy = vi.spyOn(ChangeFeed.prototype, 'log', 'get').mockReturnValue(7);
    onTestFinished(() => spy.mockRestore());
    const cluster = await startCluster({ nodes: 1, set: { 'client-advertise': '127.0.0.1:6001' } });
    const node = cluster.leader;
    const cut = new Cut(node);
    const idNow = async () => String(((await node.command('TGCACHE', 'IDENTITY')) as unknown[])[0]);
    const id = await idNow();
    await lengthenLog(node, 30);
    const application = await applicationOn(
      await clientOf(kind, { url: `redis://${cut.address}` }),
    );

    cut.loseAnswers();
    await cluster.rebuild(keepsId);
    expect((await idNow()) === id).toBe(keepsId);
    // The node holds its changes for another reader, so it would accept an old ID.
    await node.command('XREAD', 'STREAMS', 'tgcache:changes:', '$');
    await lengthenLog(node, entries);
    cut.end();

    await application.expectAfresh(node);
  });

  it('when the given address leads to a new cluster, although the old one runs on', async () => {
    hostApplications();
    const set = { 'client-advertise': '127.0.0.1:6001' };
    const [old, next] = [await startNode(set), await startNode(set)];
    const cut = new Cut(old);
    await lengthenLog(old, 30);
    const application = await applicationOn(
      await clientOf(kind, { url: `redis://${cut.address}` }),
    );

    cut.node = next;
    // A client of connect() keeps its connection, and has to follow its feeds.
    const feeds = String(await old.command('CLIENT', 'LIST')).matchAll(/^id=(\d+) .*cmd=xread/gm);
    for (const [, id] of feeds) await old.command('CLIENT', 'KILL', 'ID', id!);
    if (kind === 'ioredis') cut.end();

    await application.expectAfresh(next);
  });
});

it('keeps values and locks through a failover, and locks through a full restart', async () => {
  hostApplications();
  const cluster = await startCluster();
  const { cache, lock } = await applicationOn(await connectTo(cluster.leader));
  cluster.leader.crash();
  await pass(6000);
  expect(cache.peek('k')).toBe('old');

  for (const node of cluster.nodes) node.crash();
  await Promise.all(cluster.nodes.map((node) => node.start()));
  await pass(6000);
  expect([lock.signal.aborted, await lock.release()]).toEqual([false, true]);
});

it.each(clientKinds)('%s follows no advertised address to another cluster', async (kind) => {
  hostApplications();
  const stranger = await startNode();
  const node = await startNode({ 'client-advertise': `127.0.0.1:${stranger.port}` });
  await stranger.command('MSET', 'a', '"theirs"', 'b', '"theirs"');
  await node.command('MSET', 'a', '"ours"', 'b', '"ours"');
  await using cache = nearCache(await clientOf(kind, node));
  await pass(7000);
  expect(await cache.get('a')).toBe('ours');

  node.crash();
  const reading = cache.get('b');
  await pass(4000);
  expect(cache.stats.connected).toBe(false);
  await node.start();
  expect(await reading).toBe('ours');
});

it('stays with its cluster while any of its servers belongs to that', async () => {
  hostApplications();
  const [node, stranger] = [await startNode(), await startNode()];
  stranger.crash();
  const client = await connect({ servers: [node.url, stranger.url], preferred: stranger.url });
  onTestFinished(() => client.destroy());
  await client.set('k', 'ours');
  await stranger.start();
  await pass(12_000);
  expect(await client.get('k')).toBe('ours');
});

describe('with shards', () => {
  const nameIn = (shards: readonly Cluster[], shard: Cluster, prefix: string) =>
    [...'abcdefgh'].find((name) => ownerOf(shards, prefix + name) === shard)!;

  it('only the values and locks of a replaced shard are lost', async () => {
    hostApplications();
    const shards = await startShards(2, { nodes: 1, isSpread: true });
    const [a, b] = shards;
    const keys = [a, b].map((shard) => nameIn(shards, shard, 'p:'));
    const cache = await cacheAt(b.leader);
    await using manager = locks(await connectTo(b.leader), { ttl: '1h' });
    const held = await Promise.all(
      [a, b].map((shard) => manager.acquire(nameIn(shards, shard, 'lock:'))),
    );
    for (let count = 0; count < 50; count++) await cache.delete(keys[1]!);
    for (const key of keys) await cache.getOrLoad(key, () => 'old');

    const { id } = stateOf(b);
    await restart(b, null, { 'shard-name': 'b' });
    await pass(3000);
    const order = ({ leader }: Cluster, ...words: string[]) =>
      leader.command('TGCACHE', 'SHARD', ...words);
    await order(b, 'REJOIN', id, String(await order(a, 'INVITE', 'REPAIR')));
    await order(b, 'REPAIR');
    await agreed(shards);
    await pass(4000);

    expect(keys.map((key) => cache.peek(key))).toEqual(['old', undefined]);
    expect(held.map(({ signal }) => signal.aborted)).toEqual([false, true]);
    expect(await cache.getOrLoad(keys[1]!, () => 'new')).toBe('new');
    expect([cache.peek(keys[1]!), cache.stats.connected]).toEqual(['new', true]);
  });

  it.each([1, 2])('a cache follows to a new deployment of %i clusters', async (count) => {
    hostApplications();
    const old = await startShards(2, { nodes: 1, isSpread: true });
    const next =
      count === 1
        ? [await startCluster({ nodes: 1 })]
        : await startShards(2, { nodes: 1, isSpread: true, seed: 2 });
    const cut = new Cut(old[0].leader);
    const cache = await cacheAt({ url: `redis://${cut.address}` });
    const keys = old.map((shard) => nameIn(old, shard, 'p:'));
    for (const key of keys) await cache.getOrLoad(key, () => 'old');

    cut.node = next[0]!.leader;
    for (const { leader } of old) leader.crash();
    await pass(5000);

    for (const key of keys) expect(await cache.getOrLoad(key, () => 'new')).toBe('new');
    await pass(2000);
    expect(keys.map((key) => cache.peek(key))).toEqual(['new', 'new']);
  });
});

it('a replica that starts again drops the values whose tag was invalidated meanwhile', async () => {
  hostApplications();
  const node = await startNode();
  await using copy = replica(await connectTo(node), { prefix: 'p:' });
  await copy.set('k', 1, { tags: ['t'] });
  node.crash();
  await pass(3000);
  await node.start();
  await node.command('DEL', 'p:\0tag:t');
  await pass(3000);
  expect(copy.has('k')).toBe(false);
});

it('TGCACHE IDENTITY needs a login, but no permission', async () => {
  const node = await startNode();
  const user = await logIn(node, 'nobody', '-@all');
  expect(String(await ask(user, 'TGCACHE IDENTITY'))).toMatch(/[0-9a-f]{32}/);
  await node.command('CONFIG', 'SET', 'requirepass', 'secret');
  await expect((await node.connect()).call('TGCACHE', 'IDENTITY')).rejects.toThrow('NOAUTH');
});

it('a write to a rebuilt cluster can be sent again', async () => {
  hostApplications();
  const cluster = await startCluster({ nodes: 1 });
  const client = await connectTo(cluster.leader);
  await client.incr('n');
  await cluster.rebuild();
  await client.get('n');
  forgetConnections();
  expect(await client.incr('n')).toBe(1);
});

it.each(clientKinds)(
  'a cache with %s that waits for a new cluster guards its fills',
  async (kind) => {
    hostApplications();
    const cluster = await startCluster();
    const cache = nearCache(await clientOf(kind, cluster.node('n2')), { prefix: 'p:' });
    onTestFinished(() => cache.close());
    await until(() => cache.stats.connected);
    await Promise.all([cluster.rebuild(), pass(30).then(() => cache.getOrLoad('first', () => 1))]);
    await pass(1500);
    await cache.getOrLoad('k', () => cluster.leader.command('DEL', 'p:k').then(() => 'old'));
    expect(await cache.get('k')).toBeUndefined();
    expect(cache.stats.fillsRefused).toBe(1);
  },
);

it('refuses a node that is too old to identify its cluster, but not Redis', async () => {
  const replying = (text: string) => identityIn(Promise.reject(new Error(text)));
  await expect(replying("ERR unknown subcommand 'IDENTITY'")).rejects.toThrow(
    'upgrade the cluster',
  );
  expect(await replying("ERR unknown command 'TGCACHE'")).toMatchObject({ isTgcache: false });
});
