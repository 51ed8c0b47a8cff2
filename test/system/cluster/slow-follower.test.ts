/** A follower that receives nothing, or only slowly, does not affect the other nodes. */
import { afterEach, describe, expect, it } from 'vitest';
import { Links } from '../../../jepsen-lite/links.js';
import { Relay } from '../../../jepsen-lite/relay.js';
import { nodeLimits } from '../../../src/node/limits.js';
import { Prng } from '../../../src/statemachine/bytes/prng.js';
import { transportLimits } from '../../../src/transport/limits.js';
import { howMany } from '../../harness/full.js';
import { freePorts, TestCluster, waitFor } from '../../harness/processes/clusters.js';
import type { PlainClient } from '../../harness/processes/plain-client.js';
import { clientOf } from '../../harness/processes/writers.js';

const mib = 1024 * 1024;
const value = 'x'.repeat(100_000);
const keysPerWrite = 10;

let cluster: TestCluster;
const relays: Relay[] = [];
afterEach(async () => {
  await cluster.destroy();
  await Promise.all(relays.splice(0).map((relay) => relay.close()));
});

/** Overwrites a keyspace of some 20 MB again and again; about 1 MB with each command. */
async function write(client: PlainClient, megabytes: number): Promise<void> {
  for (let at = 0; at < megabytes; at++) {
    const keys = Array.from(
      { length: keysPerWrite },
      (_, more) => (at * keysPerWrite + more) % 200,
    );
    const answer = await client.command('MSET', ...keys.flatMap((key) => [`k${key}`, value]));
    expect(answer).toBe('OK');
  }
}

const loaded = (id: string) => cluster.log(id).split('loaded a snapshot of the leader').length - 1;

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
    const compact = async () => {
      const index = await leaders('last_log_index');
      while ((await leaders('snapshot_index')) <= index) await write(client, 1);
    };
    // The log is then cut far after the last entry of the follower, which so needs a snapshot.
    await write(client, nodeLimits.logTailBytes / mib + howMany(8, 68));
    await compact();
    // The link then carries some 3 MB a second.
    links.set(leader, slow, { delayMs: 300 });
    cluster.restart(slow);
    await waitFor('the snapshot to arrive', async () => {
      const replication = await cluster.info(slow, 'replication');
      return Number(replication.get('master_sync_read_bytes')) > 0 || loaded(slow) > 0 || null;
    });
    await compact();
    let writes = 0;
    await waitFor(
      'the slow one to catch up',
      async () => {
        const answer = await client.command('SET', `k${writes++ % 200}`, value.slice(0, 20_000));
        expect(answer).toBe('OK');
        const last = await leaders('last_log_index');
        return Number((await cluster.raft(slow)).get('last_applied')) >= last - 5 || null;
      },
      180_000,
    );
    client.close();
    expect(loaded(slow)).toBe(1);
    links.heal();
    await cluster.equalDigest(60_000);
  }, 300_000);
});
