/**
 * The leader and one follower are paused together, as when their host stalls, and resume at
 * different times. The third node has been campaigning meanwhile.
 */
import { describe, expect, it } from 'vitest';
import { pass, startCluster } from '../harness/scenario/index.js';
import type { ScenarioNode } from '../harness/scenario/scenario-node.js';
import { byTier } from '../harness/tiers/by-tier.js';
import { timeUntilWrite } from '../node/health/backlogs.js';

const pauseMs = 3000;
const failoverMs = 2000;
const seeds = Array.from({ length: byTier({ quick: 1, usual: 10 }) }, (_, at) => at + 1);

describe.each(['linearizable', 'lease-all'])('with read-consistency %s', (consistency) => {
  async function pauseTogether(seed: number) {
    const cluster = await startCluster({ seed, set: { 'read-consistency': consistency } });
    const { leader } = cluster;
    const [follower, third] = cluster.followers as [ScenarioNode, ScenarioNode];
    await leader.command('SET', 'key', 'old');
    const reader = await leader.connect();
    await reader.call('GET', 'key');
    leader.pause();
    follower.pause();
    await pass(pauseMs);
    return { cluster, leader, follower, third, reader };
  }

  it.each(seeds)('the leader serves no stale read if it resumes last: seed %i', async (seed) => {
    const { cluster, leader, follower, third, reader } = await pauseTogether(seed);
    follower.resume();
    expect(await timeUntilWrite(third)).toBeLessThan(failoverMs);
    expect(await third.command('SET', 'key', 'new', 'GET')).toBe('old');
    const read = reader.call('GET', 'key');
    leader.resume();
    expect(await read).toBe('new');
    await cluster.equalDigest();
  });

  it.each(seeds.flatMap((seed) => [0, 50, 600].map((lateMs) => [lateMs, seed])))(
    'writes resume in time if the leader resumes %i ms late: seed %i',
    async (lateMs, seed) => {
      const { cluster, leader, follower, third } = await pauseTogether(seed);
      follower.resume();
      const waitedMs = timeUntilWrite(third);
      await pass(lateMs);
      leader.resume();
      expect(await waitedMs).toBeLessThan(failoverMs);
      await cluster.equalDigest();
      expect(await third.command('GET', 'key')).toBe('old');
    },
  );
});
