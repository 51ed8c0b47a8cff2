/** The client-side caches of other languages, while the leader is killed and changed. */
import { it, onTestFinished } from 'vitest';
import { CachedReads } from '../../../harness/clients/cached-reads.js';
import { startGo } from '../../../harness/clients/go-kinds.js';
import { redisPyCached } from '../../../harness/clients/redis-py-kinds.js';
import { TestCluster } from '../../../harness/processes/clusters.js';

it.each([
  ['rueidis', ({ addresses }: TestCluster) => startGo('rueidis with its cache', addresses)],
  ['redis-py', (cluster: TestCluster) => redisPyCached(cluster.address('n2'))],
])('%s never returns an older value and ends with the newest values', async (name, start) => {
  const cluster = await TestCluster.start({ set: ['follower-writes=forward'] });
  onTestFinished(() => cluster.destroy());
  const { ask, get, close } = start(cluster);
  const reads = new CachedReads();
  onTestFinished(() => reads.close());
  // HITS returns how many reads its cache has answered.
  reads.add(name, { get, close, hits: () => ask('HITS').then(Number), barrier: () => ask('PING') });
  await reads.throughElections(cluster);
  await reads.judge(name);
});
