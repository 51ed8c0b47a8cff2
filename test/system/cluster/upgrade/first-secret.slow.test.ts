/** Follows the manual's steps for a cluster without a secret. */
import { Cluster } from 'ioredis';
import { afterEach, expect, it, onTestFinished } from 'vitest';
import { type TestCluster, waitFor } from '../../../harness/processes/clusters.js';
import { missing } from '../../../harness/processes/writers.js';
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

/** Writes with a stock client until it is stopped, and records the errors that it sees. */
function startWriter({ addresses }: TestCluster) {
  const client = new Cluster(addresses).on('error', () => {});
  const acknowledged = new Map<string, string>();
  const errors: string[] = [];
  let isRunning = true;
  async function write(): Promise<void> {
    for (let count = 0; isRunning; count++) {
      await client.set(`key:${count}`, count).then(
        () => acknowledged.set(`key:${count}`, `${count}`),
        (error) => errors.push(String(error)),
      );
    }
  }
  const done = write().finally(() => client.disconnect());
  function stop(): Promise<void> {
    isRunning = false;
    return done;
  }
  onTestFinished(stop);
  return { acknowledged, errors, stop };
}

// The last release doesn't start with open peer ports before the first round.
it.each([
  ['loopback', {}, {}],
  ['open', { host }, rounds[0]!],
])('upgrades a cluster with %s ports, and adds its first secret', async (_, ports, first) => {
  let variables = first;
  cluster = await VersionedCluster.start('last', { ...ports, env: () => variables });
  const { nodes } = cluster;
  const writer = startWriter(nodes);
  const load = () => {
    const before = writer.acknowledged.size;
    return waitFor('load', () => writer.acknowledged.size > before + 20 || null);
  };
  for (const round of rounds) {
    variables = round;
    for (const id of nodes.ids) {
      // This waits until all three nodes follow one leader.
      await cluster.replace(id, 'this');
      await load();
    }
  }
  await writer.stop();
  expect(writer.errors).toEqual([]);
  expect(await missing(nodes, writer.acknowledged)).toEqual([]);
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
