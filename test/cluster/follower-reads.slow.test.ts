/** Every node answers every read, as new as at the leader. */

import { Cluster as ClusterClient } from 'ioredis';
import { describe, expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import {
  type Cluster,
  now,
  pass,
  type ScenarioNode,
  startCluster,
  until,
  waitFor,
} from '../harness/scenario/index.js';
import { pendingAt } from '../harness/scenario/situations.js';

let cluster: Cluster;

function connect(options = {}): ClusterClient {
  const client = new ClusterClient(
    cluster.nodes.map(({ port }) => ({ host: '127.0.0.1', port })),
    options,
  );
  // It reports each connection that breaks, and connects again.
  client.on('error', () => {});
  onTestFinished(() => client.disconnect());
  return client;
}

/** Commands that read, as the nodes count them. */
async function readsAt(nodes: readonly ScenarioNode[]): Promise<number> {
  const counts = await Promise.all(
    nodes.map(async (node) => {
      const line = (await node.info('commandstats')).get('cmdstat_get') ?? 'calls=0,';
      return Number(/calls=(\d+)/.exec(line)![1]);
    }),
  );
  return counts.reduce((sum, count) => sum + count, 0);
}

/** Writes with one client and reads with the other, until followers served so many reads. */
async function oldReads(
  writer: ClusterClient,
  reader: ClusterClient,
  atFollowers: number,
): Promise<string[]> {
  const old: string[] = [];
  const followers = cluster.followers;
  const before = await readsAt(followers);
  let version = Number(await writer.incr('version'));
  await waitFor(
    'reads at followers',
    async () => {
      for (let round = 0; round < 50; round++) {
        version = Number(await writer.incr('version'));
        const seen = Number(await reader.get('version'));
        if (seen < version) old.push(`${seen} after ${version}`);
      }
      return (await readsAt(followers)) - before >= atFollowers || null;
    },
    40_000,
  );
  return old;
}

describe('reads at followers', () => {
  it('are never stale, also during a failover', async () => {
    cluster = await startCluster();
    hostApplications();
    const [reader, writer] = [connect({ scaleReads: 'all' }), connect()];
    await writer.set('version', 0);
    await reader.get('version');
    const killed = cluster.leader;
    killed.crash();
    await cluster.ready();
    expect(await oldReads(writer, reader, 40)).toEqual([]);
    await killed.start();
    await cluster.ready();
    expect(await oldReads(writer, reader, 40)).toEqual([]);
  });

  it('wait for the next leader and do not fail during a failover', async () => {
    cluster = await startCluster();
    const [follower] = cluster.followers as [ScenarioNode];
    const leader = cluster.leader;
    await leader.command('SET', 'k', 'v');
    const client = await follower.connect();
    const read = async () => {
      for (let left = 50; left > 0; left--) expect(await client.reply('GET', 'k')).toBe('v');
    };
    await read();
    const inFlight = client.reply('GET', 'k');
    await until(() => pendingAt(follower) > 0);
    leader.crash();
    expect(await inFlight).toBe('v');
    await read();
    expect(cluster.leader).not.toBe(leader);
  });

  it('replica-reads local: READONLY reads without a leader, for max-staleness-ms', async () => {
    const set = { 'replica-reads': 'local', 'max-staleness-ms': '6000' };
    cluster = await startCluster({ set });
    const [alone] = cluster.followers as [ScenarioNode];
    await cluster.leader.command('SET', 'k', 'v');
    await cluster.equalDigest();
    const client = await alone.connect();
    expect(await client.reply('READONLY')).toBe('OK');
    expect(await client.reply('GET', 'k')).toBe('v');
    for (const node of cluster.nodes) if (node !== alone) node.crash();
    const aloneSinceMs = now();
    expect(await client.reply('GET', 'k')).toBe('v');
    await expect(alone.command('GET', 'k')).rejects.toThrow(/^(CLUSTERDOWN|TRYAGAIN)/);
    await pass(aloneSinceMs + 5500 - now());
    expect(await client.reply('GET', 'k')).toBe('v');
    await pass(500);
    await expect(client.call('GET', 'k')).rejects.toThrow(/^TRYAGAIN/);
  });

  it('send keymiss events if notify-keyspace-events contains them', async () => {
    cluster = await startCluster({ set: { 'notify-keyspace-events': 'Km' } });
    const [follower] = cluster.followers as [ScenarioNode];
    const client = follower.ioredis();
    const listener = follower.ioredis();
    const heard: string[] = [];
    listener.on('message', (channel, message) => heard.push(`${channel} ${message}`));
    await listener.subscribe('__keyspace@0__:none');
    expect(await client.get('none')).toBeNull();
    expect(await client.multi().get('none').scan(0).exec()).toEqual([
      [null, null],
      [null, ['0', []]],
    ]);
    await until(() => heard.length === 2);
    expect(new Set(heard)).toEqual(new Set(['__keyspace@0__:none keymiss']));
  });
});
