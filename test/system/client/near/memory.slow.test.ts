/** What the entries of a near cache keep on the heap. */
import { AsyncLocalStorage } from 'node:async_hooks';
import { setTimeout as sleep } from 'node:timers/promises';
import v8 from 'node:v8';
import vm from 'node:vm';
import { afterAll, beforeAll, expect, it, vi } from 'vitest';
import { connect, nearCache } from '../../../../src/client/index.js';
import { TestCluster } from '../../../harness/processes/clusters.js';

v8.setFlagsFromString('--expose-gc');
const collect = vm.runInNewContext('gc') as () => void;

let cluster: TestCluster;
let client: Awaited<ReturnType<typeof connect>>;
beforeAll(async () => {
  cluster = await TestCluster.start({ nodes: 1 });
  client = await connect({ servers: [`redis://127.0.0.1:${cluster.port('n1')}`] });
});
afterAll(async () => {
  client.destroy();
  await cluster.destroy();
});

async function heapBytes(): Promise<number> {
  // Hidden classes outlive their last object by two collections.
  for (let round = 0; round < 4; round++) {
    await sleep(10);
    // With undefined as its argument, Node.js 24 collects only young objects.
    collect();
  }
  return process.memoryUsage().heapUsed;
}

const list = <T>(length: number, make: (at: number) => T) =>
  Array.from({ length }, (_, at) => make(at));
const record = (length: number, nameOf: (at: number) => unknown) =>
  Object.fromEntries(list(length, (at) => [nameOf(at), true]));

const shapes: Record<string, (id: number) => unknown> = {
  'small rows': (id) => ({ id, name: `user ${id}` }),
  'tagged rows': (id) => ({ id }),
  tables: (id) =>
    list(50, (at) => ({ id: at, name: `Product ${id}-${at}`, price: 0.5, in: ['a'] })),
  points: (id) => list(200, (at) => [at, id + 0.5]),
  'empty objects': () => list(200, () => ({})),
  'long names': () => list(20, () => record(20, (at) => `a_long_name_of_a_column_${at}`)),
  'few unique names': (id) => record(20, (at) => `user-${id}-${at}`),
  'many unique names': (id) => record(300, (at) => `user-${id}-${at}`),
  'sparse indexes': (id) => record(100, (at) => id + at * 5000),
  'dense indexes': () => record(300, (at) => at),
  'repeated words': () => list(500, () => 'active'),
  'two-byte text': (id) => `€${id}`.padEnd(3000),
};

it.each(Object.keys(shapes))('maxBytes is true within a factor of two for %s', async (name) => {
  const maxBytes = 3 * 2 ** 20;
  const cache = nearCache(client, { prefix: name, maxBytes });
  await vi.waitUntil(() => cache.stats.connected, 30_000);
  const load = async (id: number) => {
    const tags = name === 'tagged rows' ? ['all', `row${id}`] : [];
    await cache.getOrLoad(`${id}`, () => shapes[name]!(id), { tags });
    await cache.get(`${id}`);
  };
  for (let first = 0; cache.stats.evictions === 0; first += 200) {
    await Promise.all(list(200, (at) => load(first + at)));
  }
  const full = await heapBytes();
  await cache.close();
  const factor = (full - (await heapBytes())) / maxBytes;
  expect(factor).toBeGreaterThan(0.5);
  expect(factor).toBeLessThan(2);
});

it('entries keep no context of a request', async () => {
  const cache = nearCache(client, { prefix: 'requests:' });
  const context = new AsyncLocalStorage();
  const requests: WeakRef<object>[] = [];
  for (let call = 0; call < 400; call++) {
    const state = {};
    requests.push(new WeakRef(state));
    await context.run(state, () => cache.getOrLoad(`${call % 200}`, () => 1));
  }
  await heapBytes();
  expect(requests.filter((request) => request.deref()).length).toBeLessThan(20);
  expect(cache.stats.entries).toBe(200);
  await cache.close();
});
