/** Processes with this library and with that of an older release share a cache, in virtual time. */
import { createRequire } from 'node:module';
import { beforeAll, beforeEach, describe, expect, it } from 'vitest';
import {
  connect,
  type NearCache,
  type NearCacheOptions,
  nearCache,
} from '../../../../src/client/index.js';
import { cacheAt } from '../../../client/application.js';
import { checkCaching } from '../../../harness/caching/check.js';
import type { Library } from '../../../harness/caching/world.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { pass, startNode } from '../../../harness/scenario/index.js';
import { startShards } from '../../../harness/scenario/shards.js';
import { releaseFolder } from './releases.js';

const versions = ['0.8.0', '0.9.0'] as const;
const released = {} as Record<(typeof versions)[number], Library>;
beforeAll(() => {
  for (const version of versions) {
    const program = `${releaseFolder(version)}/dist/src/client/index.js`;
    // Releases are built as ES modules, in which their own `connect` cannot load node-redis.
    released[version] = { connect, nearCache: createRequire(import.meta.url)(program).nearCache };
  }
});

it.each([1, 2, 3, 4, 5, 6])('seed %i passes with 0.9.0 in every second process', async (seed) => {
  let count = seed;
  const either: typeof nearCache = (client, options) =>
    (count++ % 2 === 0 ? nearCache : released['0.9.0'].nearCache)(client, options);
  expect(await checkCaching(seed, { connect, nearCache: either })).toEqual([]);
});

it('the seeded check finds the faults of 0.8.0', async () => {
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
    const found = JSON.stringify(await checkCaching(seed, released['0.8.0']));
    for (const fault of faults) if (found.includes(fault)) faults.delete(fault);
  }
  expect([...faults]).toEqual([]);
});

const fleets = versions.flatMap((version) =>
  ['one cluster', 'shards'].map((kind) => [version, kind] as const),
);

describe.each(fleets)('a fleet with %s on %s', (version, kind) => {
  beforeEach(hostApplications);

  /** Returns an older and a newer process, in both orders. */
  async function fleet(options: NearCacheOptions<unknown>, leases = false) {
    const node =
      kind === 'shards'
        ? (await startShards(2, { nodes: 1, isSpread: true }))[0].leader
        : await startNode();
    const older = await cacheAt(node, options, released[version].nearCache);
    const newer = await cacheAt(node, { ...options, leases: leases && version === '0.8.0' });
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
    '%s ends the loads and cached misses of the other, with leases for 0.8.0: %s',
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
        // The cached misses of 0.8.0 have no tags.
        if (hasTags && nth === 0 && version === '0.8.0') continue;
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
