/** A refused write is resent only if that keeps a client's writes in order. */
import { beforeEach, describe, expect, it, onTestFinished } from 'vitest';
import { connect } from '../../../src/client/index.js';
import { hostApplications } from '../../harness/scenario/applications.js';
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
import { startShards } from '../../harness/scenario/shards.js';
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

  it('a write that a later one has overtaken fails, and is never executed', async () => {
    const { client, outcomesOf } = await refusing('set');
    expect(await outcomesOf(client.set('k', 'new'), client.del('k'))).toEqual(['TIMEOUT', 1]);
    await pass(1000);
    expect(await client.get('k')).toBeNull();
  });

  it('so does a transaction', async () => {
    const { client, outcomesOf } = await refusing('exec');
    const calls = [client.multi().set('k', 'new').exec(), client.del('k')];
    expect(await outcomesOf(...calls)).toEqual(['TIMEOUT', 1]);
    expect(await client.get('k')).toBeNull();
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

  it('a write fails if the reply to a later one is lost', async () => {
    const { node, client } = await refusing('set');
    node.disk.hold();
    const outcomes = Promise.all([client.set('k', 'new'), client.del('k')].map(outcomeOf));
    await pass(1650);
    node.crash();
    node.disk.release();
    await node.start();
    expect([await outcomes, await client.get('k')]).toEqual([['TIMEOUT', 1], null]);
  });
});

it('with shards, only a later write to the same slot makes a refused write fail', async () => {
  const [shard] = await startShards(2);
  const client = await connectTo(shard.leader);
  for (const key of ['a', 'b', 'c']) await client.set(key, 'old');
  const release = refuseWrites(shard.leader, 'set');
  const calls = [client.set('a', 'new'), client.set('b', 'new'), client.del('b'), client.del('c')];
  const outcomes = Promise.all(calls.map(outcomeOf));
  await pass(3000);
  release();
  expect(await outcomes).toEqual(['OK', 'TIMEOUT', 1, 1]);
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
