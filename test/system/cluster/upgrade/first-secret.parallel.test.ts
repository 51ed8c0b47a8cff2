/** Follows the changelog's steps for a 0.14.0 cluster with open peer ports and no secret. */
import { afterEach, expect, it } from 'vitest';
import { waitFor } from '../../../harness/processes/clusters.js';
import { missing, Writers } from '../../../harness/processes/writers.js';
import { VersionedCluster } from './versions.js';

/** This is 127.0.0.1, so nothing is exposed. But nodes don't recognize this form as loopback. */
const host = () => '127.1';
const secret = 'the first secret of this cluster';
const rounds = [
  { TGCACHE_SECOND_CLUSTER_SECRET: secret },
  { TGCACHE_CLUSTER_SECRET: secret, TGCACHE_SECOND_CLUSTER_SECRET: 'none' },
  { TGCACHE_CLUSTER_SECRET: secret },
];

let cluster: VersionedCluster;
afterEach(() => cluster.nodes.destroy());

it('upgrades a cluster and adds its first secret in three rounds, under load', async () => {
  let variables = {};
  cluster = await VersionedCluster.start('0.14.0', { host, env: () => variables });
  const { nodes } = cluster;
  const writers = new Writers(nodes, 2);
  const load = () => {
    const before = writers.acknowledged.size;
    return waitFor('load', () => writers.acknowledged.size > before + 20 || null);
  };
  for (const round of rounds) {
    variables = round;
    for (const id of nodes.ids) {
      // This waits until all three nodes follow one leader.
      await cluster.replace(id, 'this');
      await load();
    }
  }
  await writers.stop();
  expect(await missing(nodes, writers.acknowledged)).toEqual([]);
  await nodes.equalDigest();
});

it('starts a lone node without a secret, but refuses it once its cluster has grown', async () => {
  let variables = {};
  cluster = await VersionedCluster.start('this', { nodes: 1, host, env: () => variables });
  const { nodes } = cluster;
  expect(nodes.log('n1')).toContain('the peer port listens on 127.0.0.1 instead of 127.1:');
  variables = rounds[2]!;
  await cluster.replace('n1', 'this');
  await cluster.join('n2', 'this');
  await nodes.ready();
  await nodes.equalDigest();
  variables = {};
  // Only its log tells n1 about the other member, whereas n2 has --join.
  for (const id of nodes.ids) {
    await cluster.restart(id, 'this');
    expect(await nodes.ending(id)).toBe(2);
    expect(nodes.log(id)).toContain('would let anyone join the cluster');
  }
});
