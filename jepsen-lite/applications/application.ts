/**
 * An application process for the `near-caches` workload. It continuously reads keys through a near
 * cache and a replica, and records every value that it receives. When its parent sends it a
 * message, it replies with a report and exits.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { connect, nearCache, type RedisClient, replica } from '../../src/client/index.js';
import { type Fault, plant } from '../../test/harness/processes/shared/near-cache-faults.js';
import type { Given } from './staleness.js';

export type ClientKind = 'connect' | 'node-redis' | 'ioredis';

/** The options that the parent passes as JSON on the command line. */
export interface Orders {
  readonly client: ClientKind;
  /** Maps each node's advertised address to the relay through which the application reaches it. */
  readonly ways: Readonly<Record<string, { readonly host: string; readonly port: number }>>;
  readonly prefix: string;
  readonly keys: readonly string[];
  /** The near cache's `maxStaleness`. */
  readonly promiseMs: number;
  /** A bug to plant in the near cache, to show that the workload detects it. */
  readonly fault: Fault | null;
  /** True if the cluster may evict any key, including those that this process writes. */
  readonly evicts: boolean;
}

export interface Report {
  /** Every value that a read returned. */
  readonly given: readonly Given[];
  /** The near cache's hits since this process reported ready. `misses` counts from its start. */
  readonly hits: number;
  readonly misses: number;
  /** The distinct errors of failed reads and writes. They aren't violations in themselves. */
  readonly errors: readonly string[];
  /** Describes each write by this process that its next read didn't reflect. */
  readonly unseen: readonly string[];
}

/** The interval between rounds of reads, and between checks while polling. */
const turnMs = 20;
const keysPerIteration = 6;
/** The pause between this process's own writes. */
const ownPauseMs = 20;
/** Maximum number of pending reads. Without a limit they would pile up while a node is paused. */
const waitingMax = 50;
const firstHitMsMax = 30_000;

/** Returns the time in ns on the monotonic clock that all processes on this machine share. */
const now = () => Number(process.hrtime.bigint());

const orders = JSON.parse(process.argv[2]!) as Orders;
const client = await connected();
const { prefix, keys, promiseMs } = orders;
const cache = nearCache<number>(client, { prefix, maxStaleness: promiseMs });
const copy = replica<number>(client, { prefix });
if (orders.fault !== null) plant(orders.fault, cache);

const given: Given[] = [];
const errors = new Set<string>();
const unseen: string[] = [];
let waiting = 0;

async function connected(): Promise<RedisClient> {
  const nodes = Object.values(orders.ways);
  if (orders.client === 'connect') {
    return connect({ servers: nodes.map(({ host, port }) => `redis://${host}:${port}`) });
  }
  if (orders.client === 'ioredis') {
    const natMap = orders.ways;
    const redisOptions = { connectTimeout: 1000 };
    return new Cluster([...nodes], { natMap, redisOptions }).on('error', () => {});
  }
  const rootNodes = nodes.map(({ host, port }) => ({ url: `redis://${host}:${port}` }));
  const cluster = createCluster({ rootNodes, nodeAddressMap: orders.ways });
  cluster.on('error', () => {});
  return cluster.connect();
}

/**
 * Records a read's result. `by` is the kind of read, and `ageMs` is how stale the value was allowed
 * to be at `askedAt`. `version` is the number that the key held, or undefined if it didn't exist.
 */
function note(by: string, key: string, askedAt: number, ageMs: number, version?: number): void {
  given.push({ by, key, version: version ?? null, askedAt, givenAt: now(), ageMs });
}

async function ask(
  by: string,
  key: string,
  read: () => Promise<number | undefined>,
  ageMs: number,
) {
  if (waiting >= waitingMax) return;
  waiting++;
  const askedAt = now();
  try {
    note(by, key, askedAt, ageMs, await read());
  } catch (error) {
    errors.add(String(error));
  } finally {
    waiting--;
  }
}

/** Reads a key in three ways: with the near cache's peek() and get(), and from the replica. */
function look(key: string): void {
  const askedAt = now();
  const held = cache.peek(key);
  if (held !== undefined) note('peek', key, askedAt, promiseMs, held);
  void ask('get', key, () => cache.get(key), promiseMs);
  const copiedAt = now();
  const version = copy.get(key);
  note('replica', key, copiedAt, copy.stalenessMs, version);
}

async function caughtUp(key: string): Promise<number | undefined> {
  await copy.caughtUp();
  return copy.get(key);
}

/**
 * Checks that this process reads its own writes. A failed write may still take effect later, so the
 * loop switches to new keys after an error.
 */
async function writeOwn(): Promise<void> {
  for (let count = 0; ; count++) {
    const key = `own:${process.pid}:${count % 10}:${errors.size}`;
    const by = count % 2 === 0 ? cache : copy;
    try {
      await by.set(key, count);
      const seen = by === cache ? await cache.get(key) : copy.get(key);
      const isGone = seen === undefined && orders.evicts;
      if (seen !== count && !isGone) unseen.push(`${key} was set to ${count}, and is ${seen}`);
    } catch (error) {
      errors.add(`${count}: ${String(error)}`);
    }
    await sleep(ownPauseMs);
  }
}

/** Polls until the condition is true. Returns false if that takes longer than `firstHitMsMax`. */
async function comesTrue(holds: () => boolean): Promise<boolean> {
  const endMs = performance.now() + firstHitMsMax;
  while (!holds() && performance.now() < endMs) await sleep(turnMs);
  return holds();
}

const any = () => keys[Math.floor(Math.random() * keys.length)]!;

await copy.ready;
void writeOwn();
setInterval(() => {
  for (let at = 0; at < keysPerIteration; at++) look(any());
  const key = any();
  void ask('caughtUp', key, () => caughtUp(key), 0);
}, turnMs);

process.on('disconnect', () => process.exit(0));
// Don't report ready, which lets the faults begin, until the cache holds a value that could go
// stale. With eviction the shared keys may already be gone, so any cache hit will do.
const isNear = () =>
  orders.evicts ? cache.stats.hits > 0 : keys.some((key) => cache.peek(key) !== undefined);
if (!(await comesTrue(isNear))) throw new Error(`nothing was near: ${[...errors].join('; ')}`);

const hitsBefore = cache.stats.hits;
process.on('message', async () => {
  // The faults may have kept this process disconnected until now, so give it time to get a hit.
  await comesTrue(() => cache.stats.hits > hitsBefore);
  const { hits, misses } = cache.stats;
  const report: Report = { given, hits: hits - hitsBefore, misses, errors: [...errors], unseen };
  process.send!(report, () => process.exit(0));
});
process.send!('ready');
