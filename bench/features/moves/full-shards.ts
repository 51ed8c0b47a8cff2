/**
 * The row of `npm run bench -- moves` in which three full shards shrink to two and grow again. A
 * client reads keys by Zipf's law and sets those that it misses. Two shards that never move get
 * the same load, and their hit ratio is the control.
 */

import { Cluster } from 'ioredis';
import type { NodeFinder } from '../../../src/admin/client/nodes.js';
import { addShard, removeShard } from '../../../src/admin/shards/membership.js';
import { planMoves, runMoves } from '../../../src/admin/shards/moves.js';
import { shardStatus } from '../../../src/admin/shards/shards.js';
import { startCluster } from '../../lib/peers/cluster.js';
import type { Peer } from '../../lib/peers/peer.js';
import { startOwn } from '../../lib/peers/shards.js';

export const fullShardsRow = 'full shards';

/** Each shard has space for about 7,700 of the keys. */
const [keys, exponent, value] = [100_000, 0.9, 'x'.repeat(480)];
const set = ['maxmemory=4mb'];
const [warmingReads, measuredReads, readsAtOnce] = [200_000, 20_000, 200];
/** Maximum loss of the hit ratio, in percentage points. */
const lossMax = 3;

const quiet = () => {};

class ZipfLoad {
  readonly errors: string[] = [];
  private readonly sums = new Float64Array(keys);

  constructor(private readonly client: Cluster) {
    for (let rank = 0; rank < keys; rank++)
      this.sums[rank] = (this.sums[rank - 1] ?? 0) + (rank + 1) ** -exponent;
  }

  /** Returns the hits of these reads, in percent. */
  async run(reads: number): Promise<number> {
    let hits = 0;
    const read = async () => {
      const key = `key:${this.draw()}`;
      if ((await this.client.get(key)) === null) await this.client.set(key, value);
      else hits++;
    };
    const counted = () => read().catch((error: Error) => this.errors.push(error.message));
    for (let done = 0; done < reads; done += readsAtOnce)
      await Promise.all(Array.from({ length: readsAtOnce }, counted));
    return (100 * hits) / reads;
  }

  /** Keeps reading until the work is done, and describes that time. */
  async during(work: Promise<unknown>): Promise<string> {
    const begunMs = performance.now();
    let [isDone, reads] = [false, 0];
    const load = async () => {
      for (; !isDone; reads += readsAtOnce) await this.run(readsAtOnce);
    };
    await Promise.all([
      load(),
      work.finally(() => {
        isDone = true;
      }),
    ]);
    return `${((performance.now() - begunMs) / 1000).toFixed(1)} s, ${reads} reads meanwhile`;
  }

  private draw(): number {
    const wanted = Math.random() * this.sums[keys - 1]!;
    let [low, high] = [0, keys - 1];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (this.sums[middle]! < wanted) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

async function rebalance(nodes: NodeFinder): Promise<void> {
  await runMoves(nodes, await planMoves(nodes, null, quiet, true), quiet, true);
}

/** `use` may add shards to the list of those that are stopped afterwards. */
async function withFullShards<Result>(
  count: number,
  use: (load: ZipfLoad, nodes: NodeFinder, shards: Peer[]) => Promise<Result>,
): Promise<Result> {
  const shards = [...(await startOwn(count, set)).shards];
  const addresses = [{ host: '127.0.0.1', port: shards[0]!.ports[0]! }];
  const nodes = { find: () => ({ addresses, password: '' }), isGuess: false };
  const client = new Cluster(addresses, { lazyConnect: true });
  try {
    await rebalance(nodes);
    const load = new ZipfLoad(client);
    await load.run(warmingReads);
    const status = await shardStatus(nodes);
    if (!status.shards.every(({ report }) => report?.isEvicting))
      throw new Error('a shard is not full');
    const result = await use(load, nodes, shards);
    if (load.errors.length === 0) return result;
    throw new Error(`the client has got ${load.errors.length} errors, first: ${load.errors[0]}`);
  } finally {
    client.disconnect();
    await Promise.all(shards.map((shard) => shard.stop()));
  }
}

export async function benchFullShards(): Promise<void> {
  const measure = async (what: string, load: ZipfLoad) => {
    const hits = await load.run(measuredReads);
    console.log(`${fullShardsRow}, ${what}: ${hits.toFixed(1)} % hits`);
    return hits;
  };
  const control = await withFullShards(2, (load) => measure('two that never moved', load));
  const shrunk = await withFullShards(3, async (load, nodes, shards) => {
    await measure('three', load);
    const shrinking = await load.during(removeShard(nodes, 'shard2', quiet, true));
    const hits = await measure(`shrunk to two (${shrinking})`, load);
    await shards.pop()!.stop();
    shards.push(await startCluster({ name: 'shard3', set }));
    await addShard(nodes, `127.0.0.1:${shards[2]!.ports[0]}`, 'shard3');
    await measure(`grown to three (${await load.during(rebalance(nodes))})`, load);
    return hits;
  });
  console.log(
    `${fullShardsRow}: no errors; ${(shrunk - control).toFixed(1)} points after the shrink`,
  );
  if (control - shrunk > lossMax)
    throw new Error(`the shrink has cost more than ${lossMax} points`);
}
