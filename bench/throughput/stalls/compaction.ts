/**
 * `npm run bench -- stalls --only compacted`: the longest wait of a client while memory is
 * compacted. Three of four keys are deleted evenly, so that every page is sparse.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { fillKeys, inBatches } from '../../lib/load/fill.js';
import { encodeWords, keyName } from '../../lib/load/loads.js';
import type { Cluster } from '../../lib/peers/cluster.js';
import { mib } from '../../memory/memory.js';
import { allApplied, measure, memoryOf } from './client-latency.js';
import { startProbedCluster } from './node-stalls.js';

export interface CompactionOptions {
  readonly megabytes: number;
  readonly nodes: number;
}

const waitMsAim = 25;
const valueBytes = 500;
/** Approximate memory of a key or field in addition to its value. */
const overheadBytes = 60;
const keptEvery = 4;
const hashes = 16;
const fieldsAtOnce = 8;
const deletedAtOnce = 5000;
/** Compaction has ended if the allocated memory has not fallen for this time. */
const quietMs = 10_000;

/** Each function writes this number of values, and returns the number of keys. */
const fills = {
  async strings(cluster: Cluster, values: number): Promise<number> {
    await fillKeys(cluster, { keys: values, valueBytes });
    return values;
  },
  /** The hashes grow in turns, so that they share their pages. */
  async hashes(cluster: Cluster, values: number): Promise<number> {
    const value = 'x'.repeat(valueBytes);
    const command = (nth: number) => {
      const fields = Array.from({ length: fieldsAtOnce }, (_, at) => nth * fieldsAtOnce + at);
      const pairs = fields.flatMap((field) => [keyName(field, 'field:'), value]);
      return encodeWords(['HSET', keyName(nth % hashes), ...pairs]);
    };
    await inBatches(cluster, Math.ceil(values / fieldsAtOnce), command, 100);
    return hashes;
  },
} as const;

export async function benchCompaction(
  type: keyof typeof fills,
  { megabytes, nodes }: CompactionOptions,
): Promise<void> {
  console.log(`${megabytes} MiB of ${type} are compacted, on ${nodes} node(s)`);
  const cluster = await startProbedCluster(nodes);
  try {
    const values = Math.floor((megabytes * 2 ** 20) / (valueBytes + overheadBytes));
    const keys = await fills[type](cluster, values);
    await allApplied(cluster);
    await measure(cluster, 'before the deletions', () => sleep(quietMs));
    const full = await memoryOf(cluster, 'used_memory_allocated');
    await deleteMost(cluster, keys);
    await allApplied(cluster);
    const sparse = await memoryOf(cluster, 'used_memory_allocated');
    let end = { bytes: sparse, tookMs: 0 };
    const waitMs = await measure(cluster, 'after the deletions', async () => {
      end = await shrinking(cluster, sparse);
    });
    console.log(
      `  allocated per node: ${mib(full)} when full, ${mib(sparse)} after the deletions, ` +
        `${mib(end.bytes)} ${(end.tookMs / 1000).toFixed(1)} s later; ` +
        `used ${mib(await memoryOf(cluster, 'used_memory'))}`,
    );
    const verdict =
      end.bytes > 0.9 * sparse
        ? 'NO COMPACTION WAS MEASURED'
        : waitMs > waitMsAim
          ? 'missed'
          : 'met';
    console.log(`  longest wait ${waitMs.toFixed(1)} ms (aim ${waitMsAim}): ${verdict}`);
  } finally {
    await cluster.stop();
  }
}

/** Uses few commands, because each entry also compacts a little. */
function deleteMost(cluster: Cluster, keys: number): Promise<void> {
  const command = (nth: number) => {
    const from = nth * deletedAtOnce;
    const numbers = Array.from({ length: deletedAtOnce }, (_, at) => from + at);
    const deleted = numbers.filter((number) => number % keptEvery !== 0);
    return encodeWords(['DEL', ...deleted.map((number) => keyName(number))]);
  };
  return inBatches(cluster, Math.ceil(keys / deletedAtOnce), command, 4);
}

/** Waits until deleted values are freed, and the allocated memory has stopped falling. */
async function shrinking(cluster: Cluster, from: number) {
  const begunMs = performance.now();
  let lowest = { bytes: from, tookMs: 0 };
  for (
    let freeingMs = 0;
    performance.now() - begunMs < Math.max(lowest.tookMs, freeingMs) + quietMs;
  ) {
    await sleep(250);
    if ((await memoryOf(cluster, 'used_memory_unfreed')) > 0)
      freeingMs = performance.now() - begunMs;
    const bytes = await memoryOf(cluster, 'used_memory_allocated');
    if (bytes < lowest.bytes) lowest = { bytes, tookMs: performance.now() - begunMs };
  }
  return lowest;
}
