/** A client's writes stay in order although a node refuses some of them. */
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/index.js';
import {
  breakConnections,
  hostApplications,
  loseReplies,
} from '../../harness/scenario/applications.js';
import {
  type Cluster,
  now,
  pass,
  type ScenarioNode,
  scenario,
  startCluster,
  startNode,
  until,
} from '../../harness/scenario/index.js';
import { testRegion } from '../../harness/scenario/scenario.js';
import {
  beginMove,
  moveSlots,
  ownerOf,
  rangeOfKey,
  restart,
  startShards,
  stateOf,
} from '../../harness/scenario/shards.js';
import { backupOf } from '../../harness/sim/backups.js';
import { fillUp, freeUp } from '../../node/health/full-disks.js';
import { cacheAt, connectTo, outcomeOf } from '../application.js';
import { refuseWrites } from './refusals.js';

beforeEach(hostApplications);

describe('while a node refuses some writes', () => {
  async function refusing(...names: string[]) {
    const node = await startNode();
    const client = await connectTo(node);
    await client.set('k', 'old');
    const release = refuseWrites(node, ...names);
    const outcomesOf = async (...calls: Promise<unknown>[]) => {
      const outcomes = Promise.all(calls.map(outcomeOf));
      await pass(3000);
      release();
      return outcomes;
    };
    return { node, client, outcomesOf };
  }

  it('a later write waits for a refused one, and both succeed', async () => {
    const { client, outcomesOf } = await refusing('set');
    expect(await outcomesOf(client.set('k', 'new'), client.del('k'))).toEqual(['OK', 1]);
    expect(await client.get('k')).toBeNull();
  });

  it('it also waits for a refused transaction', async () => {
    const { client, outcomesOf } = await refusing('exec');
    const calls = [client.multi().set('k', 'new').exec(), client.del('k')];
    expect(await outcomesOf(...calls)).toEqual([['OK'], 1]);
    expect(await client.get('k')).toBeNull();
  });

  it('a write that times out is never executed, and later ones go on', async () => {
    const { client, outcomesOf } = await refusing('set');
    const hurried = client.withCommandOptions({ timeout: 2000 });
    const [set, del] = [hurried.set('k', 'new'), client.del('k')];
    expect(await outcomesOf(set, del)).toEqual([expect.stringMatching(/TIMEOUT|UNCERTAIN/), 1]);
    await pass(3000);
    expect(await client.get('k')).toBeNull();
  });

  it("a blocking pop doesn't overtake the refused push of its job", async () => {
    const { client, outcomesOf } = await refusing('rpush');
    const calls = [client.rPush('q', 'job'), client.blPop('q', 0), client.del('q')];
    expect(await outcomesOf(...calls)).toEqual([1, { key: 'q', element: 'job' }, 0]);
  });

  it('a transaction keeps its watches while an earlier write is refused', async () => {
    const { client, outcomesOf } = await refusing('rpush');
    await client.watch('k');
    const calls = [client.rPush('q', 'job'), client.multi().set('k', 'new').exec()];
    expect(await outcomesOf(...calls)).toEqual([1, ['OK']]);
  });

  it('a pipeline that is refused as a whole is resent in order', async () => {
    const { client, outcomesOf } = await refusing('rpush');
    const pushes = [...'abcd'].map((each) => client.rPush('list', each));
    expect(await outcomesOf(...pushes)).toEqual([1, 2, 3, 4]);
  });

  it("earlier writes and later reads don't keep a write from being resent", async () => {
    const { client, outcomesOf } = await refusing('set');
    const calls = [client.del('k'), client.set('k', 'new'), client.exists('other')];
    expect(await outcomesOf(...calls)).toEqual([1, 'OK', 0]);
  });

  it('the order survives the loss of the replies', async () => {
    const { node, client } = await refusing('set');
    node.disk.hold();
    const outcomes = Promise.all([client.set('k', 'new'), client.del('k')].map(outcomeOf));
    await pass(1650);
    node.crash();
    node.disk.release();
    await node.start();
    expect([await outcomes, await client.get('k')]).toEqual([['OK', 1], null]);
  });
});

describe('after a command that never reaches the log', () => {
  type Client = Awaited<ReturnType<typeof connectTo>>;
  const commands: Record<string, (client: Client) => Promise<unknown>> = {
    'a forbidden write': (client) => client.lPush('list', 'a'),
    'an invalid argument': (client) => client.set('other', 'v', { PX: -1 }),
    // Without COMMAND, the client numbers most reads like writes.
    'a numbered read': (client) => client.hGet('hash', 'field'),
    'a transaction that only reads': (client) => client.multi().get('other').exec(),
    'an aborted transaction': (client) => client.multi().lPush('list', 'a').exec(),
    'an empty transaction': (client) => client.multi().exec(),
    'a transaction that only publishes': (client) => client.multi().publish('c', 'm').exec(),
    'an argument that cannot be encoded': (client) => client.sendCommand(['SET', 'a', 1 as never]),
  };

  async function pipelineAfter(name: string) {
    const node = await startNode();
    await node.command('ACL', 'SETUSER', 'default', '-lpush', '-command');
    const client = await connectTo(node);
    await client.set('n', 0);
    const rounds = Array.from({ length: 20 }, () =>
      Promise.all([
        outcomeOf(commands[name]!(client)),
        client.incr('n'),
        client.get('n'),
        // Unlike GET, this is numbered, and so isn't repeated.
        client.getRange('n', 0, -1),
      ]),
    );
    const results = (await Promise.all(rounds)).map(([, ...counts]) => counts.map(Number));
    return { results, errors: String(await node.command('INFO', 'errorstats')) };
  }

  it.each(Object.keys(commands))('later writes and reads keep their order: %s', async (name) => {
    const { results } = await pipelineAfter(name);
    expect(results).toEqual(results.map((_, nth) => [nth + 1, nth + 1, nth + 1]));
  });

  it.each(Object.keys(commands).slice(0, 4))('later writes need no retry: %s', async (name) => {
    expect((await pipelineAfter(name)).errors).not.toContain('SESSIONGAP');
  });
});

it("a slot whose migration is stuck doesn't hold up the writes to other slots", async () => {
  const [home, other] = await startShards(2, { nodes: 1 });
  const client = await connectTo(home.leader);
  await client.set('k', 'old');
  await beginMove(home, other, rangeOfKey('k'));
  await until(() => stateOf(home).giving?.isGiven === true);
  other.leader.crash();
  await pass(35_000);
  const beganMs = now();
  const stuck = outcomeOf(client.set('k', 'new'));
  expect(await Promise.all([client.set('x', '1'), client.del('y')])).toEqual(['OK', 0]);
  expect(now() - beganMs).toBeLessThan(1000);
  expect(await stuck).not.toBe('OK');
});

it('a redirected write fails if its slot has returned, and a later write has run', async () => {
  const [home, other] = await startShards(2);
  const client = await connectTo(home.leader, 0);
  await client.set('k', 'old');
  // The client learns nothing of the migrations, and its second write arrives after both.
  await moveSlots(home, other, rangeOfKey('k'));
  loseReplies();
  const set = outcomeOf(client.set('k', 'new'));
  const release = refuseWrites(home.leader, 'del');
  const del = client.del('k');
  await moveSlots(other, home, rangeOfKey('k'));
  release();
  breakConnections();
  expect([await set, await del, await client.get('k')]).toEqual(['TIMEOUT', 1, null]);
});

it('the writes that a restored shard refuses succeed once it is repaired', async () => {
  const shards = await startShards(2, { nodes: 1, isSpread: true });
  const restored = ownerOf(shards, 'k');
  const client = await connectTo(shards.find((each) => each !== restored)!.leader);
  await restart(restored, backupOf(restored.leader.sim));
  await pass(2000);
  const calls = [client.rPush('k', 'a'), client.multi().rPush('k', 'b').exec()];
  const outcomes = Promise.all(calls.map(outcomeOf));
  await pass(2000);
  await restored.leader.command('TGCACHE', 'SHARD', 'REPAIR');
  expect(await outcomes).toEqual([1, [2]]);
});

it('a pipeline moves on from a node that closes the connection after its refusal', async () => {
  const cluster = await startCluster();
  const { leader } = cluster;
  const client = await connectTo(leader);
  await client.set('k', 'old');
  Object.defineProperty(leader.parts.state, 'isWrong', { value: true });
  const pushes = [...'abcd'].map((each) => outcomeOf(client.rPush('list', each)));
  expect(await Promise.all(pushes)).toEqual([1, 2, 3, 4]);
});

async function stopOthers({ nodes }: Cluster, node: ScenarioNode, ms: number): Promise<void> {
  const others = nodes.filter((each) => each !== node);
  for (const other of others) other.crash();
  await pass(ms);
  await Promise.all(others.map((other) => other.start()));
}

const outages: Record<string, (cluster: Cluster, node: ScenarioNode) => Promise<void>> = {
  async 'is cut off'(cluster, node) {
    const ms = node === cluster.leader ? 1000 : 4000;
    cluster.isolate(node);
    await pass(ms);
    cluster.heal();
  },
  async 'is alone for a moment'(cluster, node) {
    await stopOthers(cluster, node, 2000);
  },
  async 'is alone for long'(cluster, node) {
    await stopOthers(cluster, node, 5000);
  },
  async 'has a hung disk'(_cluster, node) {
    node.disk.hold();
    await pass(2500);
    node.disk.release();
  },
};

it.each([
  ['leader', 'is cut off'],
  ['leader', 'has a hung disk'],
  ['follower', 'is cut off'],
  ['follower', 'is alone for a moment'],
  ['follower', 'is alone for long'],
])('a busy client only notices a pause if its %s %s', async (role, outage) => {
  const cluster = await startCluster();
  const node = role === 'leader' ? cluster.leader : cluster.followers[0]!;
  // Some writes are always on their way when the node stops reading the connection.
  scenario().setDistance(testRegion, node.region, 15);
  const client = await connect({ servers: [node.url], preferred: [node.url] });
  onTestFinished(() => client.destroy());
  await client.set('k', 'old');
  let isOver = false;
  const fault = outages[outage]!(cluster, node).then(() => pass(500));
  void fault.finally(() => {
    isOver = true;
  });
  // Until the node has noticed a crash, it still accepts writes.
  await pass(100);
  const writes: Promise<unknown>[] = [];
  for (; !isOver; await pass(20)) writes.push(outcomeOf(client.set('k', 'new')));
  expect(new Set(await Promise.all(writes))).toEqual(new Set(['OK']));
});

describe('while the disks are full', () => {
  it('a write fails immediately with OOM, and a later deletion stays in effect', async () => {
    const node = await startNode();
    await node.command('SET', 'k', 'old');
    await fillUp([node]);
    const client = await connectTo(node);
    const fromMs = now();
    const [set, deleted] = await Promise.allSettled([client.set('k', 'new'), client.del('k')]);
    expect(now() - fromMs).toBeLessThan(100);
    expect(set).toMatchObject({ reason: { message: expect.stringMatching(/^OOM .* disk space/) } });
    expect(deleted).toMatchObject({ value: 1 });
    await freeUp([node]);
    expect(await client.get('k')).toBeNull();
  });

  it('if both replies are lost, the write fails although there is space again', async () => {
    const node = await startNode();
    const client = await connectTo(node);
    await client.set('k', 'old');
    await fillUp([node]);
    loseReplies();
    const outcomes = Promise.all([client.set('k', 'new'), client.del('k')].map(outcomeOf));
    await pass(50);
    await freeUp([node]);
    breakConnections();
    expect([await outcomes, await client.get('k')]).toEqual([['TIMEOUT', 1], null]);
  });

  it("a write whose first attempt is unanswered is UNCERTAIN, because OOM isn't sure", async () => {
    const cluster = await startCluster({ nodes: 1 });
    const { leader } = cluster;
    const client = await connectTo(leader);
    await client.set('k', 'old');
    cluster.cutClients(leader);
    const outcome = outcomeOf(client.set('k', 'new'));
    await fillUp([leader]);
    cluster.heal();
    expect(await outcome).toBe('UNCERTAIN');
  });

  it('a cache miss returns its loaded value without delay', async () => {
    const node = await startNode();
    const cache = await cacheAt(node);
    cache.on('error', () => {});
    await fillUp([node]);
    await until(() => node.group.health.space.isMajorityFull);
    const fromMs = now();
    for (const key of 'abc') expect(await cache.getOrLoad(key, async () => 'row')).toBe('row');
    expect(now() - fromMs).toBeLessThan(500);
  });
});
