/** An idle node lets go of most of its log in memory, and still serves a follower that lags. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { limits } from '../../src/limits.js';
import { nodeLimits } from '../../src/node/limits.js';
import { RaftLog } from '../../src/raft/log.js';
import { pass, startCluster } from '../harness/scenario/index.js';

it('the log in memory shrinks only after writes have ended', async () => {
  const evict = vi.spyOn(RaftLog.prototype, 'evict');
  onTestFinished(() => evict.mockRestore());
  const cluster = await startCluster({ nodes: 3 });
  const [follower] = cluster.followers;
  await follower!.crash();
  for (let key = 0; key < 12; key++) {
    await cluster.leader.command('SET', `k${key}`, 'v'.repeat(100_000));
    await pass(limits.idleBuffersMs / 4);
  }
  const logs = new Set(evict.mock.contexts.slice(-6) as RaftLog[]);
  const sizes = () => [...logs].map(({ bytes }) => bytes);
  expect(sizes().filter((bytes) => bytes > 1_200_000)).toHaveLength(2);
  await pass(2 * limits.idleBuffersMs);
  expect(Math.max(...sizes())).toBeLessThanOrEqual(nodeLimits.idleLogWindowBytes);
  await cluster.leader.command('SET', 'later', 'v'.repeat(100_000));
  await follower!.start();
  await cluster.equalDigest();
  expect(follower!.machine.keyspace.size).toBe(13);
});
