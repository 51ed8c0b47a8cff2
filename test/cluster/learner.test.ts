/** A learner in a distant region: it holds all data, answers reads there, and never gets a vote. */

import { connect } from 'tgcache';
import { expect, it } from 'vitest';
import { hostApplications } from '../harness/scenario/applications.js';
import { type ScenarioNode, startCluster, waitFor } from '../harness/scenario/index.js';

it('answers clients of its region from its own data, also without the others', async () => {
  const cluster = await startCluster({ set: { 'replica-reads': 'local' } });
  const learner = cluster.place({ ...cluster.joining(), learner: 'yes', zone: 'far' });
  await learner.start();
  const fields = (node: ScenarioNode) =>
    node
      .info('raft')
      .then((info) => [info.get('voters'), info.get('learners'), info.get('spares')]);
  const wanted = ['n1,n2,n3', 'n4', ''];
  await waitFor(
    'the learner',
    async () => (await fields(learner)).join() === wanted.join() || null,
  );

  learner.crash();
  await learner.start();
  await cluster.ready();
  await cluster.equalDigest();
  expect(await fields(cluster.leader)).toEqual(wanted);

  hostApplications();
  const servers = [cluster.node('n1').url];
  const client = await connect({ servers, zone: 'far', readonly: true });
  try {
    await waitFor('the node of the region', async () =>
      (await client.info('raft')).includes('node_id:n4') ? true : null,
    );
    for (let count = 1; count <= 20; count++) {
      expect(await client.incr('n')).toBe(count);
      expect(await client.get('n')).toBe(`${count}`);
    }
    for (const node of cluster.nodes) if (node !== learner) node.crash();
    expect(await client.get('n')).toBe('20');
  } finally {
    client.destroy();
  }
});
