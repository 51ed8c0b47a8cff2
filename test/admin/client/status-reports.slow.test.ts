/** `cluster status` must tell a broken cluster from one that it couldn't inspect. */
import { beforeEach, expect, it } from 'vitest';
import { statusTable } from '../../../cmd/status-table.js';
import { judgeStatus, summaryOf, withProblems } from '../../../cmd/status-verdict.js';
import { leadershipIn } from '../../../src/admin/client/leadership.js';
import {
  type NodeStatus,
  statusOfMembers,
  unjoinedMembers,
} from '../../../src/admin/client/status.js';
import { version } from '../../../src/version.js';
import { hostApplications } from '../../harness/scenario/applications.js';
import { pass, startCluster, until } from '../../harness/scenario/index.js';
import { down, follower } from './statuses.js';

beforeEach(hostApplications);

async function statusAt({ port }: { readonly port: number }, password = '') {
  const asked = await statusOfMembers([{ host: '127.0.0.1', port }], { password });
  const nodes = [...asked, ...(await unjoinedMembers(asked, { password }))];
  const summary = summaryOf(nodes);
  const text = withProblems(statusTable(nodes, false), nodes);
  return { ...summary, text, check: () => judgeStatus([summary], true) };
}

it('names stuck queues, but only to users who may see them', async () => {
  const { leader } = await startCluster();
  for (const queue of [Buffer.from('mail:ü').toString('latin1'), 'payroll']) {
    await leader.command('BLPOP', queue, 0.5);
    await leader.command('RPUSH', queue, 'j1', 'j2');
    await leader.command('BLPOP', queue, 1);
  }
  await leader.command('XGROUP', 'CREATE', 'events', 'audit\x1b', '$', 'MKSTREAM');
  await leader.command('XADD', 'events', '*', 'a', 'b');
  await pass(leader.settings.number('queue-stuck-ms') + 25_000);
  const { text } = await statusAt(leader);
  for (const name of ["'mail:ü'", "'payroll'", "group 'audit%1B' of 'events'"]) {
    expect(text).toContain(name);
  }
  await leader.command('ACL', 'SETUSER', 'default', 'resetkeys', '~mail:*');
  expect((await statusAt(leader)).text).toContain("no active workers, including 'mail:ü'. ");
});

it('reports repeated failed logins for a while, without failing the check', async () => {
  const { leader } = await startCluster();
  const client = await leader.connect();
  const fail = () => client.call('AUTH', 'app', 'wrong').catch((error) => error);
  for (let attempt = 1; attempt < 10; attempt++) await fail();
  expect((await statusAt(leader)).notices).toEqual([]);
  await fail();
  const status = await statusAt(leader);
  expect(status.notices).toMatchObject([{ check: 'failed-logins', nodes: ['n1'] }]);
  expect(status.check).not.toThrow();
  await pass(300_000);
  expect((await statusAt(leader)).notices).toEqual([]);
});

it('reports an unknown state, not an outage, if the only given node is down', async () => {
  const cluster = await startCluster();
  const [dead] = cluster.followers;
  dead!.crash();
  const status = await statusAt(dead!);
  expect(status.leadership).toBe('unknown');
  expect(status.findings.map(({ check }) => check)).toEqual(['unreachable']);
  expect(status.text).not.toMatch(/no leader|writes fail/i);
  expect(status.check).toThrow(/^no node responded, so the cluster's state is unknown/);
});

it("reports an unknown state if the leader's client port can't be reached", async () => {
  const cluster = await startCluster();
  cluster.cutClients(cluster.leader);
  const status = await statusAt(cluster.followers[0]!);
  expect(status.text).not.toMatch(/no leader|writes fail/i);
  expect(status.check).toThrow(/reports that n1 is the leader.*state is unknown/);
});

it('allows for a leader among the silent nodes if only a minority responds', async () => {
  const cluster = await startCluster();
  const [first, survivor] = cluster.followers;
  for (const node of [cluster.leader, first!]) node.crash();
  await pass(10_000);
  const status = await statusAt(survivor!);
  expect(status.findings[0]).toMatchObject({
    check: 'no-leader',
    cause: expect.stringMatching(/^No leader is reachable from n3.*may still be serving/),
  });
  expect(status.check).toThrow('the state of n1, n2 is unknown');
});

const alone = { ...follower, leader: null };
const silent = { ...down, role: 'no answer', connectionError: 'connection refused' } as const;
it.each<[string, string, NodeStatus[]]>([
  ['a majority has no leader', 'none', [alone, { ...alone, node: 'n2' }, silent]],
  ['a majority is known to be stopped', 'none', [follower, { ...down, node: 'n2' }, down]],
  ['the only node that responds is loading', 'unknown', [{ ...alone, loading: 40 }]],
  ['only a learner responds', 'unreachable', [{ ...alone, role: 'learner' }, silent]],
  [
    'a node refuses the login',
    'unknown',
    [alone, { ...down, role: 'refused', refusal: 'NOAUTH x' }],
  ],
])('if %s, the leadership is %s', (_, state, nodes) => {
  expect(leadershipIn(nodes).state).toBe(state);
});

it("counts the keys in all databases, and shows each node's version", async () => {
  const { leader } = await startCluster();
  const client = await leader.connect();
  for (const database of [0, 1, 15]) {
    await client.call('SELECT', database);
    await client.call('SET', 'k', 'v');
  }
  await pass(1000);
  const status = await statusAt(leader);
  expect(status.nodes).toMatchObject(new Array(3).fill({ keys: 3, version }));
  expect(status.text).toMatch(new RegExp(` http +version\\n.*:8001 +${version}\\n`));
});

it('lists a member that has never connected, without failing the check', async () => {
  const cluster = await startCluster();
  await cluster.leader.command('TGCACHE', 'MEMBER', 'ADD', 'n4', '127.0.0.1:17999');
  await pass(45_000);
  const status = await statusAt(cluster.followers[0]!);
  expect(status.text).toMatch(/^n4 +unjoined( +-){10}$/m);
  expect(status.notices).toMatchObject([{ check: 'unjoined-member', nodes: ['n4'] }]);
  expect(status.check).not.toThrow();
});

it("doesn't call members unjoined just because the user can't list their addresses", async () => {
  const { leader } = await startCluster();
  await leader.command('ACL', 'SETUSER', 'default', '-cluster');
  const status = await statusAt(leader);
  expect([status.nodes.length, status.notices]).toEqual([1, []]);
});

it('works for a user who may only read the INFO sections that 0.11.0 needed', async () => {
  const { leader } = await startCluster();
  const sections = 'raft memory keyspace clients persistence replication findings notices cluster';
  const rules = sections.split(' ').map((section) => `+info|${section}`);
  expect(await leader.command('ACL', 'SETUSER', 'default', '-info', ...rules)).toBe('OK');
  await pass(1000);
  const status = await statusAt(leader);
  expect(status.nodes.map(({ role }) => role)).toEqual(['leader', 'follower', 'follower']);
  expect(status.check).not.toThrow();
});

it('points out that only some nodes need a password, without failing the check', async () => {
  const cluster = await startCluster({
    set: (id) => ({ requirepass: id === 'n1' ? 'secret' : '' }),
  });
  const status = await statusAt(cluster.leader, 'secret');
  expect(status.notices).toMatchObject([{ check: 'mixed-passwords', nodes: ['n2', 'n3'] }]);
  expect(status.check).not.toThrow();
  expect((await statusAt(cluster.leader)).text).toMatch(/REQUIREPASS.*secrets\. Fix that/);

  await cluster.followers[0]!.command('CONFIG', 'SET', 'requirepass', 'secret');
  await until(() => cluster.nodes.every(({ server }) => !server.acl.defaultIsOpen));
  expect((await statusAt(cluster.leader, 'secret')).notices).toEqual([]);
});
