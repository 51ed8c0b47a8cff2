/** Loaders that ask caches for further keys. */
import { beforeEach, expect, it } from 'vitest';
import type { NearCache } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startNode } from '../../harness/scenario/index.js';
import { cacheAt, outcomeOf } from '../application.js';

beforeEach(hostApplications);

/** Returns a function that gets a batch. Keys are letters, and a row names all its ancestors. */
function rowsWith(parents: Record<string, string>, cacheOf: (key: string) => NearCache<unknown>) {
  const get = (wanted: Iterable<string>): Promise<Map<string, string>> =>
    cacheOf([...wanted][0] ?? '').getManyOrLoad([...wanted], async (keys) => {
      await pass(20);
      const found = await get(keys.flatMap((key) => parents[key] ?? []));
      return new Map(keys.map((key) => [key, key + (found.get(parents[key]!) ?? '')]));
    });
  return async (keys: string) => [...(await get(keys)).values()].join(' ');
}

it.each([{}, { singleFlight: 'cluster' }] as const)(
  'batches of two caches do not wait for each other, with %j',
  async (options) => {
    const node = await startNode();
    const [one, other] = [
      await cacheAt(node, options),
      await cacheAt(node, { ...options, prefix: 'q:' }),
    ];
    const get = rowsWith({ a: 'c', d: 'b' }, (key) => (key < 'c' ? one : other));
    expect(await Promise.all([get('ab'), get('cd')])).toEqual(['ac b', 'c db']);
    expect(one.stats.loads + other.stats.loads).toBe(3);
  },
);

it.each([false, true])('a batch may need its own key; the link is older: %s', async (isOlder) => {
  const cache = await cacheAt(await startNode());
  const get = rowsWith({ a: 'c', c: 'b' }, () => cache);
  const link = isOlder ? get('c') : 'cb';
  await pass(10);
  expect([await get('ab'), await link]).toEqual(['acb b', 'cb']);
});

it('batches share the load of a common parent', async () => {
  const cache = await cacheAt(await startNode());
  const get = rowsWith({ a: 'x', b: 'y', c: 'x', d: 'y' }, () => cache);
  expect(await Promise.all([get('ab'), get('cd'), get('bc')])).toEqual(['ax by', 'cx dy', 'by cx']);
  expect(cache.stats.loads).toBe(3);
});

it('a row that depends on itself causes a bounded number of loads', async () => {
  const cache = await cacheAt(await startNode(), { hardTimeout: 5000 });
  expect(await outcomeOf(rowsWith({ a: 'a' }, () => cache)('ab'))).toBe('LOAD_TIMEOUT');
  expect(cache.stats.loads).toBe(100);
});
