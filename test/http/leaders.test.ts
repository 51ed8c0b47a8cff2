/** /v1/cluster/leaders: one story at all nodes, whatever ended a leader, and after restarts. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import type { Leaders, LeaderTerm } from '../../src/http/shapes/leaders.js';
import type { ClusterNodes } from '../../src/http/shapes/nodes.js';
import { full } from '../full.js';
import { defaultElections, waitFor } from '../system/harness.js';
import { type HttpCluster, startHttpCluster } from '../system/http-cluster.js';

let world: HttpCluster;
beforeAll(async () => {
  world = await startHttpCluster([defaultElections]);
});
afterAll(() => world.cluster.destroy());

async function get<T>(id: string, path: string): Promise<T> {
  const answer = await fetch(`${world.urlOf(id)}/v1/cluster/${path}`);
  expect(answer.status).toBe(200);
  return (await answer.json()) as T;
}

/** The entry of the first leader after a term, once all running nodes report the same. */
function leaderAfter(term: number, fits = (_: LeaderTerm) => true): Promise<LeaderTerm> {
  return waitFor(`the leader after term ${term}`, async () => {
    const running = world.cluster.ids.filter((id) => world.cluster.isRunning(id));
    const told = await Promise.all(running.map((id) => get<Leaders>(id, 'leaders')));
    const [first, ...others] = told.map(({ terms }) => JSON.stringify(terms));
    const next = told[0]!.terms.filter((each) => each.term > term).at(-1);
    const isSame = others.every((other) => other === first);
    return isSame && next !== undefined && fits(next) ? next : null;
  });
}

/** The entry of the present leader. */
function presentLeader(): Promise<LeaderTerm> {
  return waitFor('the entry of the leader', async () => {
    const leader = await world.cluster.leader();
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
  await world.cluster.kill(killed);
  const told = await leaderAfter(term);
  expect(told.why).toMatchObject({ kind: 'silent', node: killed });
  expect(told.withoutWritesMs).toBeGreaterThan(0);
  expect(told.withoutWritesMs).toBeLessThan(60_000);
  // Those who had sent writes to it lost their connection, and it can tell nobody.
  expect(told.notKnown).toBe(null);
  expect(told.votes).toContainEqual({ node: killed, answer: 'none' });
  expect(told.votes).toContainEqual({ node: told.leader, answer: 'for' });
  const { nodes } = await get<ClusterNodes>(told.leader, 'nodes');
  const lost = nodes.find(({ id }) => id === killed)!;
  expect(lost.says).toBe(null);
  expect(Date.now() - lost.silentSince!).toBeLessThan(60_000);
  world.cluster.restart(killed);
  await world.cluster.ready();
  expect(await leaderAfter(term)).toEqual(told);
});

it('does not take the election of a leader for a contact with a node that is down', async () => {
  const { cluster } = world;
  const [down, next] = await cluster.followers();
  await cluster.kill(down!);
  const silentSince = async () =>
    (await get<ClusterNodes>(next!, 'nodes')).nodes.find(({ id }) => id === down)!.silentSince;
  const isLongAgo = async () => Date.now() - ((await silentSince()) ?? Date.now()) > 2000 || null;
  await waitFor('two seconds without contact', isLongAgo);
  const before = Date.now();
  await cluster.changeLeader(next!);
  const since = await silentSince();
  cluster.restart(down!);
  await cluster.ready();
  expect(since).toBeLessThan(before - 1000);
  expect(since).toBeGreaterThan(before - 60_000);
});

it.runIf(full)('reports that a leader was paused', async () => {
  const { leader: paused, term } = await presentLeader();
  world.cluster.pause(paused);
  await waitFor('another leader', async () => (await world.cluster.leader()) !== paused || null);
  world.cluster.resume(paused);
  expect((await leaderAfter(term)).why).toMatchObject({ kind: 'silent', node: paused });
});

it.runIf(full)('counts writes with an unknown outcome after a majority was lost', async () => {
  const { leader: before, term } = await presentLeader();
  const others = await world.cluster.followers();
  for (const id of others) world.cluster.pause(id);
  const writes = Array.from({ length: 5 }, (_, at) =>
    world.cluster.command(before, 'SET', `open:${at}`, 'x').then(String, String),
  );
  const unknown = (await Promise.all(writes)).filter((text) => text.includes('UNCERTAIN')).length;
  expect(unknown).toBeGreaterThan(0);
  for (const id of others) world.cluster.resume(id);
  const told = await leaderAfter(term, ({ notKnown }) => notKnown !== null);
  const kind = told.leader === before ? 'cut-off' : 'silent';
  expect(told).toMatchObject({ why: { kind, node: before }, notKnown: unknown });
});

// If a node hangs during the transfer, another one is elected instead.
it.runIf(full)('reports a planned stop, without uncertain writes', { retry: 2 }, async () => {
  const { leader: before, term } = await presentLeader();
  const code = await world.cluster.terminate(before);
  world.cluster.restart(before);
  const told = await leaderAfter(term);
  expect(code).toBe(0);
  expect(told).toMatchObject({ why: { kind: 'handed-over', node: before }, notKnown: 0 });
  expect(told.withoutWritesMs).toEqual(expect.any(Number));
});

it('remembers all leaders when all nodes restart', async () => {
  const { leader } = await presentLeader();
  const { terms } = await get<Leaders>(leader, 'leaders');
  await world.cluster.killAll();
  const killedAt = Date.now();
  for (const id of world.cluster.ids) world.cluster.restart(id);
  const told = await leaderAfter(terms[0]!.term, ({ withoutWritesMs }) => withoutWritesMs !== null);
  expect(told.why).toEqual({ kind: 'restarted' });
  // All of the time in which no node ran counts.
  expect(told.withoutWritesMs).toBeGreaterThanOrEqual(told.since - killedAt);
  const now = await get<Leaders>(leader, 'leaders');
  const known = ({ term, leader, why }: LeaderTerm) => ({ term, leader, why });
  expect(now.terms.slice(-terms.length).map(known)).toEqual(terms.map(known));
  expect(String(await world.cluster.command(leader, 'CONFIG', 'GET', '*'))).not.toMatch('story');
});
