/** What clients and replicas see while the keys of FLUSHDB ASYNC haven't been freed yet. */
import { afterEach, expect, it } from 'vitest';
import { agreedLimits } from '../../src/agreed-limits.js';
import { type ScenarioNode, startCluster, until } from '../harness/scenario/index.js';
import { restart } from '../harness/scenario/shards.js';
import { backupOf } from '../harness/sim/backups.js';

const { flushedBytesPerEntry } = agreedLimits;
afterEach(() => void Object.assign(agreedLimits, { flushedBytesPerEntry }));

const isFreeing = (node: ScenarioNode) => node.machine.keyspace.stats.unfreedBytes > 0;

/** Starts a cluster with pages in one database and a session in the other. */
async function start(nodes: number, database = 1, count = 100) {
  // Each entry frees a single key.
  Object.assign(agreedLimits, { flushedBytesPerEntry: 1 });
  const cluster = await startCluster({ nodes });
  const [pages, sessions] = [await cluster.leader.connect(), await cluster.leader.connect()];
  await pages.call('SELECT', database);
  await sessions.call('SELECT', 1 - database);
  await sessions.call('HSET', 'session', 'tag', 'a');
  await pages.pipeline(
    Array.from({ length: count }, (_, at) => ['HSET', `page${count - at}`, 'tag', 'a']),
  );
  return { cluster, pages, sessions };
}

it('replicas stay equal through a snapshot, a failover and a restart', async () => {
  const { cluster, pages } = await start(3, 1, 400);
  const old = cluster.leader;
  await pages.call('FLUSHDB', 'ASYNC');
  await pages.call('SET', 'page1', 'new');
  await pages.call('SAVE');
  old.crash();
  await cluster.ready();
  await old.start();
  await cluster.ready();
  expect(cluster.nodes.every(isFreeing)).toBe(true);
  await until(() => !cluster.nodes.some(isFreeing));
  await cluster.equalDigest();
  const reader = await old.connect();
  expect(await reader.pipeline([['DBSIZE'], ['SELECT', 1], ['KEYS', '*']])).toEqual([
    1,
    'OK',
    ['page1'],
  ]);
});

it('a restored backup lacks the flushed keys, and frees their memory', async () => {
  const { cluster, pages } = await start(1, 0);
  await pages.call('FLUSHDB', 'ASYNC');
  await pages.call('SET', 'page1', 'new');
  expect(await pages.call('INFO', 'memory')).toMatch(/lazyfree_pending_objects:[1-9]/);
  const backup = backupOf(cluster.leader.sim);
  expect(backup.keyspace.stats.unfreedBytes).toBeGreaterThan(0);
  await restart(cluster, backup);
  expect(await cluster.leader.command('KEYS', '*')).toEqual(['page1']);
  await until(() => !isFreeing(cluster.leader));
  expect(await cluster.leader.command('GET', 'page1')).toBe('new');
});

it('WATCH notices the flush of its key, but not another flush or the freeing', async () => {
  const { cluster, pages, sessions } = await start(1);
  const exec = async (client: typeof pages) =>
    (await client.pipeline([['MULTI'], ['INCR', 'count'], ['EXEC']])).at(-1);
  await pages.call('WATCH', 'page1');
  await sessions.call('WATCH', 'session');
  await pages.call('FLUSHDB', 'ASYNC');
  expect([await exec(pages), await exec(sessions)]).toEqual([null, [1]]);
  await pages.call('SET', 'page1', 'new');
  await pages.call('WATCH', 'page1', 'page2');
  expect(isFreeing(cluster.leader)).toBe(true);
  await until(() => !isFreeing(cluster.leader));
  expect(await exec(pages)).toEqual([1]);
});

it('search finds no flushed keys, and is unaffected by the flush of another database', async () => {
  const { cluster, pages, sessions } = await start(1, 0);
  const create = ['FT.CREATE', 'tags', 'SCHEMA', 'tag', 'TAG'];
  const search = () => pages.call('FT.SEARCH', 'tags', '@tag:{a}', 'NOCONTENT');
  await pages.call(...create);
  await pages.pipeline([['FLUSHDB', 'ASYNC'], create, ['HSET', 'page1', 'tag', 'a']]);
  expect(await search()).toEqual([1, 'page1']);
  await sessions.call('FLUSHDB', 'ASYNC');
  expect(await search()).toEqual([1, 'page1']);
  await until(() => !isFreeing(cluster.leader));
  expect(await search()).toEqual([1, 'page1']);
});

it('a feed reports the flush once, and never a flushed key', async () => {
  const { cluster, pages } = await start(1, 0);
  const read = async (id: string) => {
    const reply = await pages.call(
      'XREAD',
      'COUNT',
      1000,
      'STREAMS',
      'tgcache:changed-keys:page',
      id,
    );
    const entries = (reply as [[string, [string, string[]][]]])[0][1];
    const words = entries.flatMap(([, fields]) => fields);
    return { id: entries.at(-1)![0], seen: words.filter((word) => /^(page|flush)/.test(word)) };
  };
  const before = await read('0');
  await pages.call('FLUSHDB', 'ASYNC');
  await pages.call('SET', 'page1', 'new');
  expect((await read('0')).seen).toEqual(['page1']);
  await until(() => !isFreeing(cluster.leader));
  expect((await read(before.id)).seen).toEqual(['flushdb', 'page1']);
});

it('a tracking client is told to drop its cache', async () => {
  const { cluster, pages, sessions } = await start(1);
  const id = await sessions.call('CLIENT', 'ID');
  await sessions.call('SUBSCRIBE', '__redis__:invalidate');
  await pages.call('CLIENT', 'TRACKING', 'ON', 'REDIRECT', String(id));
  await pages.call('HGET', 'page1', 'tag');
  await pages.call('FLUSHDB', 'ASYNC');
  expect(await sessions.reply('PING')).toEqual(['message', '__redis__:invalidate', null]);
  expect(isFreeing(cluster.leader)).toBe(true);
});
