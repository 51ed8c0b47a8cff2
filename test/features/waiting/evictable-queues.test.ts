/** Lists that blocking commands don't protect, and the notice about those that nobody reads. */
import { expect, it } from 'vitest';
import { pass, type ScenarioNode, startNode, until } from '../../harness/scenario/index.js';
import { countWrites, restartWith } from '../../harness/scenario/situations.js';

const value = 'x'.repeat(10_000);
const small = { maxmemory: '200kb', 'maxmemory-policy': 'allkeys-lru' };
const names = (count: number) => Array.from({ length: count }, (_, at) => `${at}.reply`);

async function replyLate(node: ScenarioNode, keys: readonly string[]): Promise<void> {
  await node.command('BRPOP', ...keys, 0.01);
  await pass(50);
  for (const key of keys) await node.command('LPUSH', key, value);
}

async function fillCache(node: ScenarioNode): Promise<void> {
  for (let at = 0; at < 40; at++) await node.command('SET', `page:${at}`, value);
}

const keysOf = async (node: ScenarioNode) =>
  ((await node.command('KEYS', '[^p]*')) as string[]).sort();

it('late replies are evicted and get max-ttl if they match, while queues stay', async () => {
  const node = await startNode({ ...small, 'evictable-queues': '*.reply', 'max-ttl': 600 });
  await replyLate(node, ['jobs', ...names(5)]);
  const served = node.command('BRPOP', 'served.reply', 0);
  await pass(50);
  await node.command('LPUSH', 'served.reply', value, 'second');
  expect(await served).toEqual(['served.reply', value]);
  expect(node.group.keyspace().names.allWaitedFor).toEqual(['jobs']);
  expect([await node.command('TTL', 'jobs'), await node.command('TTL', '0.reply')]).toEqual([
    -1, 600,
  ]);
  await fillCache(node);
  expect(await keysOf(node)).toEqual(['jobs']);
  const writes = countWrites(node);
  await node.command('BRPOP', 'other.reply', 0.01);
  await pass(50);
  expect(writes()).toBe(0);
});

it('the setting releases protected lists, unless something else protects them', async () => {
  const node = await startNode({ ...small, 'keep-prefixes': 'kept' });
  await node.command('BRPOP', 'lock.reply', 'string.reply', 'stream.reply', 0.01);
  await replyLate(node, ['jobs', 'kept.reply', ...names(5)]);
  await node.command('SET', 'lock.reply', 'v', 'PX', 600_000, 'NOEVICT');
  await node.command('SET', 'string.reply', 'v');
  await node.command('XGROUP', 'CREATE', 'stream.reply', 'group', '$', 'MKSTREAM');
  await fillCache(node);
  expect(await keysOf(node)).toHaveLength(10);
  await node.command('CONFIG', 'SET', 'evictable-queues', '*.reply');
  await node.command('SAVE');
  await restartWith(node, {});
  await fillCache(node);
  expect(await keysOf(node)).toEqual(['jobs', 'kept.reply', 'lock.reply', 'stream.reply']);
  await node.command('RENAME', 'jobs', 'renamed.reply');
  await fillCache(node);
  expect(await node.command('EXISTS', 'renamed.reply')).toBe(0);
});

it('blocking protects a list again once its pattern is removed', async () => {
  const node = await startNode({ ...small, 'evictable-queues': '*.reply' });
  await node.command('CONFIG', 'SET', 'evictable-queues', '');
  expect(await node.command('CONFIG', 'GET', 'evictable-queues')).toEqual(['evictable-queues', '']);
  await replyLate(node, names(1));
  await fillCache(node);
  expect(await keysOf(node)).toEqual(names(1));
  await expect(
    node.command('CONFIG', 'SET', 'evictable-queues', names(33).join(' ')),
  ).rejects.toThrow('at most 32 patterns');
});

it('a notice gives examples of unread lists, if all users may read them', async () => {
  const node = await startNode(small);
  const notices = () =>
    node.server.diagnosis.notices().filter(({ check }) => check === 'unread-lists');
  await replyLate(node, names(8));
  await pass(1000);
  expect(notices()).toEqual([]);
  await replyLate(
    node,
    names(4).map((name) => `more${name}`),
  );
  await until(() => notices().length > 0);
  expect(notices()).toMatchObject([
    {
      cause: expect.stringContaining('0.reply'),
      remedy: expect.stringContaining('evictable-queues'),
    },
  ]);
  await node.command('ACL', 'SETUSER', 'shop', 'on', '>secret', '~shop:*', '+@all');
  expect(notices()[0]!.cause).not.toContain('.reply');
  await node.command('CONFIG', 'SET', 'evictable-queues', '*.reply');
  await until(() => notices().length === 0);
});
