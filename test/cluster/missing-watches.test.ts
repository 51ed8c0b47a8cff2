/** WATCH on a missing key, which another node's client creates and deletes. */
import { expect, it, onTestFinished } from 'vitest';
import { encode, pass, startCluster } from '../harness/scenario/index.js';
import { useLimits } from '../harness/sim/profile.js';

const underLock = [['MULTI'], ['SET', 'lock', 1], ['INCR', 'balance'], ['DEL', 'lock'], ['EXEC']];

it.each([
  ['came and went', underLock, '*-1\r\n'],
  [
    'was only deleted and fenced',
    [
      ['DEL', 'lock'],
      ['TGCACHE', 'FENCE', ''],
    ],
    '*1\r\n+OK\r\n',
  ],
])('a follower that is behind gets the right outcome if the key %s', async (_, change, reply) => {
  const cluster = await startCluster();
  const [leader, follower] = [cluster.leader, cluster.node('n2')];
  const [watcher, holder] = [await follower.connect(), await leader.connect()];
  await watcher.call('WATCH', 'lock');
  cluster.links.clog(leader.id, follower.id, 200);
  await holder.pipeline(change);
  watcher.send(encode('MULTI') + encode('SET', 'balance', '10') + encode('EXEC'));
  await pass(500);
  expect(watcher.received).toBe(`+OK\r\n+QUEUED\r\n${reply}`);
  await cluster.equalDigest();
});

it('EXEC aborts if the key came and went in entries that a snapshot replaced', async () => {
  onTestFinished(useLimits({ logTailBytes: 0, logWindowBytesMax: 100_000 }));
  const cluster = await startCluster({ set: { 'snapshot-threshold-bytes': '64kb' } });
  const [leader, follower] = [cluster.leader, cluster.node('n2')];
  const [watcher, holder] = [await follower.connect(), await leader.connect()];
  await watcher.call('WATCH', 'lock');
  const keyspace = follower.group.keyspace();
  cluster.isolate(follower);
  await holder.pipeline(underLock);
  for (let nth = 0; nth < 10; nth++) await holder.call('SET', 'long', 'x'.repeat(400_000));
  await pass(4000);
  cluster.heal();
  await cluster.equalDigest();
  expect(follower.group.keyspace() === keyspace).toBe(false);
  expect((await watcher.pipeline([['MULTI'], ['SET', 'balance', 10], ['EXEC']])).at(-1)).toBeNull();
});
