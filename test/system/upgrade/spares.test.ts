/** Spares in a cluster with a node of a release that does not know them. */
import { afterEach, expect, it } from 'vitest';
import { waitFor } from '../harness.js';
import { VersionedCluster } from './versions.js';

let cluster: VersionedCluster | null = null;
afterEach(() => cluster?.nodes.destroy());

it('a spare replaces a lost member, and the older node follows', async () => {
  const set = ['election-timeout-ms=400', 'heartbeat-interval-ms=50'];
  cluster = await VersionedCluster.start('0.2.0', { set });
  const { nodes } = cluster;
  const field = (name: string, value: string, id = 'n1') =>
    waitFor(`${name}:${value} at ${id}`, async () =>
      (await nodes.raft(id)).get(name) === value ? true : null,
    );
  // A leader that does not know spares leaves the new node outside, and gives it no vote.
  await cluster.join('n4', 'this', ['--spare']);
  await waitFor('its request', () => nodes.log('n4').includes('asking to join') || null);
  expect((await nodes.raft(await nodes.leader())).get('learners')).toBe('');

  await cluster.restart('n1', 'this');
  await cluster.restart('n2', 'this');
  await cluster.lead('n1');
  await field('spares', 'n4');
  await nodes.command('n1', 'CONFIG', 'SET', 'replace-after', '2');
  await nodes.command('n1', 'SET', 'k', 'v');
  await nodes.kill('n2');
  await field('voters', 'n1,n3,n4');
  await field('voters', 'n1,n3,n4', 'n3');
  expect(await nodes.command('n1', 'SET', 'k', 'w')).toBe('OK');

  nodes.restart('n2');
  await field('spares', 'n2');
  await nodes.equalDigest();
});
