/** What a node says when it cannot learn whether its state is current. */
import { beforeEach, expect, it, vi } from 'vitest';
import { type Cluster, pass, type ScenarioNode, startCluster } from '../harness/scenario/index.js';

let cluster: Cluster;

beforeEach(async () => {
  cluster = await startCluster();
});

/** A follower that still knows its leader, but gets nothing from it. */
async function lagging(): Promise<ScenarioNode> {
  const node = cluster.followers[0]!;
  await pass(100);
  cluster.isolate(node);
  vi.spyOn(node.group, 'catchUp').mockResolvedValue(false);
  return node;
}

it('a follower does not say that a user is gone who is only unknown there', async () => {
  const node = await lagging();
  await cluster.leader.command('ACL', 'SETUSER', 'eve', 'on');
  const reply = await node.command('ACL', 'DELUSER', 'eve').catch((error: unknown) => error);
  expect(String(reply)).toContain('CLUSTERDOWN');
});

it('a follower does not ignore a sync token that it cannot check', async () => {
  const node = await lagging();
  const written = await cluster.leader.http('GET', '/set/mine/1');
  const headers = { 'upstash-sync-token': String(written.headers['upstash-sync-token']) };
  const { status, body } = await node.http('GET', '/get/mine', { headers });
  expect([status, String(body)]).toEqual([503, expect.stringContaining('upstash-sync-token')]);
});

it('a follower does not call a position of the feed too old that it has not reached', {
  tags: 'release',
}, async () => {
  const node = await lagging();
  await cluster.leader.command('SET', 'key', 'value');
  const after = cluster.leader.group.appliedIndex;
  const { status, body } = await node.http('GET', `/v1/changes?after=${after}`);
  expect([status, String(body)]).toEqual([503, expect.stringContaining('no leader confirmed')]);
});

it('a leader that hands over is not sure before its successor has answered', async () => {
  const { leader, followers } = cluster;
  const successor = followers[0]!;
  await leader.command('SET', 'key', 'old');
  await cluster.ready();
  leader.parts.holds.hold();
  for (const { id } of followers) cluster.links.cut(id, leader.id);
  leader.sim.enter(() =>
    leader.parts.consensus.driver!.act((core) => core.transferLeadership(successor.id)),
  );
  await pass(20);
  await successor.command('SET', 'key', 'new');
  const acknowledged = successor.group.appliedIndex;
  expect(leader.group.isLeader).toBe(true);
  const caughtUp = leader.group.catchUp();
  cluster.heal();
  expect(await caughtUp).toBe(true);
  expect(leader.group.appliedIndex).toBeGreaterThanOrEqual(acknowledged);
});
