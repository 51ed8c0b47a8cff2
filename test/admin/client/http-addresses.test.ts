/** What `cluster status --connect` learns about HTTP from the nodes themselves. */
import { beforeEach, expect, it } from 'vitest';
import { statusOfMembers } from '../../../src/admin/client/status.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { startCluster, startNode } from '../../harness/scenario/index.js';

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
