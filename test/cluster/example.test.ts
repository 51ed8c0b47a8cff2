/** The scenario that test/README.md shows. */
import { expect, it } from 'vitest';
import { pass, startCluster } from '../harness/scenario/index.js';

it('a worker gets its job although the leader dies while it waits', async () => {
  const cluster = await startCluster();
  const worker = await cluster.node('n2').connect();
  const job = worker.call('BLPOP', 'jobs', 0);
  await pass(5000);

  cluster.leader.crash();
  await cluster.ready();
  await cluster.node('n3').command('RPUSH', 'jobs', 'j1');

  expect(await job).toEqual(['jobs', 'j1']);
});
