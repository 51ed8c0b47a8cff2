/**
 * One instance of an application, in a process of its own: it reads keys through a near cache and a
 * replica all the time, and records the values that it received. Its parent sends it messages.
 */

import { setTimeout as sleep } from 'node:timers/promises';
import { Cluster } from 'ioredis';
import { createCluster } from 'redis';
import { connect, nearCache, type RedisClient, replica } from '../../src/client/index.js';
import { type Fault, plant } from '../../test/harness/processes/shared/near-cache-faults.js';
import type { Given } from './staleness.js';

export type ClientKind = 'connect' | 'node-redis' | 'ioredis';

export interface Orders {
  readonly client: ClientKind;
  /** The address through which it reaches each node, by the advertised address of the node. */
  readonly ways: Readonly<Record<string, { readonly host: string; readonly port: number }>>;
  readonly prefix: string;
  readonly keys: readonly string[];
  readonly promiseMs: number;
  readonly fault: Fault | null;
  /** True if its own keys may be evicted too. */
  readonly evicts: boolean;
}

export interface Report {
  readonly given: readonly Given[];
  readonly hits: number;
  readonly misses: number;
  /** Errors of calls that are retried. */
  readonly errors: readonly string[];
  /** Own writes that were not seen. */
  readonly unseen: readonly string[];
}

const turnMs = 20;
const keysPerIteration = 6;
const ownPauseMs = 20;
/** Maximum number of reads without an answer, because a node may be paused. */
const waitingMax = 50;
const firstHitMsMax = 30_000;

/** Time in ns by a clock that all processes of the machine share. */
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

/** What this process wrote it must see; a key whose write failed may still change, and is left. */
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

/** Returns false if the condition has not come true in time. */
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
// The faults begin only once this instance holds values that they could make stale. If keys are
// evicted, the shared ones may be gone already.
const isNear = () =>
  orders.evicts ? cache.stats.hits > 0 : keys.some((key) => cache.peek(key) !== undefined);
if (!(await comesTrue(isNear))) throw new Error(`nothing was near: ${[...errors].join('; ')}`);

const hitsBefore = cache.stats.hits;
process.on('message', async () => {
  // The faults may have left this instance no moment with a working connection until now.
  await comesTrue(() => cache.stats.hits > hitsBefore);
  const { hits, misses } = cache.stats;
  const report: Report = { given, hits: hits - hitsBefore, misses, errors: [...errors], unseen };
  process.send!(report, () => process.exit(0));
});
process.send!('ready');
