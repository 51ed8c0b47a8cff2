/** The relay in virtual time: who runs it, what it costs, and clusters that go back in time. */
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { connect, type NearCache, nearCache } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startCluster, startNode, until, waitFor } from '../../harness/scenario/index.js';
import { addShard, moveSlots, restart, startShards } from '../../harness/scenario/shards.js';
import { backupOf } from '../../harness/sim/backups.js';
import { cacheAt, connectTo } from '../application.js';
import { Fleet, proven } from './fleet.js';

beforeEach(() => void hostApplications());

/** Returns a list that gets the causes of all later lapses. */
function lapsesOf(cache: NearCache<unknown>): string[] {
  const causes: string[] = [];
  cache.on('unproven', ({ message }) => causes.push(message));
  return causes;
}
const caughtUp = (cache: NearCache<unknown>) =>
  waitFor('a pass', () => cache.caughtUp().then(() => true));

it('applies keys, tags, clears and the ends of cached misses, and deletes their rows', async () => {
  const fleet = new Fleet(await startNode());
  await fleet.add();
  const cache = await fleet.add({ missTtl: '1h' });
  const keys = ['key', 'tagged', 'list:1', 'list:😀', 'kept'];
  for (const key of keys) await cache.getOrLoad(key, () => 0, { tags: [key] });
  await cache.getOrLoad('new', () => undefined);
  for (const key of ['key', 'new']) fleet.change(key);
  fleet.outbox.commit(['tag', 'tagged']);
  for (const page of '😀😁123') fleet.outbox.commit(['clear', `list:${page}`]);
  await pass(200);
  expect([...(await cache.getMany(keys)).keys()]).toEqual(['kept']);
  expect(await fleet.read(cache, 'new')).toBe(1);
  await cache.clear();
  await pass(1200);
  expect(fleet.outbox).toMatchObject({ rows: [], claims: 1 });
});

it('reports an error that does not end the proof, once', async () => {
  const fleet = new Fleet(await startNode());
  const cache = await fleet.add();
  await pass(100);
  const errors: string[] = [];
  cache.on('error', ({ message }) => errors.push(message));
  fleet.onStep = (step) => step === 'before settle' && Promise.reject(new Error('disk full'));
  await pass(7000);
  expect([errors, fleet.outbox.claims]).toEqual([['disk full'], 1]);
});

it('keeps its lease during a clear that takes longer', async () => {
  const fleet = new Fleet(await startNode());
  const [relay, other] = [await fleet.add(), await fleet.add()];
  fleet.outbox.stored = null;
  fleet.onStep = (step) => step === 'after claim' && pass(8000);
  await pass(7000);
  expect(other.stats.source!.cause).toBe('the relay has not finished applying the outbox');
  await proven(other);
  expect([relay.stats.source!.relaying, fleet.outbox.claims]).toEqual([true, 2]);
});

it('clears the values that are older than the outbox', async () => {
  const node = await startNode();
  await node.command('MSET', 'p:k', 7, 'other', 7);
  expect(await (await new Fleet(node).add()).get('k')).toBeUndefined();
  expect(await node.command('GET', 'other')).toBe('7');
});

it('40 idle processes send at most 20 queries a second, also in an outage', async () => {
  const node = await startNode();
  const fleet = new Fleet(node);
  const caches = await Promise.all(Array.from({ length: 40 }, () => fleet.add()));
  await pass(1000);
  const index = node.group.appliedIndex;
  fleet.outbox.queries = 0;
  await pass(5000);
  expect(fleet.outbox.queries).toBeLessThanOrEqual(60);
  expect(node.group.appliedIndex - index).toBeLessThanOrEqual(12);
  expect(caches.filter(({ stats }) => stats.source!.relaying)).toHaveLength(1);
  Object.assign(fleet.outbox, { queries: 0, isDown: true });
  await pass(5000);
  expect(fleet.outbox.queries).toBeLessThanOrEqual(100);
});

it.each(['loses the cluster', 'is closed', 'loses the database'])(
  'another process takes over without a lapse or a clear if the relay %s',
  async (fate) => {
    const node = await startNode();
    const fleet = new Fleet(node);
    const client = await connectTo(node);
    let isCut = false;
    const timeOut = () => pass(2000).then(() => Promise.reject(new Error('no answer')));
    const source = fleet.outbox.source(() => (isCut ? timeOut() : pass(1)));
    const first = nearCache(client, { prefix: 'p:', source });
    onTestFinished(() => first.close());
    await proven(first);
    const second = await fleet.add();
    const lapses = lapsesOf(second);
    await fleet.read(second, 'k');
    await pass(1900);
    if (fate === 'is closed') await first.close();
    else if (fate === 'loses the cluster') client.destroy();
    else isCut = true;
    fleet.change('k');
    await until(() => second.peek('k') === undefined, fate === 'is closed' ? 500 : 3000);
    await pass(5000);
    expect([second.stats.source!.relaying, lapses, fleet.outbox.claims]).toEqual([true, [], 1]);
  },
);

it.each(['allkeys-tlru', 'volatile-tlru', 'noeviction'])(
  'keeps its proof in a full cache with %s',
  async (policy) => {
    const node = await startNode({ maxkeys: '20', 'maxmemory-policy': policy });
    const fleet = new Fleet(node);
    const cache = await fleet.add({ maxLag: '1s' });
    const lapses = lapsesOf(cache);
    for (let nth = 0; nth < 100; nth++) await Promise.all([fleet.read(cache, `${nth}`), pass(20)]);
    expect(await node.command('DBSIZE')).toBeGreaterThanOrEqual(19);
    expect([lapses, fleet.outbox.claims]).toEqual([[], 1]);
  },
);

it('needs only the keys of its prefix, and names a missing permission', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'app', 'on', '>secret', '~p:*', '+@all', '-@admin');
  const fleet = new Fleet({ url: node.url.replace('//', '//app:secret@') });
  const cache = await fleet.add();
  await node.command('ACL', 'SETUSER', 'app', '-@scripting');
  await pass(6000);
  expect(cache.stats.source!.cause).toContain('NOPERM');
});

describe('a second cache for the same rows', () => {
  it('is refused by name, and takes over when the first has ended', async () => {
    const node = await startNode();
    const fleet = new Fleet(node);
    const first = await fleet.add();
    const lapses = lapsesOf(first);
    const client = await connect({ servers: [node.url], database: 1 });
    const second = nearCache(client, { prefix: 'p:', source: fleet.outbox.source() });
    onTestFinished(() => second.close().then(() => client.destroy()));
    await pass(12_000);
    expect(second.stats.source!.cause).toContain('another cache (cluster at 127.0.0.1:7001');
    expect(lapses).toEqual([]);
    await first.close();
    await proven(second);
  });

  it('gets an error and no proof in a linked copy', async () => {
    const home = await startNode();
    const { leader: copy } = await startCluster({ nodes: 1, seed: 2 });
    await copy.command(
      'TGCACHE',
      'LINK',
      'ADD',
      'eu',
      `127.0.0.1:${home.port}`,
      'AS',
      'us',
      'PREFIX',
      'p:',
    );
    const fleet = new Fleet(home);
    await fleet.read(await fleet.add(), 'k');
    const cache = await cacheAt(copy, { source: fleet.outbox.source() });
    await pass(6000);
    expect([await copy.command('GET', 'p:k'), await cache.get('k')]).toEqual(['0', undefined]);
    expect(cache.stats.source!.cause).toContain('NOTHOME');
  });
});

describe('going back in time', () => {
  const moments = [
    ['after settle', 'after settle'],
    ['before poll', 'before poll'],
    ['before read', 'before settle'],
    ['before read', 'after read'],
    ['before poll', 'before read'],
    ['before poll', 'before settle'],
  ] as const;

  it.each(moments)('a backup from %s is restored %s', async (first, second) => {
    const cluster = await startCluster({ nodes: 1 });
    const fleet = new Fleet(cluster.leader);
    const cache = await fleet.add({ maxLag: '1m' });
    await fleet.read(cache, 'k');
    const goOn = await fleet.holdAt(first);
    const backup = backupOf(cluster.leader.sim);
    fleet.change('k');
    const held = fleet.holdAt(second);
    goOn();
    const resume = await held;
    await restart(cluster, backup);
    // The feed may not have noticed the restore yet.
    if (second.endsWith('settle')) expect(await cache.get('k')).toBeUndefined();
    resume();
    await caughtUp(cache);
    expect(await fleet.read(cache, 'k')).toBe(1);
  });

  it('the database loses its last receipt', async () => {
    const fleet = new Fleet(await startNode());
    const cache = await fleet.add();
    await pass(100);
    const { stored } = fleet.outbox;
    await cache.getOrLoad('k', () => 'lost');
    await until(() => fleet.outbox.stored !== stored);
    fleet.outbox.stored = stored;
    await cache.caughtUp();
    expect(await fleet.read(cache, 'k')).toBe(0);
  });

  it('one of two shards is restored', async () => {
    const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
    const fleet = new Fleet(a.leader);
    const cache = await fleet.add({ maxLag: '1m' });
    const keys = [...'abcdefgh'];
    const readAll = () => Promise.all(keys.map((key) => fleet.read(cache, key)));
    await readAll();
    const backup = backupOf(b.leader.sim);
    for (const key of keys) fleet.change(key);
    await until(() => fleet.outbox.rows.length === 0);
    const resume = await fleet.holdAt('before poll');
    await restart(b, backup);
    await b.leader.command('TGCACHE', 'SHARD', 'REPAIR');
    expect(await readAll()).toEqual(keys.map(() => 1));
    resume();
    await caughtUp(cache);
    expect(await readAll()).toEqual(keys.map(() => 1));
    expect(fleet.outbox.claims).toBe(2);
  });
});

it.each(['p:', '{b}:'])('moves and new shards do not clear %s', async (prefix) => {
  const [a, b] = await startShards(2, { nodes: 1, isSpread: true });
  const fleet = new Fleet(a.leader);
  await fleet.add({ prefix });
  const cache = await fleet.add({ prefix });
  const keys = [...'abcdefgh'];
  const readAll = () => Promise.all(keys.map((key) => fleet.read(cache, key)));
  await readAll();
  const lapses = lapsesOf(cache);
  const c = await startCluster({ nodes: 1, seed: 3 });
  await addShard(a, c, 'c');
  await pass(2000);
  await moveSlots(a, b, [0, 3999]);
  await pass(500);
  await moveSlots(b, c, [12_000, 16_383]);
  fleet.change('a');
  await cache.caughtUp();
  expect(await readAll()).toEqual([1, 0, 0, 0, 0, 0, 0, 0]);
  expect([cache.stats.loads, lapses, fleet.outbox.claims]).toEqual([9, [], 1]);
});
