import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { full, howMany } from '../full.js';
import { defaultElections, TestCluster, waitFor } from '../system/harness.js';
import { missing, Writers } from '../system/writers.js';

const kills = howMany(1, 10);

let cluster: TestCluster;
beforeAll(async () => {
  cluster = await TestCluster.start();
});
afterEach(async () => {
  await cluster.command(await cluster.ready(), 'FLUSHALL');
});
afterAll(() => cluster?.destroy());

describe('failover', () => {
  it(`requirements 27, 56: ${kills} kills of the leader lose no acknowledged write`, async () => {
    const writers = new Writers(cluster, 32);
    const gaps: number[] = [];
    for (let round = 0; round < kills; round++) {
      const before = writers.acknowledged.size;
      await waitFor('load', () => writers.acknowledged.size > before + 200 || null);
      const leader = await cluster.leader();
      const [gap] = await Promise.all([writers.gap(), cluster.kill(leader)]);
      gaps.push(gap);
      cluster.restart(leader);
      await cluster.ready();
    }
    await writers.stop();
    gaps.sort((a, b) => a - b);
    const ms = gaps.map((gap) => Math.round(gap));
    const median = ms[kills >> 1];
    console.log(
      `kill -9 to the next acknowledged write, ms: median ${median}, worst ${ms.at(-1)}; ${ms}`,
    );
    const { acknowledged, refused, unknown } = writers;
    console.log(`${acknowledged.size} acknowledged, ${refused} refused, ${unknown} unknown`);
    expect(await missing(cluster, acknowledged)).toEqual([]);
    await cluster.equalDigest();
  });

  it.runIf(full)('requirements 2, 39, 57: nodes killed at once have all data later', async () => {
    const writers = new Writers(cluster, 8);
    await waitFor('load', () => writers.acknowledged.size > 1000 || null);
    await Promise.all(cluster.ids.map((id) => cluster.kill(id)));
    for (const id of cluster.ids) cluster.restart(id);
    const before = writers.acknowledged.size;
    await waitFor('writes again', () => writers.acknowledged.size > before + 100 || null);
    await writers.stop();
    expect(await missing(cluster, writers.acknowledged)).toEqual([]);
    await cluster.equalDigest();
  });

  it.runIf(full)(
    'requirement 8: a node with a deleted directory does not vote, and comes back',
    async () => {
      const leader = await cluster.leader();
      await cluster.command(leader, 'SET', 'kept', 'yes');
      const [wiped, other] = (await cluster.followers()) as [string, string];
      await cluster.kill(wiped);
      await cluster.kill(other);
      cluster.wipe(wiped);
      // The wiped node and the leader are two of three: with the vote of the old member the leader
      // could go on. It must not.
      cluster.restart(wiped);
      await waitFor('the leader to step down', async () =>
        (await cluster.raft(leader)).get('state') === 'leader' ? null : true,
      );
      await expect(cluster.command(leader, 'SET', 'unsafe', '1')).rejects.toThrow(
        /CLUSTERDOWN|UNCERTAIN|TRYAGAIN/,
      );
      cluster.restart(other);
      await waitFor('the lost member to vote again', async () => {
        const raft = await cluster.raft(await cluster.leader());
        const back = (await cluster.raft(wiped)).get('state') === 'follower';
        return (raft.get('voters') === 'n1,n2,n3' && back) || null;
      });
      await cluster.equalDigest();
      expect(await cluster.command(await cluster.leader(), 'GET', 'kept')).toBe('yes');
    },
  );

  it('requirement 59: SIGTERM transfers leadership, and the node exits with 0', async () => {
    const leader = await cluster.leader();
    expect(await cluster.terminate(leader)).toBe(0);
    expect(await cluster.leader()).not.toBe(leader);
    cluster.restart(leader);
    await cluster.ready();
  });

  it.runIf(full)(
    'requirements 20, 37: a leader that was paused serves nothing stale later',
    async () => {
      const cluster = await TestCluster.start({ set: [defaultElections] });
      onTestFinished(() => cluster.destroy());
      const old = await cluster.leader();
      await cluster.command(old, 'SET', 'k', 'old');
      cluster.pause(old);
      // They lie in its sockets while the others elect and write.
      const reads = Array.from({ length: 20 }, () =>
        cluster.command(old, 'GET', 'k').catch((error: unknown) => String(error)),
      );
      const others = cluster.ids.filter((id) => id !== old);
      const fresh = await waitFor('another leader', async () => {
        for (const id of others) if ((await cluster.raft(id)).get('state') === 'leader') return id;
        return null;
      });
      expect(await cluster.command(fresh, 'SET', 'k', 'new')).toBe('OK');
      cluster.resume(old);
      for (const answer of await Promise.all(reads)) expect(answer).not.toBe('old');
    },
  );

  it('a cluster of one node starts, writes and reads', async () => {
    const alone = await TestCluster.start({ nodes: 1 });
    expect(await alone.command('n1', 'SET', 'alone', 'yes')).toBe('OK');
    expect(await alone.command('n1', 'GET', 'alone')).toBe('yes');
    await alone.destroy();
  });
});
