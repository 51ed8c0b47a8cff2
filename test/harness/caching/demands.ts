/** Checks a new cache with a prefix of its own under one drawn demand. */
import { type NearCache, type NearCacheOptions, nearCache } from '../../../src/client/index.js';
import { bounded, timedOut } from '../../../src/client/waiting.js';
import { now, pass, until } from '../scenario/index.js';
import type { World } from './world.js';

type Open = (options: NearCacheOptions<number>) => Promise<NearCache<number>>;

const prefix = 'demand/';
const namesOf = (length: number) => Array.from({ length }, (_, nth) => `${nth}`);

export async function checkDemand(world: World): Promise<void> {
  await Promise.all(world.processes.map(({ cache }) => cache.close()));
  const client = await world.connect({ commandOptions: { timeout: 1000 } });
  const caches: NearCache<number>[] = [];
  const demand = world.pick(burst, nestedBatches, fullCluster, failedInvalidation);
  world.tell(`the demand is ${demand.name}`);
  await demand(world, async (options) => {
    const singleFlight = world.pick('process', 'process', 'cluster');
    const cache = nearCache(client, { prefix, singleFlight, ...options });
    caches.push(cache);
    await until(() => cache.stats.connected);
    return cache;
  });
  await Promise.all(caches.map((cache) => cache.close()));
}

/** Many writes of one key take a few round trips, even if the version of their tag is old. */
async function burst(world: World, open: Open): Promise<void> {
  const cache = await open({ tags: ['t'] });
  await cache.set('k', -1);
  let beganMs = now();
  await cache.set('k', -1, { tags: ['new'] });
  const [oneMs, count] = [now() - beganMs, 80];
  if (world.oneIn(2)) await world.plain.del(`${prefix}\0tag:t`);
  beganMs = now();
  const writes = namesOf(count).map((name, nth) =>
    world.oneIn(10)
      ? cache.delete('k')
      : cache.set('k', nth, { tags: world.pick([], ['t'], ['t', name]) }),
  );
  await Promise.all([...writes, cache.set('k', count)]);
  const times = (now() - beganMs) / oneMs;
  if (times > 20) world.violate(2, `${count} writes take ${times} times as long as one`);
  if ((await cache.get('k')) !== count) world.violate(2, 'the last write of a burst is lost');
}

/** Each row but the first needs an earlier one, and its value is the number of its ancestors. */
async function nestedBatches(world: World, open: Open): Promise<void> {
  const cache = await open({
    backgroundStore: world.oneIn(2),
    ttl: () => world.pick(0, 9000, 9000),
  });
  const keys = namesOf(8);
  const parents = new Map(keys.slice(1).map((key) => [key, `${world.below(Number(key))}`]));
  const depthOf = (key?: string): number =>
    key === undefined ? -1 : 1 + depthOf(parents.get(key));
  const load = async (missing: string[]) => {
    await pass(world.pick(1, 10, 40));
    const found = await get(missing.flatMap((key) => parents.get(key) ?? []));
    return new Map(missing.map((key) => [key, 1 + (found.get(parents.get(key)!) ?? -1)]));
  };
  const getOne = async (key: string) =>
    [key, await cache.getOrLoad(key, async () => (await load([key])).get(key)!)] as const;
  const get = async (wanted: string[]): Promise<Map<string, number>> =>
    world.oneIn(3)
      ? new Map(await Promise.all(wanted.map(getOne)))
      : cache.getManyOrLoad(wanted, load);
  const calls = namesOf(4).map(async () => {
    await pass(world.pick(1, 5, 30));
    const wanted = keys.filter(() => world.oneIn(3));
    const found = await bounded(get(wanted), { ms: 4000 });
    if (found === timedOut) world.violate(2, `the batch ${wanted} never settles`);
    else if (wanted.some((key) => found.get(key) !== depthOf(key)))
      world.violate(1, `the batch ${wanted} gets ${[...found.values()]}`);
  });
  await Promise.all(calls);
}

/** No fill is refused, although the others evict keys while it is loaded. */
async function fullCluster(world: World, open: Open): Promise<void> {
  const configure = (policy: string, maxkeys: number) =>
    Promise.all(
      world.clusters.map(({ leader }) =>
        leader.command('CONFIG', 'SET', 'maxmemory-policy', policy, 'maxkeys', maxkeys),
      ),
    );
  const policy = world.pick('tlru-due', 'tlru-due', 'allkeys-tlru', 'volatile-tlru');
  const hasTtl = policy === 'volatile-tlru' || !world.oneIn(3);
  const cache = await open(hasTtl ? { ttl: world.oneIn(2) ? '1h' : () => '1h' } : {});
  await configure(policy, 120);
  const old = namesOf(160 * world.clusters.length);
  await Promise.all(
    old.map((key) => world.plain.set(prefix + key, '0', hasTtl ? { EX: 3000 } : {})),
  );
  const load = (key: string, ms: number) =>
    cache.getOrLoad(key, () => pass(ms).then(() => 1), { tags: world.pick([], [key]) });
  // The cache learns from its feed that the cluster is full, and with its first lease how large.
  await pass(300);
  await load('first', 50);
  const lost = () => cache.stats.fillsRefused + cache.stats.fillsFailed;
  const before = lost();
  await Promise.all([5, 20, 50].map((ms) => load(`new${ms}`, ms)));
  if (lost() > before) world.violate(3, `a full cluster with ${policy} has not stored a load`);
  await configure('allkeys-tlru', 0);
}

/** An invalidation in an outage counts although its call fails, but spares a later write. */
async function failedInvalidation(world: World, open: Open): Promise<void> {
  const retryInvalidations = world.oneIn(2);
  const cache = await open({ tags: ['t'], retryInvalidations });
  await cache.getOrLoad('k', () => 0);
  const nodes = world.clusters.flatMap((cluster) => cluster.nodes);
  for (const node of nodes) node.crash();
  const invalidate = world.pick<() => Promise<unknown>>(
    () => cache.delete('k'),
    () => cache.invalidateTags('t'),
    ...(retryInvalidations
      ? [() => cache.clear(world.pick('', 'k')), () => cache.set('k', 1)]
      : []),
  );
  await Promise.allSettled([invalidate()]);
  await Promise.all(nodes.map((node) => node.start()));
  const read = async () => {
    if ((await cache.getOrLoad('k', () => 1)) !== 1) world.violate(1, 'an old value comes back');
  };
  if (world.oneIn(2)) await read();
  const writesLater = !retryInvalidations && world.oneIn(2);
  const [later] = await Promise.allSettled(writesLater ? [cache.set('k', 1)] : []);
  for (const cluster of world.clusters) await cluster.ready();
  await until(() => cache.stats.pendingInvalidations === 0 && cache.stats.connected);
  if (later?.status === 'fulfilled' && (await cache.get('k')) !== 1)
    world.violate(2, 'a retry undoes a later write');
  await read();
}
