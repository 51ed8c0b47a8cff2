/** A released library never reports a write as refused if it has taken effect. */
import { expect, it } from 'vitest';
import type * as current from '../../../../src/client/index.js';
import { hostApplications } from '../../../harness/scenario/applications.js';
import { pass, startCluster, until } from '../../../harness/scenario/index.js';
import { fillUp, freeUp } from '../../../node/health/full-disks.js';
import { loadReleasedLibrary } from './releases.js';

const { connect } = loadReleasedLibrary<typeof current>('0.13.0');

async function connected() {
  const cluster = await startCluster();
  hostApplications();
  const client = await connect({ servers: cluster.urls });
  client.on('error', () => {});
  expect(await client.incr('n')).toBe(1);
  return { cluster, client };
}

it('a write whose reply was lost as the disks filled up returns that reply', async () => {
  const { cluster, client } = await connected();
  const { leader, followers } = cluster;
  const { lastLogIndex } = leader.sim.core!;
  const reply = client.incr('n');
  await until(() => leader.sim.core!.lastLogIndex > lastLogIndex);
  for (const node of cluster.nodes) cluster.cutClients(node);
  await fillUp(cluster.nodes);
  expect(followers[0]!.group.health.space.isMajorityFull).toBe(true);
  leader.crash();
  cluster.heal();
  expect(await reply).toBe(2);
  expect(await client.get('n')).toBe('2');
  await client.close();
});

it('a new write waits for space, and takes effect once', async () => {
  const { cluster, client } = await connected();
  await fillUp(cluster.nodes);
  const reply = client.incr('n');
  await pass(1000);
  expect(await cluster.leader.command('GET', 'n')).toBe('1');
  await freeUp(cluster.nodes);
  expect(await reply).toBe(2);
  await fillUp(cluster.nodes);
  await expect(client.incr('n')).rejects.toThrow('out of disk space');
  expect(await client.del('n')).toBe(1);
  await client.close();
});
