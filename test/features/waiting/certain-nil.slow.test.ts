/** Nil means that a waiting command has taken nothing, and that there was nothing to take. */

import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { agreedLimits } from '../../../src/agreed-limits.js';
import * as features from '../../../src/features/features.js';
import { waitingLimits } from '../../../src/features/waiting/limits.js';
import {
  type Cluster,
  type Given,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { blockedAt, cutOff } from '../../harness/scenario/situations.js';
import { setLimits } from '../../harness/set-limits.js';
import { useLimits } from '../../harness/sim/profile.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let cluster: Cluster;
let leader: ScenarioNode;
let follower: ScenarioNode;

async function start(set: Given = {}): Promise<void> {
  cluster = await startCluster({ set });
  [leader, follower] = [cluster.leader, cluster.node('n2')];
  await leader.command('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM');
  await leader.command('XGROUP', 'CREATECONSUMER', 's', 'g', 'c');
  await until(() => follower.group.isCurrent);
}

/** Sends a command on a connection of its own. An error is its result too. */
const run = async (node: ScenarioNode, line: string) =>
  (await node.connect()).reply(...line.split(' '));

const move = (seconds: number) => `BLMOVE k taken LEFT RIGHT ${seconds}`;
const read = (ms: number) => `XREADGROUP GROUP g c COUNT 1 NOACK BLOCK ${ms} STREAMS s >`;
const entry = [['s', [['1-0', ['f', 'v']]]]];
const error = (code: string) => expect.objectContaining({ message: expect.stringMatching(code) });

async function addJobs(): Promise<void> {
  await leader.command('RPUSH', 'k', 'job');
  await leader.command('XADD', 's', '1-0', 'f', 'v');
}

describe('in a cluster', () => {
  beforeEach(() => start());

  it('workers with short time-outs get no nil while there is a backlog', {
    tags: 'release',
  }, async () => {
    for (let nth = 0; nth < 30; nth++) {
      await Promise.all([
        leader.command('RPUSH', 'k', nth),
        leader.command('XADD', 's', '*', 'n', nth),
      ]);
    }
    for (const node of cluster.nodes) node.disk.hold();
    const replies = Array.from({ length: 60 }, (_, nth) =>
      run(cluster.nodes[nth % 3]!, nth < 30 ? read(1) : 'BLPOP k 0.001'),
    );
    await pass(20);
    for (const node of cluster.nodes) node.disk.release();
    expect(await Promise.all(replies)).not.toContain(null);
  });

  it('a worker gets no nil while too many jobs are on their way to others', {
    tags: 'release',
  }, async () => {
    await addJobs();
    const { handedOutMax } = agreedLimits;
    setLimits({ handedOutMax: 0 });
    const reply = run(follower, 'BLPOP k 0.01');
    await pass(500).finally(() => setLimits({ handedOutMax }));
    expect(await reply).toEqual(['k', 'job']);
  });

  describe('while the followers hang', () => {
    async function hang(ms: number) {
      await addJobs();
      const others = cluster.nodes.filter((node) => node !== leader);
      for (const node of others) node.pause();
      const replies = [run(leader, move(0.5)), run(leader, read(500))];
      await pass(ms);
      for (const node of others) node.resume();
      return Promise.all(replies);
    }

    it('workers wait beyond their time-outs, and get their jobs', async () => {
      expect(await hang(3000)).toEqual(['job', entry]);
    });

    it('workers hear in the end that the outcome is unknown', { tags: 'release' }, async () => {
      const replies = await hang(waitingLimits.endedWaitMsMax + 1000);
      expect(replies).toEqual([error('^UNCERTAIN '), error('^UNCERTAIN ')]);
    });
  });

  describe('at a node that is cut off', () => {
    it('a command that no leader has seen is disconnected, and takes nothing later', {
      tags: 'release',
    }, async () => {
      await addJobs();
      await cutOff(cluster, follower);
      await expect(run(follower, move(0.1))).rejects.toThrow('the connection was closed');
      cluster.heal();
      await pass(3000);
      expect(await leader.command('LLEN', 'k')).toBe(1);
    });

    it('a client that has left takes nothing when the node is back', async () => {
      const replied = run(follower, move(0)).catch(() => 'closed');
      await pass(20);
      await cutOff(cluster, follower);
      cluster.links.disconnect(leader.id, follower.id);
      await until(() => [...leader.use(features.waiting).waitingClients.queue.owners].length === 0);
      await addJobs();
      blockedAt(follower)[0]!.close();
      expect(await replied).toBe('closed');
      cluster.heal();
      await pass(3000);
      expect(await leader.command('LLEN', 'k')).toBe(1);
    });

    it.each(byTier({ quick: 1 }, [0, 1]))(
      'a command with the time-out %d moves one job, not two',
      async (seconds) => {
        const reply = run(follower, move(seconds));
        await pass(20);
        cluster.isolate(follower);
        await leader.command('RPUSH', 'k', 'job', 'next');
        cluster.links.disconnect(leader.id, follower.id);
        await until(() => leader.group.state.handedOut.count === 1);
        await until(() => leader.group.state.handedOut.count === 0);
        // The node reaches the leader again long before it has the entries that it has missed.
        follower.disk.hold();
        cluster.heal();
        await pass(1000);
        follower.disk.release();
        expect(await reply).toBe('job');
        await pass(1000);
        expect(await leader.command('LRANGE', 'k', 0, -1)).toEqual(['next']);
      },
    );
  });

  it.each(byTier({ quick: 1 }, [move(0), read(0), 'XREAD BLOCK 0 STREAMS s $']))(
    '%s gets no nil when its node stops',
    async (line) => {
      const worker = await follower.connect();
      worker.send(`${line}\r\n`);
      await pass(20);
      await follower.stop();
      expect(await worker.rest()).toBe('');
      await addJobs();
      await pass(100);
      expect(await leader.command('LLEN', 'k')).toBe(1);
      expect(await run(leader, read(1))).toEqual(entry);
    },
  );

  it('a worker without a time-out keeps waiting when the leader changes', async () => {
    await leader.command('CONFIG', 'SET', 'maint-notifications', 'yes');
    const worker = await leader.connect();
    worker.send('HELLO 3\r\nCLIENT MAINT_NOTIFICATIONS ON\r\nGET k\r\nBLPOP k 0\r\n');
    await until(() => blockedAt(leader).length === 1);
    await pass(20);
    worker.received = '';
    await cluster.changeLeader(follower);
    await pass(1000);
    expect(worker.received).toBe('');
    await follower.command('RPUSH', 'k', 'job');
    await worker.until(() => worker.received.includes('MOVING'));
    expect(worker.received).toMatch(/^\*2\r\n\$1\r\nk\r\n\$3\r\njob\r\n>/);
  });

  it('a numbered command gets its error, not nil, however short its time-out is', async () => {
    await addJobs();
    await leader.command('SET', 'taken', 'text');
    const session = await leader.command('TGCACHE', 'SESSION');
    await cutOff(cluster, follower);
    const reply = run(follower, `TGCACHE ONCE ${session} 1 ${move(0.001)}`);
    await pass(20);
    cluster.heal();
    expect(await reply).toEqual(error('^WRONGTYPE '));
  });
});

it('a client hears UNCERTAIN if a snapshot hides whether it has moved a job', {
  tags: 'release',
}, async () => {
  // The follower must still have both clients when the snapshot arrives.
  const leaderlessElectionsMax = 30;
  onTestFinished(
    useLimits({ logTailBytes: 0, logWindowBytesMax: 100_000, leaderlessElectionsMax }),
  );
  await start({ 'snapshot-threshold-bytes': '64kb' });
  const replies = [run(follower, move(0)), run(follower, 'BLPOP other 0')];
  await pass(20);
  cluster.isolate(follower);
  await addJobs();
  cluster.links.disconnect(leader.id, follower.id);
  await until(() => leader.group.state.handedOut.count === 1);
  await until(() => leader.group.state.handedOut.count === 0);
  for (let nth = 0; nth < 10; nth++) await leader.command('SET', 'long', 'x'.repeat(400_000));
  await pass(2000);
  cluster.heal();
  expect(await replies[0]).toEqual(error('^UNCERTAIN '));
  await leader.command('RPUSH', 'other', 'job');
  expect(await replies[1]).toEqual(['other', 'job']);
});
