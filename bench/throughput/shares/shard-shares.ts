/**
 * `npm run bench -- shares --shards`: SETs per second of one, two and four shards, where each
 * process may use the same share of a core. Like a cluster client, the load sends each key to the
 * leader of its shard.
 */

import { HASH_SLOTS, type SlotRange, slotOf } from '../../../src/statemachine/api/shards.js';
import { LoadConnection } from '../../lib/load/load-connection.js';
import { median } from '../../lib/load/load-result.js';
import { encodeCommand, keyName } from '../../lib/load/loads.js';
import { isInstalled } from '../../lib/peers/redis.js';
import {
  type Deployment,
  move,
  startOwn,
  startValkey,
  stopAll,
  valkey,
} from '../../lib/peers/shards.js';
import { takeTurns } from '../../lib/results/turns.js';
import { CpuQuotas } from './cpu-quota.js';

const counts = [1, 2, 4];
const [keysPerShard, connectionsPerShard, pipeline] = [50_000, 48, 16];

function slotsOf(nth: number, count: number): SlotRange {
  return [(nth * HASH_SLOTS) / count, ((nth + 1) * HASH_SLOTS) / count - 1];
}

function pipelinesFor([first, last]: SlotRange): Buffer[] {
  const commands: Buffer[] = [];
  for (let number = 0; commands.length < keysPerShard; number++) {
    const key = keyName(number);
    const slot = slotOf(Buffer.from(key), 0, key.length);
    if (slot >= first && slot <= last) commands.push(encodeCommand('SET', key, 'x'.repeat(100)));
  }
  return Array.from({ length: keysPerShard / pipeline }, (_, nth) =>
    Buffer.concat(commands.slice(nth * pipeline, (nth + 1) * pipeline)),
  );
}

/** Divides the slots, and returns a function that measures the SETs per second. */
async function prepare({ shards }: Deployment): Promise<(seconds: number) => Promise<number>> {
  const loads = shards.map((_, nth) => pipelinesFor(slotsOf(nth, shards.length)));
  for (const [nth, shard] of shards.entries())
    if (nth > 0) await move(shards[0]!, shard, slotsOf(nth, shards.length));
  return async (seconds) => {
    const opening = shards.flatMap((shard) =>
      Array.from({ length: connectionsPerShard }, () =>
        LoadConnection.open({ ...shard, preamble: 'SELECT 0' }, 0),
      ),
    );
    const connections = await Promise.all(opening);
    const fromMs = performance.now() + 500;
    const untilMs = fromMs + seconds * 1000;
    let done = 0;
    const running = connections.map(async (connection, nth) => {
      const load = loads[Math.floor(nth / connectionsPerShard)]!;
      for (let nowMs = 0; nowMs < untilMs; nowMs = performance.now()) {
        if (nowMs >= fromMs) done += pipeline;
        await connection.exchange(load[Math.floor(Math.random() * load.length)]!, pipeline);
      }
      connection.close();
    });
    await Promise.all(running);
    return done / seconds;
  };
}

export async function benchShardShares(
  rounds: number,
  seconds: number,
  share: number,
): Promise<void> {
  const quotas = await CpuQuotas.open();
  if (typeof quotas === 'string')
    return console.log(`skipped, as CPU time cannot be limited here: ${quotas}`);
  const all: Deployment[] = [];
  try {
    for (const count of counts) all.push(await startOwn(count));
    if (!isInstalled(valkey)) console.log(`no comparison, as there is no ${valkey}`);
    else for (const count of counts) all.push(await startValkey(count));
    const rows = [];
    for (const deployment of all) {
      const measure = await prepare(deployment);
      // V8 compiles, and the journal grows. Both would take much of a limited share.
      if (deployment.name === 'tgcache') await measure(6 + 4 * deployment.shards.length);
      rows.push({ ...deployment, measure });
    }
    for (const shard of all.flatMap(({ shards }) => shards))
      for (const pid of shard.pids()) quotas.limit(pid, share);
    const results = await takeTurns(rows, rounds, ({ measure }) => measure(seconds));
    console.log(`three processes for each shard, each with ${share} of a core`);
    for (const [{ name, shards }, rates] of results) {
      const one = results.get(rows.find((row) => row.name === name)!)!;
      const ratio = median(rates.map((rate, round) => rate / one[round]!)).toFixed(2);
      console.log(
        `${name}, shards ${shards.length}: ${Math.round(median(rates))} SETs/s, ${ratio} times one`,
      );
    }
  } finally {
    await stopAll(all);
    await quotas.close();
  }
}
