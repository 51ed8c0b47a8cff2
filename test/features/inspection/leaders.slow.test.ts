/** /v1/cluster/leaders: one story at all nodes, whatever ended a leader, and after restarts. */

import { beforeEach, expect, it } from 'vitest';
import type { Leaders, LeaderTerm } from '../../../src/features/inspection/shapes/leaders.js';
import type { ClusterNodes } from '../../../src/features/inspection/shapes/nodes.js';
import {
  type Cluster,
  pass,
  type ScenarioNode,
  startCluster,
  waitFor,
} from '../../harness/scenario/index.js';
import { getJson } from '../http/requests.js';

let cluster: Cluster;
beforeEach(async () => {
  cluster = await startCluster();
});

const get = <T>(id: string, path: string) => getJson<T>(cluster.node(id), `/v1/cluster/${path}`);

/** The entry of the first leader after a term, once all running nodes report the same. */
function leaderAfter(term: number, fits = (_: LeaderTerm) => true): Promise<LeaderTerm> {
  return waitFor(`the leader after term ${term}`, async () => {
    const running = cluster.nodes.filter(({ isRunning }) => isRunning);
    const told = await Promise.all(running.map(({ id }) => get<Leaders>(id, 'leaders')));
    const [first, ...others] = told.map(({ terms }) => JSON.stringify(terms));
    const next = told[0]!.terms.filter((each) => each.term > term).at(-1);
    const isSame = others.every((other) => other === first);
    return isSame && next !== undefined && fits(next) ? next : null;
  });
}

/** The entry of the present leader. */
function presentLeader(): Promise<LeaderTerm> {
  return waitFor('the entry of the leader', async () => {
    const leader = (await cluster.ready()).id;
    const newest = (await get<Leaders>(leader, 'leaders')).terms[0];
    return newest?.leader === leader ? newest : null;
  });
}

it('begins with the first leader', async () => {
  const { why, votes } = await leaderAfter(0);
  expect(why).toEqual({ kind: 'first' });
  expect(votes.map(({ node }) => node)).toEqual(['n1', 'n2', 'n3']);
});

it('reports that a leader was killed, also after it returned', async () => {
  const { leader: killed, term } = await presentLeader();
  const killedAtMs = cluster.leader.wallMs;
  cluster.node(killed).crash();
  const told = await leaderAfter(term);
  expect(told.why).toMatchObject({ kind: 'silent', node: killed });
  expect(told.withoutWritesMs).toBeGreaterThan(0);
  expect(told.withoutWritesMs).toBeLessThan(500);
  // Those who had sent writes to it lost their connection, and it can tell nobody.
  expect(told.notKnown).toBe(null);
  expect(told.votes).toContainEqual({ node: killed, answer: 'none' });
  expect(told.votes).toContainEqual({ node: told.leader, answer: 'for' });
  const { nodes } = await get<ClusterNodes>(told.leader, 'nodes');
  const lost = nodes.find(({ id }) => id === killed)!;
  expect(lost.says).toBe(null);
  expect(Math.abs(lost.silentSince! - killedAtMs)).toBeLessThanOrEqual(150);
  await cluster.node(killed).start();
  await cluster.ready();
  expect(await leaderAfter(term)).toEqual(told);
});

it('does not take the election of a leader for a contact with a node that is down', async () => {
  const [down, next] = cluster.followers as [ScenarioNode, ScenarioNode];
  const killedAtMs = down.wallMs;
  down.crash();
  await pass(2000);
  await cluster.changeLeader(next);
  const { nodes } = await get<ClusterNodes>(next.id, 'nodes');
  const { silentSince } = nodes.find(({ id }) => id === down.id)!;
  expect(Math.abs(silentSince! - killedAtMs)).toBeLessThanOrEqual(150);
});

it('reports that a leader was paused', async () => {
  const { leader: paused, term } = await presentLeader();
  cluster.node(paused).pause();
  await cluster.ready();
  cluster.node(paused).resume();
  expect((await leaderAfter(term)).why).toMatchObject({ kind: 'silent', node: paused });
});

it('counts writes with an unknown outcome after a majority was lost', async () => {
  const { leader: before, term } = await presentLeader();
  const others = cluster.followers;
  for (const node of others) node.pause();
  const writes = Array.from({ length: 5 }, (_, at) =>
    cluster.node(before).command('SET', `open:${at}`, 'x').then(String, String),
  );
  const unknown = (await Promise.all(writes)).filter((text) => text.includes('UNCERTAIN')).length;
  expect(unknown).toBe(5);
  for (const node of others) node.resume();
  const told = await leaderAfter(term, ({ notKnown }) => notKnown !== null);
  const kind = told.leader === before ? 'cut-off' : 'silent';
  expect(told).toMatchObject({ why: { kind, node: before }, notKnown: unknown });
});

it('reports a planned stop, without uncertain writes', async () => {
  const { leader: before, term } = await presentLeader();
  await cluster.node(before).stop();
  await cluster.node(before).start();
  const told = await leaderAfter(term);
  expect(told).toMatchObject({ why: { kind: 'handed-over', node: before }, notKnown: 0 });
  expect(told.withoutWritesMs).toEqual(expect.any(Number));
});

it('remembers all leaders when all nodes restart', async () => {
  await cluster.changeLeader();
  const { leader } = await presentLeader();
  const { terms } = await get<Leaders>(leader, 'leaders');
  const killedAt = cluster.leader.wallMs;
  for (const node of cluster.nodes) node.crash();
  await pass(5000);
  await Promise.all(cluster.nodes.map((node) => node.start()));
  const told = await leaderAfter(terms[0]!.term, ({ withoutWritesMs }) => withoutWritesMs !== null);
  expect(told.why).toEqual({ kind: 'restarted' });
  // All of the time in which no node ran counts.
  expect(told.withoutWritesMs).toBeGreaterThanOrEqual(told.since - killedAt);
  const now = await get<Leaders>(leader, 'leaders');
  const known = ({ term, leader, why }: LeaderTerm) => ({ term, leader, why });
  expect(now.terms.slice(-terms.length).map(known)).toEqual(terms.map(known));
  expect(String(await cluster.node(leader).command('CONFIG', 'GET', '*'))).not.toMatch('story');
});
