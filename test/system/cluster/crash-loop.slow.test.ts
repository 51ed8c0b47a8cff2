/** Processes that are killed again and again; in full as often as requirement 58 asks for. */

import { setTimeout as sleep } from 'node:timers/promises';
import { afterEach, describe, expect, it } from 'vitest';
import { RespPipe } from '../../harness/conformance/resp-pipe.js';
import { TestCluster, waitFor } from '../../harness/processes/clusters.js';
import { missing, Writers } from '../../harness/processes/writers.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { generator } from '../../raft/support.js';

const kills = byTier({ usual: 10, full: 50 });
/** No machine may need longer from the start of a process until it follows or leads. */
const startMaxMs = 30_000;

const MiB = 1024 * 1024;

let cluster: TestCluster;
afterEach(() => cluster.destroy());

/** One node has each layout, and the third changes its layout at every start. */
function layouts(): (at: number) => NodeJS.ProcessEnv {
  let changes = 0;
  return (at) => ({ TGCACHE_STORAGE: ['leveldb', 'files'][at < 2 ? at : changes++ % 2] });
}

async function startTime(id: string): Promise<number> {
  const begun = performance.now();
  cluster.restart(id);
  const serves = async () => ((await cluster.raft(id)).get('leader_id') ? true : null);
  await waitFor(`${id} to start`, serves, startMaxMs);
  return performance.now() - begun;
}

describe('a crash loop', () => {
  it(`requirement 58: ${kills} kills -9 at random moments under load`, async () => {
    cluster = await TestCluster.start({ set: ['snapshot-threshold-bytes=64kb'], env: layouts() });
    const random = generator(58);
    const writers = new Writers(cluster, 16);
    const startMs: number[] = [];
    for (let kill = 0; kill < kills; kill++) {
      const enough = writers.acknowledged.size + random(400);
      await waitFor('load', () => writers.acknowledged.size > enough || null);
      const id = cluster.ids[random(3)]!;
      await cluster.kill(id);
      if (random(3) === 0) {
        // Again, somewhere in its start.
        cluster.restart(id);
        await sleep(random(500));
        await cluster.kill(id);
      }
      startMs.push(Math.round(await startTime(id)));
    }
    await writers.stop();
    startMs.sort((a, b) => a - b);
    const median = startMs[startMs.length >> 1];
    console.log(`${kills} starts after kill -9, ms: median ${median}, worst ${startMs.at(-1)}`);
    expect(startMs).toHaveLength(kills);
    expect(await missing(cluster, writers.acknowledged)).toEqual([]);
    await cluster.equalDigest();
  }, 900_000);

  it('a long value exists after all nodes were killed', async () => {
    cluster = await TestCluster.start({ env: layouts() });
    const leader = await cluster.leader();
    const pipe = await RespPipe.open(cluster.port(leader), 2);
    expect((await pipe.ask([['SET', 'a', 'a'.repeat(8 * MiB)]]))[0]!.raw).toBe('+OK\r\n');
    pipe.close();
    await cluster.killAll();
    for (const id of cluster.ids) cluster.restart(id);
    await waitFor('the value', async () => {
      const length = await cluster.command(await cluster.leader(), 'STRLEN', 'a');
      return length === 8 * MiB || null;
    });
    await cluster.equalDigest();
  });
});
