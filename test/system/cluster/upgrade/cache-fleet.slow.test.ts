/** Processes with this library and with the previous release's share a cache, in virtual time. */
import { beforeEach, describe, expect, it } from 'vitest';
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
import { loadReleasedLibrary } from './releases.js';

const released = loadReleasedLibrary<Library>();

it.each([1, 2, 3, 4, 5, 6])(
  'seed %i passes with the older library in every second process',
  async (seed) => {
    let count = seed;
    const either: typeof nearCache = (client, options) =>
      (count++ % 2 === 0 ? nearCache : released.nearCache)(client, options);
    expect(await checkCaching(seed, { connect, nearCache: either })).toEqual([]);
  },
);

describe.each(['one cluster', 'shards'])('a fleet on %s', (kind) => {
  beforeEach(hostApplications);

  /** Returns an older and a newer process, in both orders. */
  async function fleet(options: NearCacheOptions<unknown>) {
    const node =
      kind === 'shards'
        ? (await startShards(2, { nodes: 1, isSpread: true }))[0].leader
        : await startNode();
    const older = await cacheAt(node, options, released.nearCache);
    const newer = await cacheAt(node, options);
    return [
      [older, newer],
      [newer, older],
    ] as const;
  }

  it.each<[string, (cache: NearCache<unknown>, key: string) => Promise<unknown>]>([
    ['delete', (cache, key) => cache.delete(key)],
    ['set', (cache, key) => cache.set(key, 'new')],
    ['invalidateTags', (cache) => cache.invalidateTags('t')],
    ['clear()', (cache) => cache.clear()],
    ['clear(start)', (cache, key) => cache.clear(key)],
    ['update', (cache, key) => cache.update(key, () => undefined)],
  ])('%s ends the loads and cached misses of the other', async (name, invalidate) => {
    const hasTags = name === 'invalidateTags';
    const pairs = await fleet({ missTtl: '1h', tags: hasTags ? ['t'] : [] });
    for (const [nth, [reader, writer]] of pairs.entries()) {
      for (const key of [`a${nth}`, `b${nth}`, `c{${nth}`]) {
        await reader.getOrLoad(key, () => invalidate(writer, key).then(() => 'old'));
        await pass(1000);
        expect(await reader.getOrLoad(key, () => 'new')).toBe('new');
        await pass(1000);
        expect(await writer.get(key)).toBe('new');
      }
      await reader.getOrLoad(`miss${nth}`, () => undefined);
      await pass(100);
      await invalidate(writer, `miss${nth}`);
      await pass(1000);
      expect(await reader.getOrLoad(`miss${nth}`, () => 'new')).toBe('new');
    }
  });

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
