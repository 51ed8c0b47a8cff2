import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { RaftCore } from '../../../src/raft/raft.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  waitFor,
} from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';
import { byTier } from '../../harness/tiers/by-tier.js';
import { generator } from '../../raft/support.js';

let cluster: Cluster;

const missedMb = byTier({ usual: 15, full: 200 });

describe('replicated state', () => {
  const memoryKb = byTier({ usual: 50, full: 200 });
  it('requirements 32, 57: equal with eviction, expiry, wrong clocks', async () => {
    const hour = 3_600_000;
    cluster = await startCluster({
      set: {
        maxmemory: `${memoryKb}kb`,
        'maxmemory-policy': 'allkeys-tlru',
        'read-consistency': 'local',
      },
    });
    for (const [at, node] of cluster.nodes.entries()) node.sim.wallOffsetMs = (at - 1) * hour;
    const random = generator(7);
    const writer = await cluster.leader.connect();
    const readers = await Promise.all(cluster.nodes.map((node) => node.connect()));
    for (let step = 0; step < byTier({ usual: 1500, full: 6000 }); step++) {
      const key = `k${random(step % 3 === 0 ? 200 : 4000)}`;
      const kind = random(10);
      if (kind < 5) await readers[step % 3]!.call('GET', key);
      else if (kind < 8) await writer.call('SET', key, 'v'.repeat(random(300)));
      else await writer.call('SET', key, 'v', 'PX', String(1 + random(2000)));
    }
    const leader = cluster.leader;
    const stat = async (name: string) => Number((await leader.info('stats')).get(name));
    expect(await stat('evicted_keys')).toBeGreaterThan(10);
    await waitFor('expiry', async () => ((await stat('expired_keys')) > 100 ? true : null));
    const used = Number((await leader.info('memory')).get('used_memory'));
    expect(used).toBeLessThanOrEqual(memoryKb * 1024);
    await cluster.equalDigest();
    // The clocks: a TTL is not shortened or lengthened by a new leader whose clock is an hour off.
    const last = cluster.leader;
    expect(await last.command('SET', 'ttl', 'x', 'EX', '1000')).toBe('OK');
    last.crash();
    const next = await cluster.ready();
    const left = await next.command('TTL', 'ttl');
    expect(left).toBeGreaterThanOrEqual(999);
    expect(left).toBeLessThanOrEqual(1000);
    await last.start();
    await cluster.equalDigest();
    for (const reader of readers) reader.close();
    writer.close();
  });

  it('a key expires on an idle cluster without any command', async () => {
    cluster = await startCluster();
    const leader = cluster.leader;
    await leader.command('SET', 'short', 'x', 'PX', '100');
    const sizes = () => cluster.nodes.map(({ machine }) => machine.keyspace.size);
    await pass(90);
    expect(sizes()).toEqual([1, 1, 1]);
    await pass(1000);
    expect(sizes()).toEqual([0, 0, 0]);
  });

  it(`requirement 44: a follower that missed ${missedMb} MB comes back by snapshot`, async () => {
    // The leader keeps less of its log than the follower misses.
    onTestFinished(useLimits({ logTailBytes: 1e6, logWindowBytesMax: 1e6 }));
    cluster = await startCluster({
      set: { 'snapshot-threshold-bytes': `${byTier({ usual: 3, full: 32 })}mb` },
    });
    const leader = cluster.leader;
    const [away] = cluster.followers as [ScenarioNode, ScenarioNode];
    away.crash();
    const client = await leader.connect();
    const value = 'x'.repeat(100_000);
    for (let at = 0; at < missedMb * 10; at += 10) {
      const some = Array.from({ length: 10 }, (_, more) => `big:${(at + more) % 500}`);
      expect(await client.reply('MSET', ...some.flatMap((key) => [key, value]))).toBe('OK');
    }
    await waitFor(
      'a snapshot',
      async () => Number((await leader.info('raft')).get('snapshot_index')) > 0 || null,
    );
    const received = vi.spyOn(RaftCore.prototype, 'snapshotReceived');
    onTestFinished(() => received.mockRestore());
    await away.start();
    const replies: unknown[] = [];
    await waitFor('the follower to catch up', async () => {
      replies.push(await client.reply('SET', `more:${replies.length}`, 'x'));
      const raft = await away.info('raft');
      return raft.get('leader_id') !== '' && Number(raft.get('snapshot_index')) > 0 ? true : null;
    });
    client.close();
    expect(new Set(replies)).toEqual(new Set(['OK']));
    expect(received).toHaveBeenCalled();
    await cluster.equalDigest();
  });
});
