/** Clients that wait for elements at a follower, which is lost, cut off or started again. */

import { beforeEach, describe, expect, it, vi } from 'vitest';
import * as features from '../../../src/features/features.js';
import { LogWriter } from '../../../src/group/log-writer.js';
import {
  handOutSpec,
  noAttempt,
} from '../../../src/statemachine/parts/handed-out/hand-out-commands.js';
import {
  type Client,
  type Cluster,
  encode,
  pass,
  type ScenarioNode,
  startCluster,
  until,
} from '../../harness/scenario/index.js';
import { blockedAt, cutOff } from '../../harness/scenario/situations.js';
import { byTier } from '../../harness/tiers/by-tier.js';

let cluster: Cluster;
let leader: ScenarioNode;
let follower: ScenarioNode;

async function start(): Promise<void> {
  cluster = await startCluster();
  [leader, follower] = [cluster.leader, cluster.node('n2')];
  await until(() => follower.group.isCurrent);
}

const pop = ['BLPOP', 'k', '0'];
const move = ['BRPOPLPUSH', 'k', 'active', '0'];
const job = ['k', 'job'];
const push = (...elements: string[]) => leader.command('RPUSH', 'k', ...elements);
const jobs = () => leader.command('LLEN', 'k');
const untilOpen = (count: number) => until(() => leader.group.state.handedOut.count === count);
const isLost = () => !leader.group.nodes().find(({ id }) => id === follower.id)!.connected;

/** Lets clients wait at a node until the leader knows of them. Returns the first one. */
async function workers(node: ScenarioNode, words: readonly string[], count = 1): Promise<Client> {
  const clients = await Promise.all(Array.from({ length: count }, () => node.connect()));
  for (const client of clients) client.send(encode(...words));
  await pass(10);
  expect(blockedAt(node)).toHaveLength(count);
  return clients[0]!;
}

async function expectReply(worker: Client, ...words: string[]): Promise<void> {
  expect(await worker.take(encode(...words).length)).toBe(encode(...words));
}

/** Cuts the follower off so that the leader notices it. */
async function disconnect(): Promise<void> {
  cluster.isolate(follower);
  cluster.links.disconnect(leader.id, follower.id);
  await until(isLost);
}

describe('a client of a node that was cut off', () => {
  beforeEach(start);

  /** The leader hands out an element, and gives up the follower before that has applied this. */
  async function giveUp(...add: string[]): Promise<void> {
    cluster.isolate(follower);
    await leader.command(...add);
    await untilOpen(1);
    await disconnect();
    await untilOpen(0);
  }

  it('gets no error while there is no leader for a short time', async () => {
    const worker = await workers(follower, pop);
    await cutOff(cluster, follower);
    await pass(2000);
    cluster.heal();
    await push('job');
    await expectReply(worker, ...job);
  });

  it('does not get an element that has returned meanwhile, but the next one', async () => {
    const worker = await workers(follower, pop);
    await giveUp('RPUSH', 'k', 'first');
    expect(await leader.command('LPOP', 'k')).toBe('first');
    cluster.heal();
    await cluster.ready();
    await push('job');
    await expectReply(worker, ...job);
  });

  it.each(
    byTier({ quick: 1 }, [
      [
        ['XREADGROUP', 'GROUP', 'g', 'c', 'BLOCK', '0', 'STREAMS', 's', '>'],
        ['XADD', 's', '1-0', 'a', 'job'],
        '*1\r\n*2\r\n$1\r\ns\r\n*1\r\n*2\r\n$3\r\n1-0\r\n',
      ],
      [move, ['RPUSH', 'k', 'job'], '$3\r\njob\r\n'],
    ]),
  )('gets the reply to %j, which no node can take back', async (words, add, reply) => {
    await leader.command('XGROUP', 'CREATE', 's', 'g', '0', 'MKSTREAM');
    await leader.command('XGROUP', 'CREATECONSUMER', 's', 'g', 'c');
    const worker = await workers(follower, words);
    await giveUp(...add);
    cluster.heal();
    expect(await worker.take(reply.length)).toBe(reply);
  });

  it('keeps its place while the connection to its node is interrupted', async () => {
    const worker = await workers(follower, pop);
    await disconnect();
    await pass(200);
    await push('job');
    expect(await jobs()).toBe(1);
    expect([...leader.use(features.waiting).waitingClients.queue.owners]).toHaveLength(1);
    cluster.heal();
    await expectReply(worker, ...job);
  });
});

describe('an element of a lost node', () => {
  beforeEach(start);

  it.each([
    ['returns', 'return', 1],
    ['is dropped with `lost-pops drop`', 'drop', 0],
  ])('%s', async (_, setting, left) => {
    await leader.command('CONFIG', 'SET', 'lost-pops', setting);
    await workers(follower, pop);
    follower.pause();
    await push('job');
    await untilOpen(1);
    expect(await jobs()).toBe(0);
    follower.crash();
    await untilOpen(0);
    expect(await jobs()).toBe(left);
  });

  it('with TGCACHE ONCE is the answer to the next attempt at another node', async () => {
    const once = ['TGCACHE', 'ONCE', String(await leader.command('TGCACHE', 'SESSION')), '1'];
    await workers(follower, [...once, ...pop]);
    follower.pause();
    const worker = await workers(leader, [...once, ...pop]);
    await push('job', 'next');
    await expectReply(worker, ...job);
    await until(() => [...leader.use(features.waiting).waitingClients.queue.owners].length === 0);
    expect(await jobs()).toBe(1);
  });

  it('with TGCACHE ONCE is fetched with one entry, however many attempts were made', async () => {
    const once = ['TGCACHE', 'ONCE', String(await leader.command('TGCACHE', 'SESSION')), '1'];
    const first = await workers(leader, [...once, ...pop]);
    const worker = await workers(follower, [...once, ...pop]);
    follower.pause();
    await push('job');
    await expectReply(first, ...job);
    for (let at = 0; at < 10; at++) expect(await leader.command(...once, ...pop)).toEqual(job);
    const write = vi.spyOn(follower.group, 'write');
    follower.resume();
    await expectReply(worker, ...job);
    await pass(100);
    expect(write.mock.calls.filter(([, spec]) => spec === handOutSpec)).toHaveLength(1);
  });

  it('with TGCACHE ONCE is the answer on each connection that waits with that number', async () => {
    const once = ['TGCACHE', 'ONCE', String(await leader.command('TGCACHE', 'SESSION')), '1'];
    const clients = [await follower.connect(), await follower.connect()];
    for (const client of clients) client.send(encode(...once, ...pop));
    await until(() => blockedAt(follower).length === 2);
    await push('job');
    for (const client of clients) await expectReply(client, ...job);
  });
});

describe('the clients of a lost node', () => {
  beforeEach(start);

  it('do not get the elements that return, one after another', async () => {
    await workers(follower, pop, byTier({ usual: 50, full: 5000 }));
    const worker = await workers(leader, pop);
    follower.pause();
    const write = vi.spyOn(leader.group, 'writeAsLeader');
    await push('job');
    follower.crash();
    await expectReply(worker, ...job);
    expect(write.mock.calls.filter(([, spec]) => spec === handOutSpec)).toHaveLength(2);
  });

  it('are not served by a node that is no longer the leader', () => {
    const writer = new LogWriter(follower.group, follower.server.clock);
    expect(writer.writeAsLeader(handOutSpec, [], 0, () => expect.unreachable())).toBe(false);
  });

  it('get no element that could not return', async () => {
    await workers(follower, move, 3);
    follower.crash();
    await until(isLost);
    await pass(100);
    const worker = await workers(leader, move);
    await push('job');
    expect(await worker.take(9)).toBe('$3\r\njob\r\n');
  });

  it('get nothing after it has started again', { tags: 'release' }, async () => {
    await workers(follower, move, 3);
    follower.crash();
    await follower.start();
    await cluster.ready();
    await pass(100);
    await push('job');
    await pass(200);
    expect(await jobs()).toBe(1);
  });

  it('are forgotten because each process introduces itself to the leader', async () => {
    const ask = vi.spyOn(leader.server.peerRpc, 'call');
    await cluster.changeLeader(follower);
    await until(() => ask.mock.calls.some(([, method]) => method === 'waiting-clients'));
    const changes = { owner: expect.stringMatching(/^n1\/\w+$/), begun: [], ended: [] };
    const sent = ask.mock.calls.map((call) => call.slice(0, 3));
    expect(sent).toContainEqual(['n2', 'waiting-clients', expect.objectContaining(changes)]);
  });

  it('get nothing when this node leads again, unless they still wait', async () => {
    // This is the report of a client that its node does not name to later leaders.
    const words = ['brpoplpush', 'k', 'active', '0'];
    const wait = { wait: 0, database: 0, words, attempt: noAttempt, waitedMs: 0, usersMark: 0 };
    const changes = {
      owner: 'n2/a',
      begun: [{ ...wait, isNew: true }],
      ended: [],
      withdrawn: [],
      appliedIndex: leader.group.appliedIndex,
    };
    expect(await leader.server.clusterRpc.handle('waiting-clients', changes)).toEqual({
      ended: [],
      refused: [],
    });
    const { group } = leader;
    const write = group.writeAsLeader.bind(group);
    const spy = vi.spyOn(group, 'writeAsLeader');
    spy.mockImplementation((origin, spec, args) =>
      spec === handOutSpec ? 'overloaded' : write(origin, spec, args),
    );
    await push('job');
    await until(() => spy.mock.calls.some(([, spec]) => spec === handOutSpec));
    await cluster.changeLeader(cluster.node('n3'));
    spy.mockRestore();
    await cluster.changeLeader(leader);
    await pass(1000);
    expect(await jobs()).toBe(1);
  });
});
