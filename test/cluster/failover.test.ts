import { beforeEach, describe, expect, it } from 'vitest';
import {
  type Cluster,
  type ScenarioNode,
  startCluster,
  startNode,
  waitFor,
} from '../harness/scenario/index.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { Writers } from './writers.js';

const kills = byTier({ quick: 1, usual: 3, full: 50 });

let cluster: Cluster;
beforeEach(async () => {
  cluster = await startCluster();
});

describe('failover', () => {
  it(`requirements 27, 56: ${kills} kills of the leader lose no acknowledged write`, async () => {
    const writers = new Writers(cluster, 32);
    for (let round = 0; round < kills; round++) {
      await writers.more(200);
      const { leader } = cluster;
      leader.crash();
      // The followers notice the closed connections, and do not wait for the election timeout.
      expect(await writers.gap()).toBeLessThan(500);
      await leader.start();
      await cluster.ready();
    }
    await writers.stop();
    expect(await writers.missing()).toEqual([]);
    await cluster.equalDigest();
  });

  it('requirements 2, 39, 57: nodes killed at once have all data later', async () => {
    const writers = new Writers(cluster, 8);
    await writers.more(500);
    for (const node of cluster.nodes) node.crash({ powerLoss: true });
    for (const node of cluster.nodes) await node.start();
    await writers.more(100);
    await writers.stop();
    expect(await writers.missing()).toEqual([]);
    await cluster.equalDigest();
  });

  it('requirement 8: a node with a deleted directory does not vote, and comes back', async () => {
    const leader = cluster.leader;
    await leader.command('SET', 'kept', 'yes');
    const [wiped, other] = cluster.followers as [ScenarioNode, ScenarioNode];
    wiped.crash();
    other.crash();
    wiped.wipe();
    // The wiped node and the leader are two of three: with the vote of the old member the leader
    // could go on. It must not.
    await wiped.start();
    await waitFor('the leader to step down', async () =>
      (await leader.info('raft')).get('state') === 'leader' ? null : true,
    );
    await expect(leader.command('SET', 'unsafe', '1')).rejects.toThrow(
      /CLUSTERDOWN|UNCERTAIN|TRYAGAIN/,
    );
    await other.start();
    await waitFor('the lost member to vote again', async () => {
      const raft = await cluster.leader.info('raft');
      const back = (await wiped.info('raft')).get('state') === 'follower';
      return (raft.get('voters') === 'n1,n2,n3' && back) || null;
    });
    await cluster.equalDigest();
    expect(await cluster.leader.command('GET', 'kept')).toBe('yes');
  });

  it('requirement 59: SIGTERM transfers leadership, and the node ends', async () => {
    const leader = cluster.leader;
    await leader.stop();
    expect([leader.failure, cluster.leader.id]).toEqual([null, expect.stringMatching(/^n[23]$/)]);
    await leader.start();
    await cluster.ready();
  });

  it('requirements 20, 37: a leader that was paused serves nothing stale later', async () => {
    const old = cluster.leader;
    await old.command('SET', 'k', 'old');
    old.pause();
    // They lie in its sockets while the others elect and write.
    const reads = Array.from({ length: 20 }, () =>
      old.command('GET', 'k').catch((error: unknown) => String(error)),
    );
    const fresh = await cluster.ready();
    expect(await fresh.command('SET', 'k', 'new')).toBe('OK');
    old.resume();
    for (const answer of await Promise.all(reads)) expect(answer).not.toBe('old');
  });

  it('a cluster of one node starts, writes and reads', async () => {
    const alone = await startNode();
    expect(await alone.command('SET', 'alone', 'yes')).toBe('OK');
    expect(await alone.command('GET', 'alone')).toBe('yes');
  });
});
