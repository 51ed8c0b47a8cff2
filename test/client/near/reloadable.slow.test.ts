/** Which of the library's keys a full cluster evicts under the default policy. */
import { beforeEach, expect, it } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, type ScenarioNode, startNode } from '../../harness/scenario/index.js';
import { cacheAt } from '../application.js';

beforeEach(hostApplications);

/** Evicts every key that may be evicted, and returns the others except for the guard. */
async function evictAll(node: ScenarioNode): Promise<string[]> {
  await node.command('CONFIG', 'SET', 'maxmemory', 1);
  await pass(200);
  await node.command('CONFIG', 'SET', 'maxmemory', 0);
  const keys = (await node.command('KEYS', '*')) as string[];
  return keys.filter((key) => key !== 'p:\0fills').sort();
}

it.each([{}, { singleFlight: 'cluster' }] as const)(
  'with %o, loaded values, their tags and cached misses can all be evicted',
  async (options) => {
    const node = await startNode();
    const cache = await cacheAt(node, { ...options, missTtl: '1h' });
    await cache.getOrLoad('row', () => 1, { tags: ['a'] });
    await cache.getOrLoad('absent', () => undefined, { tags: ['b'] });
    await pass(100);
    expect(await node.command('EXISTS', 'p:row', 'p:\0tag:a', 'p:\0load:absent')).toBe(3);
    expect(await evictAll(node)).toEqual([]);
  },
);

it('values that a user without TGCACHE UNCHANGED has loaded can be evicted', async () => {
  const node = await startNode();
  await node.command('ACL', 'SETUSER', 'default', '-tgcache|unchanged');
  const cache = await cacheAt(node);
  await cache.getOrLoad('row', () => 1);
  await pass(100);
  expect([await node.command('EXISTS', 'p:row'), await evictAll(node)]).toEqual([1, []]);
});

it.each(['set', 'update', 'update of a loaded value'])(
  'a value from %s stays valid although a load created its tag',
  async (how) => {
    const node = await startNode();
    const [loader, writer] = [await cacheAt(node), await cacheAt(node)];
    const tags = ['shared'];
    await loader.getOrLoad('row', () => 1, { tags });
    if (how === 'set') await writer.set('own', 2, { tags });
    else if (how === 'update') await writer.update('own', () => 2, { tags });
    else {
      await loader.getOrLoad('own', () => 1, { tags });
      await loader.update('own', () => 2);
    }
    expect(await loader.getOrLoad('row', () => 'loaded again', { tags })).toBe(1);
    await loader.getOrLoad('later', () => 1, { tags });
    expect(await evictAll(node)).toEqual(['p:\0tag:shared', 'p:own']);
    expect(await (await cacheAt(node)).get('own')).toBe(2);
  },
);

it('a process takes the mark from a tag once, and again for its next version', async () => {
  const node = await startNode();
  const cache = await cacheAt(node);
  const tags = ['shared'];
  for (const round of [1, 2]) {
    await cache.invalidateTags(...tags);
    await cache.getOrLoad('row', () => round, { tags });
    await cache.set('own', round, { tags });
    await node.command('CONFIG', 'RESETSTAT');
    await cache.set('own', round, { tags });
    expect(await node.command('INFO', 'commandstats')).toContain('cmdstat_set:calls=1,');
    await evictAll(node);
    expect(await cache.get('own')).toBe(round);
  }
});

it('taking the mark from a tag disturbs neither near copies nor running loads', async () => {
  const node = await startNode();
  const [loader, writer] = [await cacheAt(node), await cacheAt(node)];
  const tags = ['shared'];
  await loader.getOrLoad('row', () => 1, { tags });
  const slow = loader.getOrLoad('slow', () => pass(500).then(() => 2), { tags });
  await pass(100);
  await writer.set('own', 3, { tags });
  await slow;
  expect([loader.peek('row'), loader.peek('slow'), loader.stats.fillsRefused]).toEqual([1, 2, 0]);
});

it('an update starts over if the tag of the loaded value is evicted meanwhile', async () => {
  const node = await startNode();
  const cache = await cacheAt(node);
  await cache.getOrLoad('k', () => 1, { tags: ['a'] });
  const seen: unknown[] = [];
  await cache.update('k', async (old) => {
    if (seen.push(old) === 1) await node.command('DEL', 'p:\0tag:a');
    return 2;
  });
  expect([seen, await cache.get('k')]).toEqual([[1, undefined], 2]);
});
