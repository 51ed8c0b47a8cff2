/** `guardFills`: no deleted value comes back, and keys are cached all the same. */
import { type Cache, createCache } from 'cache-manager';
import { Keyv } from 'keyv';
import { expect, it, onTestFinished } from 'vitest';
import { keyvStore } from '../../../src/client/index.js';
import { openMax } from '../../../src/client/keyv/guarded-access.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startCluster, until } from '../../harness/scenario/index.js';
import { stream } from '../../harness/sim/profile.js';
import { connectTo } from '../application.js';

async function twoInstances() {
  hostApplications();
  const node = (await startCluster({ nodes: 1 })).leader;
  const start = async () => {
    const store = keyvStore(await connectTo(node), { guardFills: true });
    onTestFinished(() => store.disconnect());
    await until(() => store.stats.connected);
    return createCache({ stores: [new Keyv(store)], ttl: 600_000 });
  };
  /** Reads the value in the cluster without a miss. */
  const stored = async (key = 'k') =>
    JSON.parse(String(await node.command('GET', `keyv:keyv/keyv:${key}`)))?.value;
  return { node, one: await start(), other: await start(), stored };
}

/** Does what CacheInterceptor does. Unlike `wrap`, it shares no loads. */
async function intercept(cache: Cache, load: () => Promise<unknown>): Promise<void> {
  if ((await cache.get('k')) === undefined) await cache.set('k', await load());
}

it('no deleted row is stored', async () => {
  const { one, other, stored } = await twoInstances();
  for (const invalidate of [
    () => one.del('k'),
    () => other.del('k'),
    () => other.clear(),
    () => other.set('k', 'new'),
  ]) {
    expect(await one.wrap('k', () => invalidate().then(() => 'old'))).toBe('old');
    expect(await stored()).toBeUndefined();
  }
  await one.wrap('k', () => 'row');
  expect(await stored()).toBe('row');
  await one.set('k', 'written');
  expect(await stored()).toBe('written');
});

it('a load of nearly ten seconds does not get the ticket of a later one', async () => {
  const { one, other, stored } = await twoInstances();
  const slow = intercept(one, () => pass(9900).then(() => 'old'));
  await pass(10);
  await other.del('k');
  for (const ms of [100, 100, 9000]) await pass(ms).then(() => intercept(one, async () => 'new'));
  await slow;
  expect(await stored()).toBeUndefined();
});

// The store gets the same three calls from both, which is why the manual warns about refreshes.
it('a background refresh is stored after a deletion, just like a new row', async () => {
  const { one, stored } = await twoInstances();
  await one.wrap('k', () => 'first');
  await one.wrap('k', () => one.del('k').then(() => 'old'), { refreshThreshold: 700_000 });
  await pass(100);
  expect(await stored()).toBe('old');
  await one.get('k');
  await one.del('k');
  await one.set('k', 'new');
  expect(await stored()).toBe('new');
});

it('a slow load is stored until its ticket expires', async () => {
  const { one, stored } = await twoInstances();
  const load = (key: string, ms: number) => one.wrap(key, () => pass(ms).then(() => 'row'));
  await Promise.all([load('a', 25_000), load('b', 61_000)]);
  expect([await stored('a'), await stored('b')]).toEqual(['row', undefined]);
});

it('a write with an expired ticket stops the load of another process', async () => {
  const { one, other, stored } = await twoInstances();
  await one.get('k');
  await pass(61_000);
  await other.wrap('k', () => one.set('k', 'new').then(() => 'old'));
  expect(await stored()).toBeUndefined();
});

it('a key that always misses does not stop the fills of others', async () => {
  const before = { ...openMax };
  onTestFinished(() => void Object.assign(openMax, before));
  openMax.keys = 10;
  const { one, stored } = await twoInstances();
  await one.mget([...'0123456789']);
  await pass(10_000);
  await one.get('0');
  await one.wrap('k', () => 'row');
  expect(await stored()).toBe('row');
});

it.each(['{"value":1,"expires":5}', '{}'])('the load after %s is guarded', async (text) => {
  const { node, one, other, stored } = await twoInstances();
  await node.command('SET', 'keyv:keyv/keyv:k', text);
  await one.wrap('k', () => other.del('k').then(() => 'old'));
  expect(await stored()).toBeUndefined();
});

it.each([200, 11_000])('misses without a set end, with a load every %i ms', async (everyMs) => {
  const { one, other, stored } = await twoInstances();
  for (let count = 0; count < 100; count++) await one.get('k');
  for (let ms = 0; ms < 11_000; ms += everyMs) {
    await other.del('k');
    await pass(everyMs);
    await one.wrap('k', () => 'row');
  }
  expect(await stored()).toBe('row');
});

it.each(['tickets', 'keys'] as const)('too many %s let no old row in', async (bound) => {
  const before = { ...openMax };
  onTestFinished(() => void Object.assign(openMax, before));
  openMax[bound] = 10;
  const { one, other, stored } = await twoInstances();
  await one.get('k');
  await one.mget([...'0123456789']);
  await other.del('k');
  await one.set('k', 'old');
  expect(await stored()).toBeUndefined();
  await pass(10_000);
  await one.wrap('k', () => 'row');
  expect(await stored()).toBe('row');
});

it.each([1, 2, 3, 4, 5])('a busy key is never stale, and soon cached: seed %i', async (seed) => {
  const { one, other, stored } = await twoInstances();
  const below = stream(seed, 1);
  const requests: Promise<void>[] = [];
  let version = 0;
  const load = async () => {
    const row = version;
    await pass(20 + below(200));
    return row;
  };
  for (let step = 1; step <= 500; step++) {
    requests.push(intercept(below(2) === 0 ? one : other, load));
    await pass(10);
    if (step % 100 === 0) expect(await stored()).toBe(version);
    else expect([undefined, version]).toContain(await stored());
    if (step % 100 >= 30 || below(8) > 0) continue;
    version++;
    await (below(2) === 0 ? one : other).del('k');
  }
  await Promise.all(requests);
});
