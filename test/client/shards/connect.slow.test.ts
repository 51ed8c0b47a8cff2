/** `connect()` with shards: each write runs once and in order, wherever its slot goes. */
import { connect } from 'tgcache';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { firstKeyOf } from '../../../src/client/shards/command-keys.js';
import { hashTagFor, slotOf } from '../../../src/client/shards/hash-slots.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { type Cluster, pass, startCluster, until } from '../../harness/scenario/index.js';
import {
  addShard,
  agreed,
  beginMove,
  endOfMove,
  moveSlots,
  rangeOfKey,
  slotOfKey,
  startShards,
} from '../../harness/scenario/shards.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { Cut } from '../cut.js';

beforeEach(hostApplications);

async function clientAt(...servers: string[]) {
  const client = await connect({ servers });
  onTestFinished(() => client.destroy());
  return client;
}

const urlsOf = (...clusters: Cluster[]) =>
  clusters.flatMap(({ nodes }) => nodes.map(({ url }) => url));

it('computes the slots that the nodes do', () => {
  const keys = ['', 'a', 'Zoë', '{a}b', 'a{}{b}', '}{b}', '{{a}}', 'a{b', '123456789'];
  expect(keys.map(slotOf)).toEqual(keys.map(slotOfKey));
  expect(slotOfKey(`x${hashTagFor(77)}y`)).toBe(77);
  const lines = ['GET k', 'EVAL s 1 k', 'XREAD COUNT 1 streams k 0', 'ZUNION 1 k', 'EVAL s 0 k'];
  expect(lines.map((line) => firstKeyOf(line.split(' ')))).toEqual(['k', 'k', 'k', 'k', null]);
});

it('sends commands to their shards, and some to all', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  const client = await clientAt(...urlsOf(b, a));
  const keys = Array.from({ length: 30 }, (_, at) => `k${at}`).sort();
  await client.select(2);
  await Promise.all(keys.map((key) => client.set(key, key)));
  const script = await client.scriptLoad("return redis.call('GET', KEYS[1])");
  expect(await Promise.all(keys.map((key) => client.evalSha(script, { keys: [key] })))).toEqual(
    keys,
  );
  for (const { leader } of [a, b]) {
    expect(await leader.command('INFO', 'errorstats')).not.toContain('MOVED');
  }
  const scanned: string[] = [];
  for await (const page of client.scanIterator({ COUNT: 4 })) scanned.push(...page);
  expect([scanned.sort(), (await client.keys('*')).sort()]).toEqual([keys, keys]);
  for (const key of keys) await client.sendCommand(['BLESS', 'SET', key, 'NO-EVICT']);
  const pages: [string, string[]][] = [];
  do pages.push(await client.sendCommand(['BLESS', 'SCAN', pages.at(-1)?.[0] ?? '0', 'NO-EVICT']));
  while (pages.at(-1)![0] !== '0');
  expect(pages.flatMap(([, page]) => page).sort()).toEqual(keys);
  expect(await client.dbSize()).toBe(30);
  await expect(client.mGet(['a', 'b'])).rejects.toThrow('CROSSSLOT');
  await expect(client.multi().incr('a').incr('b').exec()).rejects.toThrow('CROSSSLOT');
  await expect(client.sSubscribe('c', () => {})).rejects.toMatchObject({ code: 'UNSUPPORTED' });
  await client.flushDb();
  expect(await client.dbSize()).toBe(0);
});

it('gets the lost answers of writes from the shard that their slot has left', async () => {
  const [a, b] = [await startCluster({ nodes: 1 }), await startCluster({ nodes: 1, seed: 2 })];
  const cut = new Cut(a.leader);
  const client = await connect({ servers: [`redis://${cut.address}`], preferred: cut.address });
  onTestFinished(() => client.destroy());
  await client.set('n', 0);
  cut.loseAnswers();
  const before = [client.incr('n'), client.multi().incr('n').incr('n').exec()];
  await a.leader.command('TGCACHE', 'SHARD', 'ENABLE', 'a');
  await addShard(a, b, 'b');
  await agreed([a, b]);
  await moveSlots(a, b, rangeOfKey('n'));
  expect(await b.leader.command('GET', 'n')).toBe('3');
  const after = [client.multi().incr('n').exec(), client.get('n'), client.incr('n')];
  await pass(20);
  cut.end();
  expect(await Promise.all([...before, ...after])).toEqual([1, [2, 3], [4], '4', 5]);
});

const seeds = Array.from({ length: byTier({ usual: 1, full: 40 }) }, (_, at) => at + 1);

it.each(seeds)('counts once while slots move and leaders die, seed %i', async (seed) => {
  const [a, b] = await startShards(2, { seed });
  const client = await clientAt(...urlsOf(a, b));
  const counts: Promise<unknown>[] = [];
  const timer = setInterval(() => {
    counts.push(
      client.incr('n'),
      client
        .multi()
        .incr('n')
        .exec()
        .then(([count]) => count),
    );
  }, 7);
  const upTo = (length: number) => Array.from({ length }, (_, at) => at + 1);
  const ways = [
    [a, b],
    [b, a],
  ] as const;
  for (const [from, to] of ways) await moveSlots(from, to, rangeOfKey('n'));
  const calm = await Promise.all(counts);
  expect(calm).toEqual(upTo(calm.length));
  for (const [from, to] of ways) {
    await beginMove(from, to, rangeOfKey('n'));
    await pass(seed);
    const { leader } = a;
    leader.crash();
    await a.ready();
    await leader.start();
    await endOfMove(from);
  }
  clearInterval(timer);
  const all = (await Promise.all(counts)).map(Number).sort((one, other) => one - other);
  expect(all).toEqual(upTo(counts.length));
  expect(await client.get('n')).toBe(String(counts.length));
});

it('fails a transaction whose watched key has moved, and no later one', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const client = await clientAt(a.leader.url);
  await client.watch('w');
  await expect(client.multi().incr('x').exec()).rejects.toThrow('CROSSSLOT');
  await client.watch('w');
  await moveSlots(a, b, rangeOfKey('w'));
  await client.get('w');
  await expect(client.multi().incr('w').exec()).rejects.toThrow('after WATCH');
  expect(await client.multi().incr('x').exec()).toEqual([1]);
  await client.watch('w');
  expect(await client.multi().incr('w').exec()).toEqual([1]);
});

it('outlives the shard at which it has connected, and the end of shards', async () => {
  const [a, b] = await startShards(2, { nodes: 1 });
  const [client, worker] = [await clientAt(a.leader.url), await clientAt(a.leader.url)];
  const messages: string[] = [];
  await client.subscribe('news', (message) => messages.push(message));
  const job = worker.blPop('jobs', 0);
  await client.incr('n');
  await moveSlots(a, b, [0, 16_383]);
  await a.leader.command('TGCACHE', 'SHARD', 'LEAVE');
  await agreed([a, b]);
  a.leader.crash();
  await pass(10);
  expect(await client.incr('n')).toBe(2);
  await client.rPush('jobs', 'j');
  expect(await job).toEqual({ key: 'jobs', element: 'j' });
  await b.leader.command('TGCACHE', 'SHARD', 'DISABLE');
  await pass(6000);
  await client.watch('x');
  expect(await client.multi().incr('n').exec()).toEqual([3]);
  await client.publish('news', 'm');
  await until(() => messages.length === 1);
});

it('serves the keys of other shards while one is down', async () => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  const client = await clientAt(b.leader.url);
  b.leader.crash();
  await pass(10);
  const lost = [client.incr('a'), client.incr('a')].map((each) => each.catch(({ code }) => code));
  expect([await client.incr('b'), await client.ping()]).toEqual([1, 'PONG']);
  expect(await Promise.all(lost)).toEqual(['TIMEOUT', 'TIMEOUT']);
  expect(await a.leader.command('GET', 'b')).toBe('1');
});
