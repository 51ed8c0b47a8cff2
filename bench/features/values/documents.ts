/**
 * `npm run bench -- json`: the time of commands for one field in a
 * document of 1 KB and of 1 MB, and the memory of documents. The commands run in the state machine
 * of this process, because the network and the disk would hide the difference.
 */

import { LoadConnection } from '../../lib/load/load-connection.js';
import { encodeWords } from '../../lib/load/loads.js';
import { ask } from '../../lib/peers/peer.js';
import { hasModule, isInstalled, noPersistence, startRedis } from '../../lib/peers/redis.js';
import { bestTenth } from '../../lib/results/times.js';
import { type Command, Machine } from './machine.js';

const some = <Part>(count: number, make: (at: number) => Part) =>
  Array.from({ length: count }, (_, at) => make(at));

/** About 100 bytes. */
export const item = (id: number) => ({
  id,
  name: `Product ${id}`,
  price: (id % 5000) + 0.99,
  stock: id % 40,
  tags: ['new', 'sale'],
  active: true,
});
const named = (count: number, make: (at: number) => unknown) =>
  Object.fromEntries(some(count, (at) => [`user:${at}`, make(at)]));

/** Documents with this many items, and the path to one of them. */
const shapes = {
  array: {
    of: (count: number) => ({ items: some(count, item) }),
    to: (at: number) => `$.items[${at}]`,
  },
  object: { of: (count: number) => named(count, item), to: (at: number) => `$["user:${at}"]` },
};

const operations: Readonly<Record<string, (path: string, at: number) => Command[]>> = {
  'JSON.GET': (path) => [['json.get', 'k', `${path}.name`]],
  'JSON.SET': (path, at) => [['json.set', 'k', `${path}.name`, `"Product ${at}"`]],
  'JSON.NUMINCRBY': (path) => [['json.numincrby', 'k', `${path}.stock`, '1']],
  'JSON.SET and JSON.DEL of a new field': (path) => [
    ['json.set', 'k', `${path}.note`, '"fragile"'],
    ['json.del', 'k', `${path}.note`],
  ],
};

/** A batch is so short that other programs seldom interrupt it. */
const batchSize = 20;
const batches = 1500;
const counts = [10, 10_000];

function fieldTimes(): void {
  const rows: Record<string, unknown> = {};
  for (const [shape, { of, to }] of Object.entries(shapes)) {
    for (const [name, commandsFor] of Object.entries(operations)) {
      const runs = counts.map((count) => {
        const machine = new Machine();
        machine.apply([['json.set', 'k', '$', JSON.stringify(of(count))]]);
        return { count, machine, times: [] as number[] };
      });
      for (let done = 0; done < batches * batchSize; done += batchSize) {
        for (const { count, machine, times } of runs) {
          const batch = some(batchSize, (at) => commandsFor(to(((done + at) * 7919) % count), at));
          times.push(machine.apply(batch.flat()) / batchSize);
        }
      }
      const [small, large] = runs.map(({ times }) => bestTenth(times)) as [number, number];
      const cells = { 'µs at 1 KB': small, 'at 1 MB': large, growth: large / small };
      rows[`${name}, ${shape}`] = Object.fromEntries(
        Object.entries(cells).map(([column, figure]) => [column, Number(figure.toFixed(1))]),
      );
    }
  }
  console.table(rows);
}

/** Redis stores equal strings once, so the documents of a kind differ as real ones do. */
const documents: Readonly<Record<string, (nth: number) => unknown>> = {
  'one item': item,
  '10 items': (nth) => ({ items: some(10, (at) => item(10 * nth + at)) }),
  '10,000 items': (nth) => ({ items: some(10_000, (at) => item(10_000 * nth + at)) }),
  '1000 counters by name': (nth) => named(1000, (at) => (at * nth) % 1000),
  '1000 integers': (nth) => some(1000, (at) => (at * nth) % 100_000),
  '1536 fractions': (nth) => some(1536, (at) => Math.sin(at + nth)),
};
const measuredBytes = 4_000_000;

async function memoryInRedis(commands: readonly Command[]): Promise<number | null> {
  if (!isInstalled('redis-server')) return null;
  const redis = await startRedis('redis-server', noPersistence);
  try {
    const port = redis.ports[0]!;
    if (!(await hasModule(port, 'JSON'))) return null;
    const used = async () => Number(/used_memory:(\d+)/.exec(await ask(port, 'INFO memory'))![1]);
    const before = await used();
    const connection = await LoadConnection.open(redis, 0);
    await connection.exchange(Buffer.concat(commands.map(encodeWords)), commands.length);
    await connection.exchange(encodeWords(['QUIT']), 1);
    connection.close();
    return (await used()) - before;
  } finally {
    await redis.stop();
  }
}

async function memory(): Promise<void> {
  const rows: Record<string, unknown> = {};
  for (const [name, make] of Object.entries(documents)) {
    const text = JSON.stringify(make(7)).length;
    const count = Math.ceil(measuredBytes / text);
    const commands = some(count, (nth) => ['json.set', `k:${nth}`, '$', JSON.stringify(make(nth))]);
    const machine = new Machine();
    machine.apply(commands);
    const inRedis = await memoryInRedis(commands);
    rows[name] = {
      'bytes of JSON': text,
      'in tgcache': Math.round(machine.memory / count),
      ...(inRedis === null ? {} : { 'in redis-server': Math.round(inRedis / count) }),
    };
  }
  console.table(rows);
}

export async function benchDocuments(): Promise<void> {
  fieldTimes();
  await memory();
}
