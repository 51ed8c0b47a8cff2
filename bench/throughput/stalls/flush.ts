/**
 * `npm run bench -- stalls --only flushed`: the longest latency in one database while FLUSHDB ASYNC
 * clears another, until all nodes have freed its keys.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { Redis } from 'ioredis';
import { fillKeys } from '../../lib/load/fill.js';
import { allApplied, measure, memoryOf } from './client-latency.js';
import { startProbedCluster } from './node-stalls.js';

const extraMsAim = 100;
const usualMs = 5000;

export async function benchFlush(keys: number, nodes: number): Promise<void> {
  console.log(`${keys} keys are flushed from another database, on ${nodes} node(s)`);
  const cluster = await startProbedCluster(nodes);
  const client = new Redis({ port: cluster.ports[0]!, db: 1 });
  try {
    await fillKeys(cluster, { keys, valueBytes: 16 });
    await client.swapdb(0, 1);
    await allApplied(cluster);
    const usual = await measure(cluster, 'before the flush', () => sleep(usualMs));
    const beganMs = performance.now();
    const flushing = await measure(cluster, 'during the flush', async () => {
      await client.flushdb('ASYNC');
      await allApplied(cluster);
      while ((await memoryOf(cluster, 'used_memory_unfreed')) > 0) await sleep(250);
    });
    const seconds = ((performance.now() - beganMs) / 1000).toFixed(1);
    const extraMs = Math.max(0, flushing - usual);
    console.log(
      `  freed in ${seconds} s; longest latency ${extraMs.toFixed(1)} ms above the usual ` +
        `(aim ${extraMsAim}): ${extraMs > extraMsAim ? 'missed' : 'met'}`,
    );
  } finally {
    client.disconnect();
    await cluster.stop();
  }
}
