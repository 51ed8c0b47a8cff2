/** What `cluster status --connect` learns about the members from the nodes themselves. */
import { beforeEach, expect, it } from 'vitest';
import { statusOfMembers } from '../../../src/admin/client/status.js';
import { findingsIn } from '../../../src/admin/client/status-findings.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startCluster, startNode } from '../../harness/scenario/index.js';
import { startShards } from '../../harness/scenario/shards.js';

beforeEach(hostApplications);

async function addressesAt({ port }: { readonly port: number }) {
  const nodes = await statusOfMembers([{ host: '127.0.0.1', port }], { password: '' });
  return nodes.map(({ http }) => http).sort();
}

it('has the HTTP address of each member', async () => {
  const { leader } = await startCluster();
  expect(await addressesAt(leader)).toEqual([1, 2, 3].map((nth) => `127.0.0.1:800${nth}`));
});

it('has none for a node without HTTP', async () => {
  expect(await addressesAt(await startNode({ 'http-listen': 'off' }))).toEqual([null]);
});

it.each([
  ['a cluster', () => startCluster()],
  ['a shard', async () => (await startShards(2))[1]],
])('names a dead member of %s, and reports it once', async (_, start) => {
  const cluster = await start();
  const [dead] = cluster.followers;
  dead!.crash();
  await pass(30_000);
  const address = { host: '127.0.0.1', port: cluster.leader.port };
  const nodes = await statusOfMembers([address], { password: '' });
  expect(nodes.filter(({ role }) => role === 'no answer')).toMatchObject([{ node: dead!.id }]);
  expect(findingsIn(nodes)).toMatchObject([{ check: 'unreachable', node: dead!.id }]);
});
