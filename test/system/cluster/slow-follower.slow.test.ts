/** A follower that receives nothing, or only slowly, does not affect the other nodes. */

import { afterEach, describe, expect, it } from 'vitest';
import { nodeLimits } from '../../../src/node/limits.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { transportLimits } from '../../../src/transport/limits.js';
import { freePorts, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import type { PlainClient } from '../../harness/processes/plain-client.js';
import { Links } from '../../harness/processes/shared/links.js';
import { Relay } from '../../harness/processes/shared/relay.js';
import { clientOf } from '../../harness/processes/writers.js';
import { byTier } from '../../harness/tiers/by-tier.js';

const mib = 1024 * 1024;
const value = 'x'.repeat(100_000);
const keysPerWrite = 10;

let cluster: TestCluster;
const relays: Relay[] = [];
afterEach(async () => {
  await cluster.destroy();
  await Promise.all(relays.splice(0).map((relay) => relay.close()));
});

/** Overwrites about 1 MB of a keyspace of some 20 MB. */
function writeOne(client: PlainClient, at: number): Promise<unknown> {
  const keys = Array.from({ length: keysPerWrite }, (_, more) => (at * keysPerWrite + more) % 200);
  return client.command('MSET', ...keys.flatMap((key) => [`k${key}`, value]));
}

async function write(client: PlainClient, megabytes: number): Promise<void> {
  for (let at = 0; at < megabytes; at++) expect(await writeOne(client, at)).toBe('OK');
}

const loaded = (id: string) =>
  cluster.log(id).split('loaded a snapshot from the leader').length - 1;

describe('a slow follower', () => {
  it('requirement 25: one that is stopped costs the leader bounded memory', async () => {
    cluster = await TestCluster.start({ set: ['snapshot-threshold-bytes=32mb'] });
    const leader = await cluster.leader();
    const [stopped] = (await cluster.followers()) as [string];
    const client = clientOf(cluster, cluster.ids.indexOf(leader));
    const resident = async () =>
      Number((await cluster.info(leader, 'memory')).get('used_memory_rss')) / mib;
    await write(client, 100);
    const before = await resident();
    cluster.pause(stopped);
    let most = 0;
    for (let each = 0; each < 6; each++) {
      await write(client, 75);
      most = Math.max(most, await resident());
    }
    client.close();
    console.log(`450 MB past a stopped follower: ${Math.round(before)} to ${Math.round(most)} MiB`);
    const held =
      nodeLimits.logWindowBytesMax +
      nodeLimits.inflightBytesMax +
      transportLimits.peerOutputBytesMax;
    expect(most - before).toBeLessThan(held / mib + 150);
    cluster.resume(stopped);
    await cluster.equalDigest(60_000);
  }, 300_000);

  it('requirement 48: one slower than compaction catches up under writes', async () => {
    const links = new Links(new Prng());
    const relay = async (id: string, peerPort: number) => {
      const [port] = (await freePorts(1)) as [number];
      relays.push(await Relay.start(links, id, peerPort, port));
      return port;
    };
    cluster = await TestCluster.start({ relay, set: ['snapshot-threshold-bytes=1mb'] });
    const leader = await cluster.leader();
    const [slow] = (await cluster.followers()) as [string];
    await cluster.kill(slow);
    const client = clientOf(cluster, cluster.ids.indexOf(leader));
    const leaders = async (field: string) => Number((await cluster.raft(leader)).get(field));
    const answers = new Set<unknown>();
    let written = 0;
    const compact = async () => {
      const index = await leaders('last_log_index');
      await waitFor('a newer snapshot', async () => {
        for (let each = 0; each < 4; each++) answers.add(await writeOne(client, written++));
        return (await leaders('snapshot_index')) > index || null;
      });
    };
    // The log is then cut far after the last entry of the follower, which so needs a snapshot.
    await write(client, nodeLimits.logTailBytes / mib + byTier({ usual: 8, full: 68 }));
    await compact();
    // The link then carries some 3 MB a second.
    links.set(leader, slow, { delayMs: 300 });
    cluster.restart(slow);
    await waitFor('the snapshot to arrive', async () => {
      const replication = await cluster.info(slow, 'replication');
      return Number(replication.get('master_sync_read_bytes')) > 0 || loaded(slow) > 0 || null;
    });
    // The usual tail of the log would now end after the snapshot that is on its way.
    await write(client, nodeLimits.logTailBytes / mib + 4);
    await compact();
    // At the first rate, the 60 MB or more that it lacks would make this test much longer.
    links.set(leader, slow, { delayMs: 100 });
    await waitFor(
      'the slow one to catch up',
      async () => {
        answers.add(await client.command('SET', `k${written++ % 200}`, value.slice(0, 20_000)));
        const last = await leaders('last_log_index');
        return Number((await cluster.raft(slow)).get('last_applied')) >= last - 5 || null;
      },
      180_000,
    );
    client.close();
    expect([loaded(slow), ...answers]).toEqual([1, 'OK']);
    links.heal();
    await cluster.equalDigest(60_000);
  }, 300_000);
});
