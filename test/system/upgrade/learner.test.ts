/** A node with --learner in a cluster of a release that does not know this option. */
import { afterEach, expect, it } from 'vitest';
import { waitFor } from '../harness.js';
import { VersionedCluster } from './versions.js';

let cluster: VersionedCluster | null = null;
afterEach(() => cluster?.nodes.destroy());

it('an older leader gives it no vote, and adds it on request', async () => {
  cluster = await VersionedCluster.start('0.2.0');
  const { nodes } = cluster;
  await cluster.join('n4', 'this', ['--learner']);
  await waitFor('its request', () => nodes.log('n4').includes('asking to join') || null);
  const leader = await nodes.leader();
  expect((await nodes.raft(leader)).get('learners')).toBe('');

  const { peerAddress } = nodes.node('n4');
  await nodes.command(leader, 'TGCACHE', 'MEMBER', 'ADD', 'n4', peerAddress, 'LEARNER');
  await nodes.command(leader, 'SET', 'k', 'v');
  await nodes.equalDigest();
  const info = await nodes.raft('n4');
  expect([info.get('voters'), info.get('learners')]).toEqual(['n1,n2,n3', 'n4']);
});
