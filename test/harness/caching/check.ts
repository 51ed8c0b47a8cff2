/**
 * Runs the client library against whole nodes in virtual time, in front of a model database, and
 * checks four rules:
 *
 * 1. A call that begins `maxStaleness` after an invalidation was acknowledged gets no older row.
 *    Neither does one that follows `caughtUp`.
 * 2. Each call settles within its time limits and heeds its signal. No rejection is unhandled. The
 *    writes of one cache to one key keep their order. The statistics count each call of a loader.
 * 3. Without invalidation or eviction, a key is loaded once in its TTL, and reads become near hits.
 *    Keys that are missing together need one call of the loader.
 * 4. No lease outlives its load, and the keys of the library are hidden and expire.
 */

import * as current from '../../../src/client/index.js';
import { now, pass, until } from '../scenario/index.js';
import { Calls } from './calls.js';
import { checkDemand } from './demands.js';
import { checkSurroundings } from './surroundings.js';
import { intended, type Library, type Options, type Process, prefix, World } from './world.js';

/** Returns the violations of the rules. */
export async function checkCaching(
  seed: number,
  library: Library = current,
): Promise<World['violations']> {
  const world = new World(seed, library);
  const restore = [
    catchAll('unhandledRejection', (error) => world.violate(2, `unhandled rejection: ${error}`)),
    // The error of a listener is thrown again outside of the library.
    catchAll(
      'uncaughtException',
      (error) => error === intended || world.violate(2, `uncaught exception: ${error}`),
    ),
  ];
  try {
    await world.start();
    await runCalls(world);
    await checkLeases(world);
    await checkHits(world);
    await checkExpiry(world);
    await checkSurroundings(world);
    await checkDemand(world);
    await world.end();
  } finally {
    for (const back of restore) back();
  }
  return world.violations;
}

/** Takes an event of the process away from the test runner. Returns a function that ends that. */
export function catchAll(event: string, listener: (error: unknown) => unknown): () => void {
  const emitter: NodeJS.EventEmitter = process;
  const others = emitter.listeners(event) as (() => void)[];
  emitter.removeAllListeners(event).on(event, listener);
  return () => {
    emitter.off(event, listener);
    for (const other of others) emitter.on(event, other);
  };
}

async function runCalls(world: World): Promise<void> {
  const calls = new Calls(world);
  let fault = Promise.resolve();
  let isDisturbed = false;
  for (let step = 0; step < 150; step++) {
    calls.startOne();
    if (world.hasFaults && !isDisturbed && world.oneIn(30)) {
      isDisturbed = true;
      fault = world.disturb().then(() => {
        isDisturbed = false;
      });
    }
    const running = world.processes.filter(({ isClosed }) => !isClosed);
    if (running.length > 1 && world.oneIn(200)) {
      const process = world.pick(...running);
      world.tell(`${process.name} is closed`);
      process.isClosed = true;
      void process.cache.close();
    }
    if (!world.oneIn(4)) await pass(world.pick(0.3, 1, 2, 5, 10, 30, 100, 400));
  }
  await Promise.all([fault, ...['w0', 'x0', 'y0', 'z0'].map((key) => calls.race(key))]);
  // A refresh may still wait for a lease, and a release for its connection.
  const quietMs = world.hasFaults ? 3000 : 600;
  const endMs = now() + 50_000;
  let busyAtMs = now();
  await until(() => {
    if (calls.open.size > 0) busyAtMs = now();
    return now() > Math.min(endMs, busyAtMs + quietMs);
  });
  for (const { what } of calls.open) world.violate(2, `${what} never settles`);
  checkStats(world);
}

function checkStats(world: World): void {
  for (const { name, cache, loaders } of world.processes) {
    const { loads, loadErrors, loadMs } = cache.stats;
    const { calls, failed, succeeded } = loaders;
    const hasErrors = loadErrors >= failed && loadErrors <= calls - succeeded;
    if (loads === calls && hasErrors && loadMs >= 0 && loadMs <= calls * 2501) continue;
    world.violate(2, `${name} counts ${JSON.stringify([cache.stats, loaders])}`);
  }
}

async function checkLeases(world: World): Promise<void> {
  // A cache that is closed in an outage cannot release its leases, which then expire.
  if (world.hasFaults && world.processes.some(({ isClosed }) => isClosed)) return;
  for (const key of await world.plain.keys('*\0load:*')) {
    const holder = await world.plain.get(key);
    if (holder !== null && holder !== '-')
      world.violate(4, `the lease ${JSON.stringify(key)} outlives its load`);
  }
}

async function checkHits(world: World): Promise<void> {
  await Promise.all(world.processes.map(({ cache }) => cache.close()));
  for (const { leader } of world.clusters) await leader.command('CONFIG', 'SET', 'maxkeys', 0);
  const ttlMs = 3000;
  const options: Options = {
    ...world.drawOptions(),
    ttl: world.oneIn(2) ? ttlMs : () => ttlMs,
    missTtl: ttlMs,
    hardTimeout: 5000,
    tags: world.tagsOf('calm'),
  };
  const caches = [
    (await world.addProcess(options, 1000)).cache,
    (await world.addProcess(options, 1000)).cache,
  ];
  await until(() => caches.every(({ stats }) => stats.connected));
  const row = { version: 0 };
  let slowLoads = 0;
  const slow = () => pass(++slowLoads * world.pick(400, 1500)).then(() => row);
  const loading = world.pick(...caches);
  const callers = [0, 150, 350].map(async (ms) => {
    await pass(ms);
    await (options.singleFlight === 'cluster' ? world.pick(...caches) : loading).getOrLoad(
      'slow',
      slow,
    );
  });
  await Promise.all(callers);
  if (slowLoads > 1) world.violate(3, `callers have not shared a load, but made ${slowLoads}`);
  const endMs = now() + ttlMs * (1 - (options.jitter ?? 0)) - 200;
  const many = await loadMany(world, world.pick(...caches), ttlMs + Number(options.staleFor ?? 0));
  await Promise.all([
    world.pick(...caches).getOrLoad('loaded', () => row),
    world.pick(...caches).getOrLoad('null', () => null),
    world.pick(...caches).getOrLoad('missing', () => undefined),
    world.pick(...caches).set('set', row),
    world.pick(...caches).update('updated', () => row),
  ]);
  await pass(100);
  for (let round = 0; now() < endMs; round++) {
    for (const cache of caches) {
      const reads = ['slow', 'loaded', 'null', 'missing', 'set', 'updated', ...many].map((key) => {
        const { hits } = cache.stats;
        const read = cache.getOrLoad(key, () => void world.violate(3, `'${key}' is loaded again`));
        if (round > 0 && cache.stats.hits === hits) world.violate(3, `'${key}' is no near hit`);
        return read;
      });
      await Promise.all(reads);
    }
    // Each longer TTL extends the tags.
    await world
      .pick(...caches)
      .getOrLoad(`new${round}`, () => row, { ttl: longestTtlMs / 3 ** Math.max(0, 3 - round) });
    await pass(450);
  }
}

/** Loads several keys, and asks for them again at once. Returns their names. */
async function loadMany(world: World, cache: Process['cache'], ttlMs: number): Promise<string[]> {
  const keys = ['many0', 'many1', 'many2'];
  let calls = 0;
  const load = (missing: string[]) => {
    calls++;
    return new Map(missing.map((key) => [key, { version: 0 }]));
  };
  await cache.getManyOrLoad(keys, load);
  await cache.getManyOrLoad(keys, load);
  if (calls !== 1) world.violate(3, `three keys needed ${calls} calls of the loader`);
  if (!(await cache.has(keys[0]!))) world.violate(3, 'a loaded value cannot be read');
  const leftMs = await world.plain.pTTL(prefix + keys[0]);
  if (leftMs > ttlMs) world.violate(4, `a value has the TTL ${leftMs}`);
  return keys;
}

const longestTtlMs = 540_000;

async function checkExpiry(world: World): Promise<void> {
  for (const key of await world.plain.keys('*')) {
    const leftMs = await world.plain.pTTL(key);
    if (leftMs === -1 || leftMs > 2.1 * longestTtlMs)
      world.violate(4, `${JSON.stringify(key)} has the TTL ${leftMs}`);
  }
}
