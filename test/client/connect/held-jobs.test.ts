/** Jobs whose replies are lost reach the client of `connect`, however many answers are stored. */
import { connect } from 'tgcache';
import { expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startCluster, waitFor } from '../../harness/scenario/index.js';
import { useLimits } from '../../harness/sim/profile.js';

it('pipelined pops get their jobs although their node dies with the replies', async () => {
  onTestFinished(useLimits({ onceBytesMax: 200 }));
  const cluster = await startCluster();
  hostApplications();
  const node = cluster.node('n2');
  const client = await connect({ servers: cluster.urls, preferred: node.url });
  onTestFinished(() => client.destroy());
  const isThere = async () => (await client.info('raft')).includes('node_id:n2');
  await waitFor('the preferred node', async () => (await isThere()) || null);
  const jobs = ['a', 'b', 'c'].map((name) => name.repeat(300));
  await client.rPush('jobs', jobs.slice(1));

  const taken = Promise.all([
    client.blPop('first', 0).then((reply) => reply?.element),
    client.lPop('jobs'),
    client.lPop('jobs'),
    client.incr('count'),
  ]);
  await pass(100);
  cluster.cutClients(node);
  await cluster.leader.command('RPUSH', 'first', jobs[0]!);
  await waitFor('the last command', () => cluster.leader.command('GET', 'count'));
  node.crash();

  expect(await taken).toEqual([...jobs, 1]);
});
