/**
 * `npm run bench -- near`: reads per second from the memory of an application, compared with
 * other libraries with the same keys, alternately on one thread.
 */
import { setTimeout as rest } from 'node:timers/promises';
import { BentoCache, bentostore } from 'bentocache';
import { memoryDriver } from 'bentocache/drivers/memory';
import { Loader } from 'layered-loader';
import { createClient } from 'redis';
import { type NearCache, nearCache } from '../../../src/client/index.js';
import { Prng } from '../../../src/statemachine/api/bytes.js';
import { type Cluster, startCluster } from '../../lib/peers/cluster.js';

interface Person {
  readonly name: string;
  readonly mail: string;
  readonly groups: readonly string[];
  readonly age: number;
}

/** One way to read. Ours are to be ahead of others that answer in the same way. */
interface Way {
  readonly name: string;
  readonly isOurs: boolean;
  /** Without a promise. */
  readonly isAtOnce?: true;
  readonly read: (key: string) => unknown;
  /** It can answer again: while it is measured nothing else runs in the process. */
  readonly isReady?: () => boolean;
}

const personOf = (key: string): Person => ({
  name: `Person ${key}`,
  mail: `${key}@example.org`,
  groups: ['readers', 'writers'],
  age: key.length,
});

const measuredMs = 200;
const restMs = 50;
/** Part of the second by which a near cache may be behind. */
const freshMsMax = 500;
/** Between looks at the clock. */
const readsAtOnce = 1000;

export async function benchNear(rounds: number, keyCount: number): Promise<void> {
  const keys = Array.from({ length: keyCount }, (_, at) => `person:${at}`);
  const cluster = await startCluster({ name: 'tgcache' });
  const ends: (() => Promise<unknown>)[] = [() => cluster.stop()];
  try {
    const ways = [
      ...(await ourWays(cluster, keys, ends)),
      ...(await nodeRedisWay(cluster, keys, ends)),
      ...(await layeredWays(keys)),
      ...(await bentoWays(keys, ends)),
    ];
    const prng = new Prng();
    const rates = ways.map((): number[] => []);
    for (let round = 0; round <= rounds; round++) {
      for (const [at, way] of ways.entries()) {
        do await rest(restMs);
        while (way.isReady?.() === false);
        const rate = await readsPerSecond(way, keys, prng);
        // The first turn is for the compiler.
        if (round > 0) rates[at]!.push(rate);
      }
    }
    print(ways, rates.map(medianOf));
  } finally {
    for (const end of ends.reverse()) await end();
  }
}

export const medianOf = (numbers: readonly number[]) =>
  [...numbers].sort((one, other) => one - other)[Math.floor(numbers.length / 2)]!;

export async function readsPerSecond(
  { name, read }: Way,
  keys: readonly string[],
  prng: Prng,
): Promise<number> {
  const order = Array.from({ length: readsAtOnce }, () => keys[prng.next() % keys.length]!);
  const begunAtMs = performance.now();
  for (let reads = readsAtOnce; ; reads += readsAtOnce) {
    for (const key of order) {
      const found = read(key);
      if ((found instanceof Promise ? await found : found) === undefined) {
        throw new Error(`${name} does not hold ${key}`);
      }
    }
    const tookMs = performance.now() - begunAtMs;
    if (tookMs >= measuredMs) return (reads / tookMs) * 1000;
  }
}

function print(ways: readonly Way[], rates: readonly number[]): void {
  for (const [at, { name, isOurs, isAtOnce }] of ways.entries()) {
    const others = rates.filter((_, nth) => {
      const other = ways[nth]!;
      return !other.isOurs && other.isAtOnce === isAtOnce;
    });
    const rate = rates[at]!;
    const number = Math.round(rate).toLocaleString('en').padStart(12);
    const ratio = isOurs ? `  ${(rate / Math.max(...others)).toFixed(2)} of the next best` : '';
    console.log(`${name.padEnd(34)}${number}${ratio}`);
  }
}

// The libraries, each with all keys in its memory

async function ourWays(
  cluster: Cluster,
  keys: readonly string[],
  ends: (() => Promise<unknown>)[],
): Promise<Way[]> {
  const client = createClient({ url: `redis://127.0.0.1:${cluster.ports[0]}` });
  await client.connect();
  ends.push(() => client.close());
  const cache: NearCache<Person> = nearCache<Person>(client, { prefix: 'ours:' });
  ends.push(() => cache.close());
  await Promise.all(keys.map((key) => cache.set(key, personOf(key))));
  await cache.getMany(keys);
  const load = () => Promise.reject(new Error('it was held'));
  const ours = { isOurs: true, isReady: () => cache.stats.stalenessMs < freshMsMax };
  return [
    { name: 'tgcache peek', ...ours, isAtOnce: true, read: (key) => cache.peek(key) },
    { name: 'tgcache get', ...ours, read: (key) => cache.get(key) },
    { name: 'tgcache getOrLoad', ...ours, read: (key) => cache.getOrLoad(key, load) },
  ];
}

/** It holds texts: what an application makes of them is not counted. */
async function nodeRedisWay(
  cluster: Cluster,
  keys: readonly string[],
  ends: (() => Promise<unknown>)[],
): Promise<Way[]> {
  const client = createClient({
    url: `redis://127.0.0.1:${cluster.ports[0]}`,
    RESP: 3,
    clientSideCache: { ttl: 0, maxEntries: keys.length * 2 },
  });
  await client.connect();
  ends.push(() => client.close());
  await Promise.all(keys.map((key) => client.set(key, JSON.stringify(personOf(key)))));
  await Promise.all(keys.map((key) => client.get(key)));
  return [{ name: 'node-redis get', isOurs: false, read: (key) => client.get(key) }];
}

async function layeredWays(keys: readonly string[]): Promise<Way[]> {
  const loader = new Loader<Person>({
    inMemoryCache: { ttlInMsecs: 3_600_000, maxItems: keys.length * 2 },
    dataSources: [{ name: 'persons', get: async (key) => personOf(String(key)), getMany }],
  });
  for (const key of keys) await loader.get(key);
  return [
    {
      name: 'layered-loader getInMemoryOnly',
      isOurs: false,
      isAtOnce: true,
      read: (key) => loader.getInMemoryOnly(key),
    },
    { name: 'layered-loader get', isOurs: false, read: (key) => loader.get(key) },
  ];
}

const getMany = async (keys: readonly string[]) => keys.map(personOf);

async function bentoWays(
  keys: readonly string[],
  ends: (() => Promise<unknown>)[],
): Promise<Way[]> {
  const memory = memoryDriver({ maxItems: keys.length * 2 });
  const bento = new BentoCache({
    default: 'near',
    stores: { near: bentostore().useL1Layer(memory) },
  });
  ends.push(() => bento.disconnectAll());
  for (const key of keys) await bento.set({ key, value: personOf(key), ttl: '1h' });
  const factory = () => Promise.reject(new Error('it was held'));
  return [
    { name: 'bentocache get', isOurs: false, read: (key) => bento.get({ key }) },
    {
      name: 'bentocache getOrSet',
      isOurs: false,
      read: (key) => bento.getOrSet({ key, factory, ttl: '1h' }),
    },
  ];
}
