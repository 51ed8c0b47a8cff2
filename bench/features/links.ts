/**
 * `npm run bench -- links`: what a link costs the cluster that it copies from, and how soon a
 * reader of the other cluster sees a change. All nodes share the cores of one machine, so the
 * target takes time from the source, too. The CPU time of the source's nodes shows the cost of the
 * link alone.
 */

import { setTimeout as rest } from 'node:timers/promises';
import { Redis } from 'ioredis';
import type { LinksReport } from '../../src/group/node-reports.js';
import { Prng } from '../../src/statemachine/api/bytes.js';
import { freePort } from '../../test/harness/processes/shared/free-port.js';
import { Links } from '../../test/harness/processes/shared/links.js';
import { Relay } from '../../test/harness/processes/shared/relay.js';
import { closedLoop } from '../lib/load/closed-loop.js';
import { fillKeys } from '../lib/load/fill.js';
import { type LoadResult, median, medianResult } from '../lib/load/load-result.js';
import { makeLoad } from '../lib/load/loads.js';
import { type Cluster, startCluster } from '../lib/peers/cluster.js';
import { until } from '../lib/peers/peer.js';
import { newReport, ratioLine, tableHead, tableRow } from '../lib/results/report.js';
import { takeTurns } from '../lib/results/turns.js';

export interface LinksOptions {
  readonly rounds: number;
  readonly seconds: number;
  readonly changes: number;
}

const shape = { keys: 10_000, valueBytes: 100 };
const connections = 48;
const pipelines = [1, 16] as const;
const warmUpSeconds = 4;
const ratioAim = 0.95;
/** The time that bytes take from one cluster to the other while delays are measured. */
const distanceMs = 40;
const delayAimMs = 50;
/** Average pause between two changes whose delay is measured. */
const restMs = 15;

/** The two clusters, with a client of the source's leader and one of the target. */
interface Pair {
  readonly source: Cluster;
  readonly writer: Redis;
  readonly reader: Redis;
}

export async function benchLinks(options: LinksOptions): Promise<void> {
  const { cores, model, node } = newReport({}).machine;
  console.log(`${cores} cores, ${model}, Node ${node}`);
  const source = await startCluster({ name: 'source' });
  const target = await startCluster({ name: 'target', size: 1 });
  const [writer, reader] = [new Redis(source.ports[0]!), new Redis(target.ports[0]!)];
  const pair = { source, writer, reader };
  try {
    await fillKeys(source, shape);
    // At first V8 has not compiled the code of the nodes.
    await write(source, 1, warmUpSeconds);
    for (const pipeline of pipelines) await measureWrites(pair, pipeline, options);
    await measureDelays(pair, options.changes);
  } finally {
    writer.disconnect();
    reader.disconnect();
    await Promise.all([source.stop(), target.stop()]);
  }
}

/** Resolves when the target has all keys. */
async function addLink({ reader }: Pair, ports: readonly number[]): Promise<void> {
  const servers = ports.map((port) => `127.0.0.1:${port}`).join();
  const words = ['source', servers, 'AS', 'target', 'PREFIX', 'key:', 'REPLACE'];
  await reader.call('TGCACHE', 'LINK', 'ADD', ...words);
  await until('the link', async () => {
    const report = JSON.parse(String(await reader.call('TGCACHE', 'LINK', 'LIST'))) as LinksReport;
    return report.links[0]?.state === 'follows' ? true : null;
  });
}

/** The source then records no changes any more. */
async function removeLink({ reader }: Pair): Promise<void> {
  await reader.call('TGCACHE', 'LINK', 'REMOVE', 'source');
}

/** Returns how long the target takes until it has all writes. They arrive in their order. */
async function copyRest({ writer, reader }: Pair): Promise<number> {
  const fromMs = performance.now();
  await writer.set('key:last', fromMs);
  await until('the last write', async () =>
    (await reader.get('key:last')) === String(fromMs) ? true : null,
  );
  return performance.now() - fromMs;
}

function write(source: Cluster, pipeline: number, seconds: number): Promise<LoadResult> {
  const times = { warmUpMs: 300, measureMs: seconds * 1000 };
  return closedLoop(source, makeLoad('SET', shape), { connections, pipeline, ...times });
}

async function measureWrites(
  pair: Pair,
  pipeline: number,
  { rounds, seconds }: LinksOptions,
): Promise<void> {
  const { source } = pair;
  const alone = { ...source, name: 'without a link' };
  const linked = { ...source, name: 'with a link' };
  const ports = source.nodes.map(({ port }) => port);
  const restsMs: number[] = [];
  const results = await takeTurns([alone, linked], rounds, async (peer) => {
    if (peer === alone) return write(source, pipeline, seconds);
    await addLink(pair, ports);
    const result = await write(source, pipeline, seconds);
    restsMs.push(await copyRest(pair));
    await removeLink(pair);
    return result;
  });
  const scenario = `SET, ${connections} connections, pipeline ${pipeline}`;
  console.log(tableHead(scenario));
  for (const peer of [alone, linked]) {
    const result = medianResult(results.get(peer)!);
    console.log(tableRow({ scenario, peer: peer.name, result }));
  }
  const compare = (to: string, ratio: (one: LoadResult, other: LoadResult) => number) => {
    const others = results.get(alone)!;
    const value = median(results.get(linked)!.map((one, round) => ratio(one, others[round]!)));
    console.log(ratioLine({ scenario, to, value, aim: ratioAim }));
  };
  compare('writes without a link', (one, other) => one.opsPerSecond / other.opsPerSecond);
  compare(
    'writes without a link, by CPU time of the source',
    (one, other) => other.cpuSecondsPerMillion / one.cpuSecondsPerMillion,
  );
  console.log(`  the target had all writes ${median(restsMs).toFixed(0)} ms after the load`);
}

/** The link goes through a relay that delays all bytes, to a follower as it would without one. */
async function measureDelays(pair: Pair, changes: number): Promise<void> {
  const { source } = pair;
  const network = new Links(new Prng());
  network.set('source', 'target', { delayMs: distanceMs });
  network.set('target', 'source', { delayMs: distanceMs });
  const follower = source.nodes.find(({ port }) => port !== source.ports[0])!;
  const port = await freePort();
  const relay = await Relay.start(network, 'source', follower.port, port, 'target');
  try {
    await addLink(pair, [port]);
    const delays = (await delaysOf(pair, changes)).sort((one, other) => one - other);
    const [middle, late] = [median(delays), delays[Math.floor(changes * 0.99)]!];
    const verdict = middle <= delayAimMs ? '' : ', missed';
    console.log(
      `a reader of the target sees a SET ${middle.toFixed(1)} ms after its acknowledgement (aim ` +
        `${delayAimMs}${verdict}), p99 ${late.toFixed(1)} ms, without the ${distanceMs} ms ` +
        'between the clusters',
    );
  } finally {
    await relay.close();
  }
}

/** Returns the delays of changes of one key whose value counts them. */
async function delaysOf({ writer, reader }: Pair, changes: number): Promise<number[]> {
  const key = 'key:count';
  const acknowledgedMs: number[] = [];
  const delays: number[] = [];
  const write = async () => {
    while (acknowledgedMs.length < changes) {
      await writer.set(key, acknowledgedMs.length + 1);
      acknowledgedMs.push(performance.now());
      await rest(Math.random() * 2 * restMs);
    }
  };
  const read = async () => {
    while (delays.length < changes) {
      const seen = Math.min(Number(await reader.get(key)), acknowledgedMs.length);
      const nowMs = performance.now();
      while (delays.length < seen) delays.push(nowMs - acknowledgedMs[delays.length]! - distanceMs);
      await rest(1);
    }
  };
  await Promise.all([write(), read()]);
  return delays;
}
