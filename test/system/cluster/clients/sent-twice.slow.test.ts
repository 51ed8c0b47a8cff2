/**
 * The table of docs/develop/redis-clients.md: what clients do with commands whose connection closes
 * before the reply has come. The node has carried them out; whoever sends them again counts twice.
 */
import { connect, createServer, type Server, type Socket } from 'node:net';
import { Redis as Upstash } from '@upstash/redis';
import { Cluster, Redis } from 'ioredis';
import { createClient, createCluster } from 'redis';
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Address } from '../../../harness/clients/process-client.js';
import { freePorts, TestCluster, waitFor } from '../../../harness/processes/clusters.js';

const commands = 50;
let cluster: TestCluster;
let target: Address;
let port: number;
let httpPort: number;
const clientListeners: Server[] = [];
/** While true replies go nowhere. */
let silent = false;
const pairs = new Set<[Socket, Socket]>();

beforeAll(async () => {
  const [http] = await freePorts(1);
  cluster = await TestCluster.start({ nodes: 1, httpPort: () => http! });
  target = cluster.address('n1');
  port = await openDoor(target);
  httpPort = await openDoor({ host: target.host, port: http! });
});
afterAll(async () => {
  for (const listener of clientListeners) listener.close();
  await cluster.destroy();
});

/** A port through which the node can be reached. */
async function openDoor(to: Address): Promise<number> {
  const listener = createServer((client) => {
    const node = connect(to);
    const pair: [Socket, Socket] = [client, node];
    pairs.add(pair);
    client.on('data', (bytes) => node.write(bytes));
    node.on('data', (bytes) => {
      if (!silent) client.write(bytes);
    });
    for (const socket of pair) {
      socket.on('error', () => {});
      socket.on('close', () => {
        for (const each of pair) each.destroy();
        pairs.delete(pair);
      });
    }
  });
  clientListeners.push(listener);
  await new Promise<void>((resolve) => listener.listen(0, '127.0.0.1', resolve));
  return (listener.address() as { port: number }).port;
}

interface Counter {
  increase(key: string): Promise<unknown>;
  close(): void;
}

async function ioredisCluster(options: { retryDelayOnFailover?: number }): Promise<Counter> {
  const natMap = { [`${target.host}:${target.port}`]: { host: '127.0.0.1', port } };
  const client = new Cluster([{ host: '127.0.0.1', port }], { natMap, ...options });
  client.on('error', () => {});
  await client.ping();
  return { increase: (key) => client.incr(key), close: () => client.disconnect() };
}

async function ioredis(options: { maxRetriesPerRequest?: number }): Promise<Counter> {
  const client = new Redis({ host: '127.0.0.1', port, ...options });
  client.on('error', () => {});
  await client.ping();
  return { increase: (key) => client.incr(key), close: () => client.disconnect() };
}

async function nodeRedis(): Promise<Counter> {
  const client = createClient({ url: `redis://127.0.0.1:${port}` });
  client.on('error', () => {});
  await client.connect();
  return { increase: (key) => client.incr(key), close: () => client.destroy() };
}

async function nodeRedisCluster(): Promise<Counter> {
  const nodeAddressMap = () => ({ host: '127.0.0.1', port });
  const rootNodes = [{ url: `redis://127.0.0.1:${port}` }];
  const client = createCluster({ rootNodes, nodeAddressMap });
  client.on('error', () => {});
  await client.connect();
  return { increase: (key) => client.incr(key), close: () => client.destroy() };
}

async function upstash(options: { retry?: false }): Promise<Counter> {
  const url = `http://127.0.0.1:${httpPort}`;
  const client = new Upstash({ url, token: 'any', enableTelemetry: false, ...options });
  return { increase: (key) => client.incr(key), close: () => {} };
}

it.each([
  ['ioredis Cluster', () => ioredisCluster({}), 2],
  ['ioredis Cluster as advised', () => ioredisCluster({ retryDelayOnFailover: 0 }), 1],
  ['ioredis Redis', () => ioredis({}), 2],
  ['ioredis Redis as advised', () => ioredis({ maxRetriesPerRequest: 0 }), 1],
  ['node-redis client', nodeRedis, 1],
  ['node-redis cluster', nodeRedisCluster, 1],
  ['@upstash/redis', () => upstash({}), 2],
  ['@upstash/redis as advised', () => upstash({ retry: false }), 1],
] as const)('%s', async (name, open, times) => {
  const counter = await open();
  silent = true;
  const sent = Array.from({ length: commands }, () => counter.increase(name));
  const outcomes = Promise.allSettled(sent);
  const count = async () => Number(await cluster.command('n1', 'GET', name));
  await waitFor('all to be counted', async () => ((await count()) === commands ? true : null));
  silent = false;
  for (const pair of pairs) pair[0].destroy();
  const answered = (await outcomes).filter(({ status }) => status === 'fulfilled').length;
  expect([answered, await count()]).toEqual([(times - 1) * commands, times * commands]);
  counter.close();
});
