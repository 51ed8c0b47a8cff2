/** Who may look at the nodes and change the members, and how a change gets to the leader. */
import { beforeEach, expect, it, vi } from 'vitest';
import type { MemberOutcome } from '../../../src/group/membership.js';
import {
  type Cluster,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';

let cluster: Cluster;
/** A follower, which gets the requests. */
let node: ScenarioNode;

beforeEach(async () => {
  cluster = await startCluster();
  node = cluster.node('n2');
  await node.command('ACL', 'SETUSER', 'looks', 'on', '>s', '-@all', '+cluster|nodes');
  await node.command('ACL', 'SETUSER', 'none', 'on', '>s', '-@all');
  await cluster.place({}).start();
});

const members = () => cluster.leader.sim.core!.configuration;
const memberIds = () => members().members.map(({ id }) => id);

function as(user: string) {
  return { authorization: `Basic ${Buffer.from(`${user}:s`).toString('base64')}` };
}

const member = JSON.stringify({ id: 'n4', address: '127.0.0.1:17004' });
const addition = { body: member };

it.each([
  ['looks', 200, 403],
  ['none', 403, 403],
])('%s: looks %i, changes %i', async (user, look, change) => {
  const headers = as(user);
  for (const path of ['/v1/cluster/nodes', '/v1/cluster/leaders']) {
    expect((await node.http('GET', path, { headers })).status).toBe(look);
  }
  const { status } = await node.http('POST', '/v1/cluster/members', { headers, body: member });
  expect([status, memberIds()]).toEqual([change, ['n1', 'n2', 'n3']]);
});

async function change(method: string, path: string, body = ''): Promise<void> {
  const answer = await node.http(method, `/v1/cluster/${path}`, { body });
  expect([answer.status, answer.body.toString()]).toEqual([204, '']);
}

it('forwards the addition of a voter and its removal to the leader', async () => {
  await change('POST', 'members', member);
  await until(() => members().voters.includes('n4'));
  await cluster.ready();
  await change('DELETE', 'members/n4');
  expect(memberIds()).toEqual(['n1', 'n2', 'n3']);
});

it('forwards the promotion of a learner to the leader', async () => {
  await cluster.leader.command('TGCACHE', 'MEMBER', 'ADD', 'n4', '127.0.0.1:17004', 'LEARNER');
  await cluster.ready();
  expect(members().voters).toEqual(['n1', 'n2', 'n3']);
  await change('POST', 'members/n4/promote');
  expect(members().voters).toEqual(['n1', 'n2', 'n3', 'n4']);
});

it.each([
  ['{"id": "n3"}', /^n3$/],
  ['', /^n[23]$/],
])('forwards the transfer %j to the leader', async (body, leader) => {
  await change('POST', 'leader', body);
  expect(cluster.leader.id).toMatch(leader);
});

it('the leader checks the permissions again', async () => {
  // The follower acts as if it still had older rules, by which the user may change members.
  const rules = node.server.acl.find('none')!;
  vi.spyOn(rules, 'check').mockReturnValue(null);
  const ask = vi.spyOn(node.server.peerRpc, 'call');
  const headers = as('none');
  const answer = await node.http('POST', '/v1/cluster/members', { headers, body: member });
  expect([answer.status, memberIds()]).toEqual([403, ['n1', 'n2', 'n3']]);
  expect(ask.mock.calls.map(([to, about]) => `${to} ${about}`)).toEqual(['n1 member-order']);
});

it.each<[MemberOutcome, number]>([
  [{ kind: 'error', text: 'ERR n4 is no member' }, 400],
  [{ kind: 'error', text: 'UNCERTAIN it was not committed in time' }, 504],
  [{ kind: 'error', text: 'TRYAGAIN another change is under way' }, 503],
])('tells what the leader says: %j', async (outcome, status) => {
  vi.spyOn(cluster.leader.sim.membership!, 'add').mockResolvedValue(outcome);
  expect((await node.http('POST', '/v1/cluster/members', addition)).status).toBe(status);
});

it('reports an unknown result if the leader does not answer', async () => {
  const { leader } = cluster;
  const membership = leader.sim.membership!;
  const add = membership.add.bind(membership);
  vi.spyOn(membership, 'add').mockImplementation((...order) => {
    leader.pause();
    return add(...order);
  });
  expect((await node.http('POST', '/v1/cluster/members', addition)).status).toBe(504);
});

it('names the leader if it is not connected to it', async () => {
  vi.spyOn(node.server.peerRpc, 'isConnected').mockReturnValue(false);
  const { status, body } = await node.http('POST', '/v1/cluster/members', addition);
  expect([status, JSON.parse(body.toString()).error]).toEqual([
    421,
    'n1 is the leader, but this node cannot forward requests to it',
  ]);
});
