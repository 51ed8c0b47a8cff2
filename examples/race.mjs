/**
 * The race of cache-aside: a slow reader stores a row after a writer has invalidated it.
 * Usage: node examples/race.mjs [URL of a node]
 */
import { connect, nearCache } from 'tgcache';

const client = await connect({ servers: [process.argv[2] ?? 'redis://127.0.0.1:7001'] });
const cache = nearCache(client, { prefix: 'race:', ttl: '1m' });

async function withGetAndSet(key, query) {
  const cached = await client.get(`race:${key}`);
  if (cached !== null) return JSON.parse(cached);
  const row = await query();
  await client.set(`race:${key}`, JSON.stringify(row), { EX: 60 });
  return row;
}

async function race(name, read) {
  const key = crypto.randomUUID();
  let price = 10;
  await read(key, async () => {
    const row = price;
    // While the answer of the database is in flight, a writer changes the row and deletes the key.
    price = 12;
    await client.del(`race:${key}`);
    return row;
  });
  const seen = await read(key, async () => price);
  console.log(`${name}: the price is ${price}, and the next reader gets ${seen}`);
}

await race('GET and SET', withGetAndSet);
await race('getOrLoad', (key, query) => cache.getOrLoad(key, query));
await cache.close();
await client.close();
