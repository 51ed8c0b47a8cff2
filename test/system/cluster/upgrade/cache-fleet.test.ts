/** Processes with this library and with that of release 0.8.0 share a cache, in virtual time. */
import { createRequire } from 'node:module';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import { connect, type NearCache, type NearCacheOptions } from '../../../../src/client/index.js';
import { cacheAt } from '../../../client/application.js';
import { checkCaching } from '../../../harness/caching/check.js';
import type { Library } from '../../../harness/caching/world.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { pass, startNode } from '../../../harness/scenario/index.js';
import { startShards } from '../../../harness/scenario/shards.js';
import { releaseFolder } from './releases.js';

let released: Library;
beforeAll(() => {
  const program = `${releaseFolder('0.8.0')}/dist/src/client/index.js`;
  // Releases are built as ES modules, in which their own `connect` cannot load node-redis.
  released = { connect, nearCache: createRequire(import.meta.url)(program).nearCache };
});

it('the seeded check finds the faults of that release', async () => {
  const faults = new Set([
    'was invalidated',
    'unhandled rejection',
    'takes over',
    'out of order',
    'after close()',
    'is loaded again',
    'no near hit',
    'outlives its load',
    'has the TTL -1',
    'a key of the library',
  ]);
  for (let seed = 1; seed <= 100 && faults.size > 0; seed++) {
    const found = JSON.stringify(await checkCaching(seed, released));
    for (const fault of faults) if (found.includes(fault)) faults.delete(fault);
  }
  expect([...faults]).toEqual([]);
});

describe.each(['one cluster', 'shards'])('a fleet on %s', (kind) => {
  beforeEach(hostApplications);

  /** Returns an older and a newer process, in both orders. */
  async function fleet(options: NearCacheOptions<unknown>, leases = false) {
    const node =
      kind === 'shards'
        ? (await startShards(2, { nodes: 1, isSpread: true }))[0].leader
        : await startNode();
    const older = await cacheAt(node, options, released.nearCache);
    const newer = await cacheAt(node, { ...options, leases });
    return [
      [older, newer],
      [newer, older],
    ] as const;
  }

  it.each<[string, boolean, (cache: NearCache<unknown>, key: string) => Promise<unknown>]>([
    ['delete', false, (cache, key) => cache.delete(key)],
    ['set', false, (cache, key) => cache.set(key, 'new')],
    ['invalidateTags', false, (cache) => cache.invalidateTags('t')],
    ['clear()', false, (cache) => cache.clear()],
    ['clear(start)', true, (cache, key) => cache.clear(key)],
    ['update', true, (cache, key) => cache.update(key, () => undefined)],
  ])(
    '%s ends the loads and cached misses of the other, with leases: %s',
    async (name, leases, invalidate) => {
      const hasTags = name === 'invalidateTags';
      const pairs = await fleet({ missTtl: '1h', tags: hasTags ? ['t'] : [] }, leases);
      for (const [nth, [reader, writer]] of pairs.entries()) {
        for (const key of [`a${nth}`, `b${nth}`, `c{${nth}`]) {
          await reader.getOrLoad(key, () => invalidate(writer, key).then(() => 'old'));
          await pass(1000);
          expect(await reader.getOrLoad(key, () => 'new')).toBe('new');
          await pass(1000);
          expect(await writer.get(key)).toBe('new');
        }
        // The cached misses of the older library have no tags.
        if (hasTags && nth === 0) continue;
        await reader.getOrLoad(`miss${nth}`, () => undefined);
        await pass(100);
        await invalidate(writer, `miss${nth}`);
        await pass(1000);
        expect(await reader.getOrLoad(`miss${nth}`, () => 'new')).toBe('new');
      }
    },
  );

  it('one waits for the load of the other, and the older one reads cached misses', async () => {
    const pairs = await fleet({ singleFlight: 'cluster', tags: ['t'], missTtl: '1h' });
    for (const [nth, [one, other]] of pairs.entries()) {
      const first = one.getOrLoad(`${nth}`, () => pass(8000).then(() => 'row'));
      await pass(100);
      expect([await other.getOrLoad(`${nth}`, () => 'again'), await first]).toEqual(['row', 'row']);
    }
    const [older, newer] = pairs[0];
    await newer.getOrLoad('miss', () => undefined);
    expect(await older.getOrLoad('miss', () => 'again')).toBeUndefined();
  });
});
