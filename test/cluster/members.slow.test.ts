/** Members are added and removed with the command line. */

import { beforeEach, describe, expect, it } from 'vitest';
import { call } from '../cmd/call.js';
import { hostApplications } from '../harness/scenario/applications.js';
import {
  type Cluster,
  type ScenarioNode,
  startCluster,
  until,
  waitFor,
} from '../harness/scenario/index.js';
import { Writers } from './writers.js';

let cluster: Cluster;

beforeEach(async () => {
  cluster = await startCluster();
  hostApplications();
});

/** `tgcache-node member ...`, asked through `via`. */
async function member(via: readonly ScenarioNode[], ...words: string[]) {
  const connect = via.map((node) => `127.0.0.1:${node.port}`).join(',');
  const { code, out, error } = await call('member', ...words, '--connect', connect);
  return { code, out: out.trim(), err: error.trim() };
}

/** Waits until the node ends by itself, and expects that its removal is the reason. */
async function removed(node: ScenarioNode): Promise<void> {
  await until(() => !node.isRunning);
  expect(node.failure).toMatchObject({
    code: 'REMOVED',
    message: 'this node was removed from the cluster',
  });
}

const given = ({ id, peerAddress }: ScenarioNode) => `${id}=${peerAddress}`;

async function done(via: readonly ScenarioNode[], ...words: string[]): Promise<string> {
  const ended = await member(via, ...words);
  expect(ended, words.join(' ')).toMatchObject({ code: 0, err: '' });
  return ended.out;
}

/** All of `ids` vote, and each of them knows. */
function voters(...ids: string[]): Promise<true> {
  return waitFor(`the voters ${ids}`, async () => {
    const infos = await Promise.all(ids.map((id) => cluster.node(id).info('raft')));
    return infos.every((info) => info.get('voters') === ids.join(',')) || null;
  });
}

describe('members', () => {
  it('requirements 52, 54: grows to 5 nodes and back under load, and loses no write', async () => {
    const writers = new Writers(cluster, 8, 20);
    await writers.more(100);
    await cluster.place().start();
    await voters('n1', 'n2', 'n3', 'n4');
    await cluster.place().start();
    await voters('n1', 'n2', 'n3', 'n4', 'n5');
    await writers.more(100);
    // The leader is among those that go.
    const [leader, other, ...staying] = cluster.nodes as [
      ScenarioNode,
      ScenarioNode,
      ...ScenarioNode[],
    ];
    expect(cluster.leader).toBe(leader);
    for (const node of [leader, other]) {
      await done(staying, 'remove', node.id);
      expect(await writers.gap()).toBeLessThan(500);
      await removed(node);
    }
    await writers.more(100);
    await writers.stop();
    await voters('n3', 'n4', 'n5');
    expect(await writers.missing()).toEqual([]);
    await cluster.equalDigest();
    const slots = JSON.stringify(await staying[0]!.command('CLUSTER', 'SLOTS'));
    for (const node of staying) expect(slots).toContain(String(node.port));
    expect(slots.split('"127.0.0.1"')).toHaveLength(4);
  });

  it('requirement 54: a removed node stays out until it is wiped or added again', {
    tags: 'release',
  }, async () => {
    await cluster.leader.command('SET', 'k', 'v');
    const [out] = cluster.followers as [ScenarioNode];
    const others = cluster.nodes.filter((node) => node !== out);
    // Removed while it is down: it learns of it only later, from the others.
    out.crash();
    await done(others, 'remove', out.id);
    const term = (await others[0]!.info('raft')).get('term');
    await out.start();
    await removed(out);
    expect((await others[0]!.info('raft')).get('term')).toBe(term);
    expect((await cluster.leader.info('raft')).get('voters')).toBe(
      others.map(({ id }) => id).join(','),
    );

    await done(others, 'add', given(out));
    await out.start();
    await voters('n1', 'n2', 'n3');
    await done(others, 'remove', out.id);
    await removed(out);
    out.wipe();
    const { 'initial-cluster': _, ...own } = out.given;
    out.given = { ...own, ...cluster.joining() };
    await out.start();
    await voters('n1', 'n2', 'n3');
    await cluster.equalDigest();
  });

  it('a node may be added before it starts, and stays a learner when asked', {
    tags: 'release',
  }, async () => {
    const three = [...cluster.nodes];
    const n4 = cluster.place({});
    expect(await done(three, 'add', given(n4), '--learner')).toContain('n4 is a learner');
    expect(await done(three, 'list')).toMatch(/n4 +learner +manual +no/);
    await n4.start();
    const row = await waitFor('the learner', async () => {
      const listed = JSON.parse(await done(three, 'list', '--json'));
      const found = listed.members.find((each: { id: string }) => each.id === 'n4');
      return found.connected && found.lag === 0 ? found : null;
    });
    expect(row).toMatchObject({ role: 'learner', promotion: 'manual' });
    expect(row.clientAddress).toBe(`127.0.0.1:${n4.port}`);
    expect((await n4.info('raft')).get('state')).toBe('learner');
    expect(await done(three, 'promote', 'n4')).toBe('n4 is a voter');
    await voters('n1', 'n2', 'n3', 'n4');
  });

  it('requirement 55: joins in any order of steps; repeated calls change nothing', {
    tags: 'release',
  }, async () => {
    const three = [...cluster.nodes];
    const n4 = cluster.place();
    await n4.start();
    await done(three, 'add', given(n4));
    await voters('n1', 'n2', 'n3', 'n4');
    expect(await done([n4], 'add', given(n4))).toBe('n4 is a voter already');
    expect(await done([n4], 'promote', 'n4')).toBe('n4 is a voter');
    expect(await done([n4], 'remove', 'n9')).toBe('n9 is not a member');
    const n5 = cluster.place();
    await done(three, 'add', given(n5));
    await n5.start();
    await voters('n1', 'n2', 'n3', 'n4', 'n5');
    const index = (await n5.info('raft')).get('last_log_index');
    expect(await done(three, 'add', given(n4))).toBe('n4 is a voter already');
    expect((await n5.info('raft')).get('last_log_index')).toBe(index);
  });

  it('refuses changes without a quorum, and unknown or invalid addresses', async () => {
    const leader = cluster.leader;
    const [down, other] = cluster.followers as [ScenarioNode, ScenarioNode];
    down.crash();
    const refused = await waitFor('the leader to notice', async () => {
      const ended = await member([leader], 'remove', other.id);
      return ended.code === 1 ? ended : null;
    });
    expect(refused.err).toContain('is unreachable, so the cluster would lose its majority');
    expect(await member([leader], 'add', `${other.id}=127.0.0.1:1`)).toMatchObject({
      code: 1,
      err: expect.stringContaining('remove it first'),
    });
    expect(await member([leader], 'add', 'n4')).toMatchObject({ code: 2 });
    expect(await member([leader], 'promote', 'n9')).toMatchObject({
      code: 1,
      err: expect.stringContaining('n9 is not a member'),
    });
    expect(await member([leader], 'transfer-leader', down.id)).toMatchObject({
      code: 1,
      err: expect.stringContaining('not reachable'),
    });
    // The lost one can go, and the rest goes on.
    await done([leader], 'remove', down.id);
    expect(await done([other], 'transfer-leader')).toBe(`${other.id} leads`);
    expect(await done([leader], 'transfer-leader', leader.id)).toBe(`${leader.id} leads`);
    expect(await leader.command('SET', 'k', 'v')).toBe('OK');
  });
});
