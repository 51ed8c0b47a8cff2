/** What `cluster status --connect` learns about the members from the nodes themselves. */
import { beforeEach, describe, expect, it } from 'vitest';
import { followersFirst, rankedNodes, statusOfMembers } from '../../../src/admin/client/status.js';
import { findingsIn } from '../../../src/admin/client/status-findings.js';
import { nodesOfShards, shardStatus } from '../../../src/admin/shards/shards.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, scenario, startCluster, startNode } from '../../harness/scenario/index.js';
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

describe("the installed node's password", () => {
  const password = 'hush-password';
  const set = { requirepass: password };
  const login = { password, isInstalled: true };
  const addressOf = ({ port }: { readonly port: number }) => ({ host: '127.0.0.1', port });

  it("isn't sent to whatever answers at a lost member's address", async () => {
    const cluster = await startCluster({ set });
    const [kept, lost] = cluster.followers;
    lost!.crash();
    await pass(10_000);
    let received = '';
    const stranger = scenario().network.createServer({}, (socket) => {
      socket.on('data', (bytes) => {
        received += bytes;
        socket.end();
      });
    });
    await new Promise<void>((resolve) => stranger.listen(lost!.port, '127.0.0.1', resolve));
    const given = [addressOf(cluster.leader)];
    expect(await statusOfMembers(given, login)).toMatchObject([
      { role: 'leader' },
      { node: kept!.id, role: 'follower' },
      { node: lost!.id, role: 'no answer' },
    ]);
    expect(await rankedNodes(given, login, followersFirst)).toEqual([addressOf(kept!), ...given]);
    expect(received).toBe('');
    await statusOfMembers(given, { password });
    expect(received).toContain(password);
  });

  it('is still sent to a member that is connected but unhealthy', async () => {
    const cluster = await startCluster({ set });
    const [, sick] = cluster.followers;
    const client = await cluster.leader.connect();
    await client.call('AUTH', password);
    sick!.disk.hold();
    await client.call('SET', 'k', 'v');
    await pass(20_000);
    expect(await client.call('CLUSTER', 'NODES')).toContain('fail');
    const nodes = await statusOfMembers([addressOf(cluster.leader)], login);
    expect(nodes.map(({ role }) => role)).toEqual(['leader', 'follower', 'follower']);
  });

  it("isn't sent to another shard's lost nodes", async () => {
    const [own, other] = await startShards(2);
    const found = { addresses: [addressOf(own.leader)], password: '', isInstalled: true };
    const finder = { find: () => found, isGuess: false };
    const addressesOfOther = async () => {
      await pass(10_000);
      const { shards } = await shardStatus(finder);
      return nodesOfShards(finder, shards.find(({ name }) => name === 'b')!).find().addresses;
    };
    other.node('n3').crash();
    expect(await addressesOfOther()).toEqual(other.nodes.slice(0, 2).map(addressOf));
    for (const node of other.nodes.slice(0, 2)) node.crash();
    await expect(addressesOfOther()).rejects.toThrow("couldn't get the status of shard b");
  });
});
