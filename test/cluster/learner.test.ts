/** A learner in a distant region: it holds all data, answers reads there, and never gets a vote. */
import { connect } from 'tgcache';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { TestCluster, waitFor } from '../system/harness.js';

let cluster: TestCluster;
beforeAll(async () => {
  // Old reads shall work for the whole test.
  cluster = await TestCluster.start({ set: ['replica-reads=local', 'max-staleness-ms=600000'] });
  await cluster.place('n4', [...cluster.joining(), '--learner', '--zone', 'far']);
  cluster.restart('n4');
});
afterAll(() => cluster?.destroy());

it('answers clients of its region from its own data, also without the others', async () => {
  const fields = (id: string) =>
    cluster.raft(id).then((info) => [info.get('voters'), info.get('learners'), info.get('spares')]);
  const wanted = ['n1,n2,n3', 'n4', ''];
  await waitFor('the learner', async () => (await fields('n4')).join() === wanted.join() || null);

  await cluster.kill('n4');
  cluster.restart('n4');
  await cluster.equalDigest();
  expect(await fields(await cluster.leader())).toEqual(wanted);

  const { host, port } = cluster.address('n1');
  const servers = [`redis://${host}:${port}`];
  const client = await connect({ servers, zone: 'far', readonly: true });
  try {
    await waitFor('the node of the region', async () =>
      (await client.info('raft')).includes('node_id:n4') ? true : null,
    );
    for (let count = 1; count <= 20; count++) {
      expect(await client.incr('n')).toBe(count);
      expect(await client.get('n')).toBe(`${count}`);
    }
    await Promise.all(['n1', 'n2', 'n3'].map((id) => cluster.kill(id)));
    expect(await client.get('n')).toBe('20');
  } finally {
    client.destroy();
  }
});
