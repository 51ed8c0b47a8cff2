/** The ways in which an instance of the application caches its rows. */
import { BentoCache, bentostore } from 'bentocache';
import { memoryDriver } from 'bentocache/drivers/memory';
import { redisBusDriver, redisDriver } from 'bentocache/drivers/redis';
import { connect, type LoadOptions, nearCache } from '../../../src/client/index.js';
import type { Instance, Row } from './replay.js';
import type { WayName } from './results.js';
import { connectStock, type Servers, startRedisServers, startTgcacheServers } from './servers.js';

export interface Way {
  start(): Promise<Servers>;
  /** `onError` gets the errors that belong to no request, such as those of background stores. */
  open(servers: Servers, onError: (error: unknown) => void): Promise<Instance>;
}

const nearRows = 1000;

async function openPlain({ urls }: Servers): Promise<Instance> {
  const client = await connectStock(urls[0]!);
  return {
    get: async (key, load) => {
      const text = await client.get(`p:${key}`);
      if (text !== null) return JSON.parse(text);
      const row = await load();
      await client.set(`p:${key}`, JSON.stringify(row), { EX: 3600 });
      return row;
    },
    invalidate: (key) => client.del(`p:${key}`),
    close: () => client.close(),
  };
}

async function openBento({ urls }: Servers): Promise<Instance> {
  const { hostname, port } = new URL(urls[0]!);
  const connection = { host: hostname, port: Number(port) };
  const store = bentostore()
    .useL1Layer(memoryDriver({ maxItems: nearRows }))
    .useL2Layer(redisDriver({ connection }))
    .useBus(redisBusDriver({ connection }));
  const cache = new BentoCache({ default: 'store', stores: { store } });
  return {
    get: (key, factory) => cache.getOrSet({ key, factory, ttl: '1h' }),
    invalidate: (key) => cache.delete({ key }),
    close: () => cache.disconnectAll(),
  };
}

function libraryWith(options: LoadOptions<Row>): Way {
  return {
    start: startTgcacheServers,
    open: async ({ urls }, onError) => {
      const client = await connect({ servers: urls });
      const cache = nearCache<Row>(client, { prefix: 'p:', ttl: '1h', maxEntries: nearRows });
      cache.on('error', onError);
      return {
        get: (key, load) => cache.getOrLoad(key, load, options),
        invalidate: (key) => cache.delete(key),
        close: () => cache.close().then(() => client.close()),
      };
    },
  };
}

export const ways: Readonly<Record<WayName, Way>> = {
  redis: { start: startRedisServers, open: openPlain },
  'redis-bentocache': { start: startRedisServers, open: openBento },
  tgcache: { start: startTgcacheServers, open: openPlain },
  library: libraryWith({}),
  'library-tag': libraryWith({ tags: ['products'] }),
  'library-background': libraryWith({ backgroundStore: true }),
};
