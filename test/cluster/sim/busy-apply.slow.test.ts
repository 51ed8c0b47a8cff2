/**
 * Nodes that are busy with one log entry for seconds: the leader keeps its leadership, whichever
 * node finishes first.
 */
import { describe, expect, it } from 'vitest';
import type { KeyListener } from '../../../src/statemachine/keyspace/records/key-listener.js';
import { quietCluster } from '../../harness/sim/quiet-cluster.js';
import type { SimNode } from '../../harness/sim/sim-node.js';
import { byTier } from '../../harness/tiers/by-tier.js';

/** A script with a loop, whose duration is not known in advance. */
const source = "local done repeat done = redis.call('SET', 'long', 'x') until done return done";

/** Makes the node busy for this many ms when it applies a change of the key. */
function slowedBy(node: SimNode, ms: number): KeyListener {
  return {
    changed: (bytes, start, end) => {
      if (Buffer.from(bytes.subarray(start, end)).toString() === 'long') node.works(ms);
    },
    settled: () => {},
  };
}

/**
 * Starts three nodes that need this many ms each for the long command. A client sends it to the
 * leader, or to a follower that forwards it.
 */
async function begun(to: 'leader' | 'follower', leaderMs: number, ...followersMs: number[]) {
  const cluster = await quietCluster();
  const { leader, followers, links, scheduler } = cluster;
  // With equal delays, a commit index cannot overtake its entry, as on a real connection.
  links.delayMinMs = links.delayMaxMs;
  await scheduler.run(scheduler.now + 100);
  leader.parts!.state.listen(slowedBy(leader, leaderMs));
  followers.forEach((node, at) => {
    node.parts!.state.listen(slowedBy(node, followersMs[at]!));
  });
  const { term } = leader.core!;
  const sender = cluster.client(to === 'leader' ? leader : followers[0]!);
  sender.send('eval', source, '0');
  return { ...cluster, term, sender };
}

describe('an entry that takes longer than an election timeout', () => {
  it.each(
    byTier({ quick: 1 }, [
      ['the leader applies it last', 5000, [1600, 1800]],
      ['the leader applies it first', 1600, [5000, 4000]],
      ['one follower applies it long before the others', 6000, [200, 6000]],
      ['all nodes take very long', 20_000, [25_000, 15_000]],
    ]),
  )('does not replace the leader if %s', async (_, leaderMs, followersMs) => {
    const { nodes, leader, term, scheduler, reach, sender } = await begun(
      'leader',
      leaderMs,
      ...followersMs,
    );
    const { lastLogIndex } = leader.core!;
    const isApplied = () => nodes.every(({ core }) => core!.lastApplied > lastLogIndex);
    await reach(60_000, isApplied);
    await scheduler.run(scheduler.now + 30_000);
    expect(nodes.map(({ core }) => [core!.leader, core!.term])).toEqual(
      nodes.map(() => [leader.id, term]),
    );
    expect(await sender.replies()).toEqual(['OK']);
  });

  it.each([
    ['the follower applies it first', 9000, [3000, 3000]],
    ['the leader applies it first', 3000, [9000, 9000]],
    ['all nodes take very long', 20_000, [15_000, 25_000]],
  ])('is answered at the follower that forwarded it if %s', async (_, leaderMs, followersMs) => {
    const { sender } = await begun('follower', leaderMs, ...followersMs);
    expect(await sender.replies()).toEqual(['OK']);
  });

  it('does not keep a leader that stopped meanwhile', async () => {
    const { leader, followers, scheduler, links, reach } = await begun('leader', 3000, 2000, 2000);
    await scheduler.run(scheduler.now + 1000);
    // The other nodes are not notified, because the connections do not break.
    for (const { id } of followers) {
      links.cut(leader.id, id);
      links.cut(id, leader.id);
    }
    // The rest of the two seconds, four times that, and an election.
    await reach(1000 + 8000 + 3000, () => followers.some(({ core }) => core!.role === 'leader'));
  });
});
