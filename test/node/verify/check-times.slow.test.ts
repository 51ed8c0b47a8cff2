/** Faults neither delay a check for long, nor cause checks that nobody wants. */
import { expect, it, onTestFinished, vi } from 'vitest';
import { OwnDigest, type OwnDigestOptions } from '../../../src/node/verify/own-digest.js';
import { now, pass, startCluster, until } from '../../harness/scenario/index.js';
import { sicken } from '../health/sicken.js';

it('a leader forgets a request for a check after entries that it has lost', async () => {
  const cluster = await startCluster();
  const { leader } = cluster;
  const operator = await leader.connect();
  // This confirms the login, for which the request would otherwise wait.
  await operator.call('CONFIG', 'GET', 'maxkeys');
  cluster.isolate(leader);
  for (let nth = 0; nth < 30; nth++) {
    void (await leader.connect()).reply('SET', 'lost', 'v'.repeat(300_000));
    await pass(5);
  }
  const { core } = leader.sim;
  expect(core!.lastLogIndex - core!.commitIndex).toBeGreaterThan(10);
  const verified = operator.call('TGCACHE', 'VERIFY');
  await until(() => cluster.nodes.some((node) => node !== leader && node.group.isLeader));
  cluster.heal();
  await verified;
  await cluster.changeLeader(leader);
  await pass(5000);
  expect(JSON.stringify(leader.log).match(/finished a consistency check/g)).toBeNull();
});

it('a check does not wait for the snapshot of a node whose disk hangs', async () => {
  // The state counts as so large that a digest does not fit beside a snapshot.
  const memory = vi
    .spyOn(OwnDigest.prototype as unknown as { hasMemory: boolean }, 'hasMemory', 'get')
    .mockImplementation(function (this: { options: OwnDigestOptions }) {
      return !this.options.snapshotter.isSaving;
    });
  onTestFinished(() => memory.mockRestore());
  const cluster = await startCluster();
  sicken(cluster.node('n3'), 'hung-disk');
  await cluster.node('n3').command('BGSAVE');
  await cluster.leader.command('SET', 'a', 1);
  const fromMs = now();
  const rows = (await cluster.leader.command('TGCACHE', 'VERIFY')) as string[][];
  expect(rows.map(([, result]) => result)).toEqual(['equal', 'equal', 'not checked']);
  expect(now() - fromMs).toBeLessThan(20_000);
});
