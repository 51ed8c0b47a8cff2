/** How early a key can expire, and that the library's locks allow for it. */
import { connect, locks } from 'tgcache';
import { expect, it, onTestFinished, vi } from 'vitest';
import { ClockStarter } from '../../src/node/time/clock-starter.js';
import { hostApplications } from '../harness/scenario/applications.js';
import { type Cluster, now, pass, startCluster } from '../harness/scenario/index.js';

const ttlMs = 10_000;
/** The earliest expiry that the manual allows while the leader stays the same. */
const shortestLifeMs = 0.99 * ttlMs - 1;

/** Returns when the first reply without the key arrived. */
async function untilExpired(cluster: Cluster, key: string): Promise<number> {
  const client = await (await cluster.ready()).connect();
  for (let leftMs = 0; leftMs !== -2; leftMs = Number(await client.call('PTTL', key))) {
    await pass(leftMs / 2);
  }
  return now();
}

/** Sets all wall clocks ahead by less than the cluster would correct in one step. */
async function speedUpTime(cluster: Cluster): Promise<void> {
  for (const node of cluster.nodes) node.sim.wallOffsetMs = 1500;
  // The nodes report their clocks every five seconds.
  await pass(6000);
}

it.each(['stays', 'crashes'])(
  'a key expires at most one percent and 1 ms early while the leader %s',
  async (fate) => {
    const cluster = await startCluster();
    await speedUpTime(cluster);
    const sentMs = now();
    await cluster.leader.command('SET', 'k', 'v', 'PX', ttlMs);
    await pass(1000);
    if (fate === 'crashes') cluster.leader.crash();
    const lifeMs = (await untilExpired(cluster, 'k')) - sentMs;
    expect(lifeMs).toBeGreaterThanOrEqual(shortestLifeMs);
    expect(lifeMs).toBeLessThan(0.995 * ttlMs);
  },
);

const aheadMs = 300;

/**
 * Starts a cluster in which the log clock of the follower `fast` is `aheadMs` ahead. Clock requests
 * get no answer, as if the leader failed right after the follower came back.
 */
async function startWithFastFollower() {
  const cluster = await startCluster();
  const [leader, fast, other] = [cluster.leader, cluster.node('n2'), cluster.node('n3')];
  await leader.command('SET', 'earlier', 'v');
  await cluster.equalDigest();
  // A node that hears no other clocks drifts toward its own.
  fast.sim.wallOffsetMs = aheadMs;
  const asking = vi.spyOn(ClockStarter.prototype, 'receivedRequest').mockReturnValue();
  onTestFinished(() => asking.mockRestore());
  cluster.isolate(fast);
  await pass(40_000);
  expect(fast.group.clockMs - leader.group.clockMs).toBeGreaterThan(0.9 * aheadMs);
  cluster.heal();
  await cluster.ready();
  return { cluster, leader, fast, other, answerAgain: () => asking.mockRestore() };
}

it('a new leader with a fast clock keeps the TTL of a write that it received', async () => {
  const { cluster, leader, fast, other } = await startWithFastFollower();
  // It receives the write, but is elected before it learns that the write is committed.
  cluster.cut(leader, other);
  const sentMs = now();
  await leader.command('SET', 'k', 'v', 'PX', ttlMs);
  leader.crash();
  expect(await cluster.ready()).toBe(fast);
  const lifeMs = (await untilExpired(cluster, 'k')) - sentMs;
  expect(lifeMs).toBeGreaterThanOrEqual(shortestLifeMs);
  expect(lifeMs).toBeLessThan(ttlMs + 50);
});

/** Returns how long a key lives whose stamp arrives too late to correct the next leader's clock. */
async function lifeAfterCatchingUp({ isAnswered }: { isAnswered: boolean }): Promise<number> {
  const { cluster, leader, fast, answerAgain } = await startWithFastFollower();
  cluster.isolate(fast);
  if (isAnswered) answerAgain();
  const sentMs = now();
  await leader.command('SET', 'k', 'v', 'PX', ttlMs);
  await pass(3000);
  cluster.heal();
  await cluster.equalDigest();
  await cluster.changeLeader(fast);
  return (await untilExpired(cluster, 'k')) - sentMs;
}

it('a node that has caught up sets its clock by the leader before it leads', async () => {
  const lifeMs = await lifeAfterCatchingUp({ isAnswered: true });
  expect(lifeMs).toBeGreaterThanOrEqual(shortestLifeMs);
  expect(lifeMs).toBeLessThan(ttlMs + 50);
});

it('a failover shortens a TTL by at most the difference between the wall clocks', async () => {
  const lifeMs = await lifeAfterCatchingUp({ isAnswered: false });
  expect(lifeMs).toBeGreaterThanOrEqual(shortestLifeMs - aheadMs);
  expect(lifeMs).toBeLessThan(shortestLifeMs);
});

it('a lock is reported as lost before it expires early', async () => {
  const cluster = await startCluster();
  hostApplications();
  await speedUpTime(cluster);
  const client = await connect({ servers: cluster.urls });
  const jobs = locks(client, { ttl: ttlMs });
  onTestFinished(() => jobs.close());
  const sentMs = now();
  const { signal } = await jobs.acquire('job');
  let lostMs = Number.POSITIVE_INFINITY;
  signal.addEventListener('abort', () => {
    lostMs = now();
  });
  // Without its client, the lock can't be renewed.
  client.destroy();
  const expiredMs = await untilExpired(cluster, 'lock:job');
  expect(expiredMs - sentMs).toBeLessThan(0.995 * ttlMs);
  expect(lostMs).toBeLessThan(expiredMs);
});
