/** Near caches, locks, rate limits and replicas with shards. */
import { Redis } from 'ioredis';
import { connect, locks, nearCache, rateLimit, replica } from 'tgcache';
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { CommandSender } from '../../../src/client/command-sender.js';
import { driverOf } from '../../../src/client/driver/driver-of.js';
import { KnownNodes } from '../../../src/client/driver/known-nodes.js';
import { slotOf } from '../../../src/client/shards/hash-slots.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import {
  type Cluster,
  now,
  pass,
  scenario,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import {
  addShard,
  agreed,
  moveSlots,
  ownerOf,
  rangeOfKey,
  startShards,
} from '../../harness/scenario/shards.js';

beforeEach(hostApplications);

function closing<Tool extends { close(): Promise<void> }>(tool: Tool): Tool {
  onTestFinished(() => tool.close());
  return tool;
}

const names = ['a', 'b', 'c{', 'd}', '{}e', '{f}g'];
const shardsCalls = /cmdstat_cluster\|shards:calls=(\d+)/;

it('a connect() client shares its list of shards, even after it reconnects', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  const client = await connect({ servers: [a.leader.url] });
  onTestFinished(() => client.destroy());
  const [one, other] = [1, 2].map(
    () => new CommandSender(driverOf(client), new KnownNodes(driverOf(client))),
  );
  expect(one!.directory).toBe(other!.directory);
  const { directory } = one!;
  expect(directory.shards).toHaveLength(2);
  const slot = slotOf('k');
  for (const to of ownerOf([a, b], 'k') === a ? [b, a] : [a, b]) {
    const before = directory.ownerOf(slot);
    await moveSlots(to === a ? b : a, to, rangeOfKey('k'));
    await agreed([a, b]);
    await client.get('k');
    await pass(100);
    expect(directory.ownerOf(slot)).not.toBe(before);
    await client.close();
    await client.connect();
  }
});

describe.each(['connect', 'ioredis'])('with a client of %s', (kind) => {
  async function clientAt({ leader }: Cluster) {
    const client =
      kind === 'connect'
        ? await connect({ servers: [leader.url] })
        : new Redis(leader.url).on('error', () => {});
    onTestFinished(() => client.disconnect());
    return client;
  }

  it('a near cache loads, tags, updates and deletes in all shards', async () => {
    const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
    const options = {
      prefix: 'u:',
      tags: ['t1', 't2', 't3', 't4'],
      singleFlight: 'cluster',
    } as const;
    const one = closing(nearCache<string>(await clientAt(a), options));
    const other = closing(nearCache<string>(await clientAt(b), options));
    const loadAll = (cache: typeof one) => names.map((key) => cache.getOrLoad(key, () => key));
    await Promise.all([...loadAll(one), ...loadAll(other)]);
    expect(one.stats.loads + other.stats.loads).toBe(names.length);
    for (const tag of options.tags) {
      await Promise.all(names.map((key) => one.set(key, key)));
      await pass(100);
      await other.getMany(names);
      await pass(1100);
      expect(names.map((key) => other.peek(key))).toEqual(names);
      await one.invalidateTags(tag, 'unused');
      await pass(100);
      expect((await other.getMany(names)).size).toBe(0);
    }
    await Promise.all([one, other].map((cache) => cache.update('a', (old = '') => `${old}x`)));
    expect(await one.update('a', (old) => old)).toBe('xx');
    await other.set('b', 'b');
    expect(await one.delete('a', 'b', 'none')).toBe(2);
    await one.clear();
    for (const { leader } of [a, b]) expect(await leader.command('DBSIZE')).toBe(0);
  });

  it.each(['p{}:', 'p{:'])('the prefix %s is refused with the cause', async (prefix) => {
    const [a] = await startShards(1, { nodes: 1 });
    const client = await clientAt(a);
    const refusal = { code: 'UNSUPPORTED', message: expect.stringContaining(`'${prefix}'`) };
    const cache = closing(nearCache(client, { prefix }));
    const limit = closing(rateLimit(client, { prefix, limit: 1, window: '1s' }));
    await expect(closing(locks(client, { prefix })).acquire('k')).rejects.toMatchObject(refusal);
    await expect(limit.request('k')).rejects.toMatchObject(refusal);
    const errors: Error[] = [];
    cache.on('error', (error) => errors.push(error));
    expect(await cache.getOrLoad('k', () => 1)).toBe(1);
    expect(errors).toMatchObject([refusal]);
  });

  it('a value is not stored if a new process deletes it while it is loaded', async () => {
    const [a] = await startShards(1, { nodes: 1 });
    const client = await clientAt(a);
    const cache = closing(nearCache(client));
    await cache.getOrLoad('k', () => closing(nearCache(client)).delete('k'));
    await cache.getOrLoad('c{', () =>
      closing(nearCache(client))
        .clear('c')
        .then(() => 1),
    );
    expect(await a.leader.command('KEYS', '*')).toEqual([expect.stringContaining('\0fills')]);
  });

  it('a near cache is never stale while its cluster gets shards and a key moves', async () => {
    const [a, b] = [await startCluster({ nodes: 1 }), await startCluster({ nodes: 1, seed: 2 })];
    const cache = closing(nearCache<number>(await clientAt(a)));
    await until(() => cache.stats.connected);
    await cache.set('k', 0);
    await a.leader.command('TGCACHE', 'SHARD', 'ENABLE', 'a');
    await addShard(a, b, 'b');
    await agreed([a, b]);
    for (const value of [1, 2, 3]) {
      const [from, to] = value === 2 ? [b, a] : [a, b];
      await moveSlots(from, to, rangeOfKey('k'));
      await to.leader.command('SET', 'k', value);
      await pass(1001);
      expect([await cache.get('k'), await cache.get('stays')]).toEqual([value, undefined]);
      await pass(1100);
      expect(cache.peek('k')).toBe(value);
    }
    b.leader.pause();
    await pass(1001);
    const { hits } = cache.stats;
    for (const key of ['k', 'stays']) expect(cache.peek(key)).toBeUndefined();
    expect(cache.stats).toMatchObject({ hits: hits + 1, connected: false });
  });

  it("a near cache keeps storing values after the slot of a shard's guard has moved", async () => {
    const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
    const cache = closing(nearCache<string>(await clientAt(a)));
    const keys = [...'abcdefgh'];
    const loadAll = () => Promise.all(keys.map((key) => cache.getOrLoad(key, () => key)));
    await loadAll();
    await moveSlots(a, b, [0, 0]);
    await pass(10_000);
    await loadAll();
    await cache.delete(...keys);
    await loadAll();
    for (const key of keys)
      expect(await ownerOf([a, b], key).leader.command('EXISTS', key)).toBe(1);
  });

  it.each([0, 1, 2])(
    'a near cache rarely asks for the shards while shard %i has missed a move',
    async (nth) => {
      const shards = await startShards(3, { nodes: 1, isSpread: true });
      const outdated = shards[nth]!;
      const others = shards.filter((each) => each !== outdated);
      const key = [...'abcdefgh'].find((each) => ownerOf(shards, each) === others[0])!;
      const cache = closing(nearCache(await clientAt(outdated)));
      await pass(1000);
      for (const { leader } of others) {
        scenario().wires.cut(outdated.leader.region, leader.region);
        scenario().wires.cut(leader.region, outdated.leader.region);
      }
      await moveSlots(others[0]!, others[1]!, rangeOfKey(key));
      await pass(5000);
      const requests = async () => {
        const infos = shards.map(({ leader }) => leader.command('INFO', 'commandstats'));
        const counts = (await Promise.all(infos)).map(
          (info) => shardsCalls.exec(String(info))?.[1],
        );
        return counts.reduce((sum, count) => sum + Number(count ?? 0), 0);
      };
      const before = await requests();
      for (let count = 0; count < 100; count++) {
        expect(await cache.get(`{${key}}${count}`)).toBeUndefined();
        await pass(10);
      }
      expect(before).toBeGreaterThan(0);
      expect((await requests()) - before).toBeLessThan(10);
    },
  );

  it('a lock keeps its holder, its line and growing tokens across a move', async () => {
    const [a, b] = await startShards(2, { nodes: 1 });
    const manager = closing(locks(await clientAt(b)));
    for (const name of names) await manager.run(name, () => {});
    const first = await manager.acquire('job');
    const tokens = [first.token];
    const order: number[] = [];
    const runs = [1, 2, 3].map((nth) =>
      manager.run('job', ({ token }) => [tokens.push(token), order.push(nth)]),
    );
    await pass(100);
    await moveSlots(a, b, rangeOfKey('lock:job'));
    await pass(100);
    expect(b.leader.machine.appliedIndex).toBeLessThan(first.token);
    const releasedMs = now();
    expect([order.length, await first.release()]).toEqual([0, true]);
    await Promise.all(runs);
    expect(now() - releasedMs).toBeLessThan(500);
    expect(order).toEqual([1, 2, 3]);
    expect(tokens.slice(1).every((token, at) => token > tokens[at]!)).toBe(true);
  });

  it('tokens grow on when the last shard is disabled, restarts and is enabled again', async () => {
    const [a, b] = await startShards(2, { nodes: 1 });
    const manager = closing(locks(await clientAt(b)));
    const node = b.leader;
    let last = 0n;
    const expectHigher = async () => {
      const token = await manager.run('job', (lock) => lock.token);
      expect(token).toBeGreaterThan(last);
      last = token;
    };
    await moveSlots(a, b, [0, 16_383]);
    await expectHigher();
    await a.leader.command('TGCACHE', 'SHARD', 'LEAVE');
    await agreed([a, b]);
    await node.command('TGCACHE', 'SHARD', 'DISABLE');
    await node.command('SAVE');
    node.crash();
    await node.start();
    await expectHigher();
    expect(String(await node.command('TGCACHE', 'GET', 'x', 'y'))).toMatch(/^\d+,,$/);
    await node.command('TGCACHE', 'SHARD', 'ENABLE', 'b');
    await expectHigher();
    const c = await startCluster({ nodes: 1, seed: 3 });
    await addShard(b, c, 'c');
    await agreed([b, c]);
    await expectHigher();
  });

  it('a rate limit counts on, and a replica ends', async () => {
    const [a, b] = [await startCluster({ nodes: 1 }), await startCluster({ nodes: 1, seed: 2 })];
    const client = await clientAt(a);
    const limit = closing(rateLimit(client, { limit: 5, window: '1h' }));
    const copy = closing(replica(client, { prefix: 'flag:' }));
    const expectRemaining = async (remaining: number) => {
      for (const name of names) expect(await limit.request(name)).toMatchObject({ remaining });
    };
    await Promise.all([copy.ready, expectRemaining(4)]);
    await a.leader.command('TGCACHE', 'SHARD', 'ENABLE', 'a');
    await expectRemaining(3);
    await addShard(a, b, 'b');
    await agreed([a, b]);
    await moveSlots(a, b, [0, 9000]);
    await expectRemaining(2);
    expect(() => copy.get('x')).toThrow('replicas do not support shards');
    await expect(closing(replica(client)).ready).rejects.toMatchObject({ code: 'UNSUPPORTED' });
  });
});
