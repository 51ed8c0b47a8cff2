/** What `cluster status` reports through a proxy, and about a node with the wrong secret. */
import { once } from 'node:events';
import net from 'node:net';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { followersFirst, rankedNodes, statusOfMembers } from '../../../src/admin/client/status.js';
import { findingsIn } from '../../../src/admin/client/status-findings.js';
import { freePorts, TestCluster, waitFor } from '../../harness/processes/clusters.js';

const login = { password: '' };
let cluster: TestCluster;
let mistyped: string | null = null;

beforeAll(async () => {
  const httpPorts = await freePorts(3);
  cluster = await TestCluster.start({
    setPerNode: (id) => [`cluster-secret=the-${id === mistyped ? 'wrong' : 'right'}-secret-0123`],
    httpPort: (id) => httpPorts[Number(id.slice(1)) - 1]!,
  });
});
afterAll(() => cluster?.destroy());

it('lists each node once, at its own address, through a proxy', async () => {
  const leader = cluster.address(await cluster.ready());
  const proxy = net.createServer((socket) => {
    const onward = net.connect(leader).on('error', () => socket.destroy());
    socket
      .on('error', () => onward.destroy())
      .pipe(onward)
      .pipe(socket);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  const { port } = proxy.address() as net.AddressInfo;
  const nodes = await statusOfMembers([{ host: '127.0.0.1', port }], login);
  proxy.close();
  expect(nodes.map(({ node, address }) => `${node} ${address}`).sort()).toEqual(
    cluster.ids.map((id) => `${id} 127.0.0.1:${cluster.port(id)}`),
  );
});

it("ignores another cluster's node at a member's own address, as behind a tunnel", async () => {
  await cluster.ready();
  const env = () => ({ TGCACHE_CLIENT_ADVERTISE: `127.0.0.1:${cluster.port('n1')}` });
  const remote = await TestCluster.start({ nodes: 1, env });
  onTestFinished(() => remote.destroy());
  const tunnel = remote.address(await remote.ready());
  expect(await rankedNodes([tunnel], login, followersFirst)).toEqual([tunnel]);
});

it('blames the secret only while a node is running with the wrong one', async () => {
  const leader = cluster.address(await cluster.ready());
  const id = (await cluster.followers())[0]!;
  const untilProblems = (what: string, isExpected: (text: string) => boolean) =>
    waitFor(what, async () => {
      const about = findingsIn(await statusOfMembers([leader], login)).filter(
        ({ node }) => node === id,
      );
      const text = about.map(({ cause, remedy }) => `${cause} ${remedy}`).join('\n');
      return isExpected(text) ? text : null;
    });
  await cluster.terminate(id);
  mistyped = id;
  cluster.restart(id);
  const text = await untilProblems('the refusal', (found) =>
    /reach a leader.*\n.*secret/.test(found),
  );
  expect(text).toContain('the cluster-secret does not match');
  expect(text).not.toMatch(/network|CPU|disk/);
  await cluster.kill(id);
  await untilProblems(
    'a stopped node',
    (found) => /unreachable/.test(found) && !/secret/.test(found),
  );
  mistyped = null;
  cluster.restart(id);
  await untilProblems('no problems', (found) => !/unreachable|secret/.test(found));
});
