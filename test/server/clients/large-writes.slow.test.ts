/** Large writes wait in their connections, so that small ones needn't queue behind all of them. */
import { afterAll, beforeAll, expect, it } from 'vitest';
import { LargeWrites } from '../../../src/server/clients/large-writes.js';
import {
  type Cluster,
  now,
  pass,
  type ScenarioNode,
  startCluster,
} from '../../harness/scenario/index.js';
import { currentLimits, setLimits } from '../../harness/set-limits.js';

const real = currentLimits();
beforeAll(() => setLimits({ largeWriteBytesMin: 1000, largeWritesBytesMin: 5000 }));
afterAll(() => setLimits(real));

it.each(['n1', 'n2'])(
  'a small write to %s passes waiting large ones, which all succeed',
  async (id) => {
    const cluster = await startCluster();
    const node = cluster.node(id);
    const clients = await Promise.all(Array.from({ length: 6 }, () => node.connect()));
    const other = await node.connect();
    for (const { disk } of cluster.nodes) disk.hold();
    const replies = [];
    for (const [at, client] of clients.entries()) {
      replies.push(client.call('RPUSH', 'order', `${at}`.padEnd(at === 5 ? 50_000 : 3000)));
      replies.push(client.call('RPUSH', 'order', `after ${at}`));
      await pass(1);
    }
    replies.push(other.call('RPUSH', 'order', 'small'));
    await pass(5);
    for (const { disk } of cluster.nodes) disk.release();
    await Promise.all(replies);
    const order = ((await node.command('LRANGE', 'order', 0, -1)) as string[]).map((s) => s.trim());
    expect(order.slice(0, 3)).toEqual(['0', 'after 0', 'small']);
    expect(order.slice(3)).toEqual([1, 2, 3, 4, 5].flatMap((at) => [`${at}`, `after ${at}`]));
  },
);

it('large writes still run if their clients disconnect while they wait', async () => {
  const cluster = await startCluster();
  for (const { disk } of cluster.nodes) disk.hold();
  for (let at = 0; at < 5; at++) {
    const client = await cluster.leader.connect();
    client.call('SET', `key${at}`, 'x'.repeat(4000)).catch(() => {});
    await pass(1);
    client.close();
  }
  await pass(5);
  for (const { disk } of cluster.nodes) disk.release();
  await pass(100);
  expect(await cluster.leader.command('DBSIZE')).toBe(5);
});

/** Sends eight large writes, of which all but the first wait for their turn behind hung disks. */
async function queueLargeWrites(cluster: Cluster, node: ScenarioNode) {
  const clients = await Promise.all(Array.from({ length: 8 }, () => node.connect()));
  for (const { disk } of cluster.nodes) disk.hold();
  const outcomes = clients.map((client, at) =>
    client.call('RPUSH', 'list', `${at}`.padEnd(4000)).then(
      (reply) => (typeof reply === 'number' ? 'done' : String(reply)),
      (error) => String(error),
    ),
  );
  await pass(5);
  return outcomes;
}

const pushed = async (node: ScenarioNode) =>
  ((await node.command('LRANGE', 'list', 0, -1)) as string[]).map(Number);

it("a follower's waiting large writes run once each after the leader dies", async () => {
  const cluster = await startCluster();
  const outcomes = await queueLargeWrites(cluster, cluster.node('n2'));
  cluster.leader.crash();
  for (const id of ['n2', 'n3']) cluster.node(id).disk.release();
  expect((await Promise.all(outcomes)).slice(1)).toEqual(Array(7).fill('done'));
  expect((await pushed(cluster.node('n3'))).filter(Boolean)).toEqual([1, 2, 3, 4, 5, 6, 7]);
});

it("without a majority, waiting large writes don't each sit out a timeout in turn", async () => {
  const cluster = await startCluster();
  const outcomes = await queueLargeWrites(cluster, cluster.node('n2'));
  for (const id of ['n1', 'n3']) cluster.node(id).crash();
  cluster.node('n2').disk.release();
  const startMs = now();
  await outcomes[0];
  const firstMs = now() - startMs;
  const codes = (await Promise.all(outcomes)).map((text) => text.split(' ')[1]);
  expect(codes).toEqual(['UNCERTAIN', ...Array(7).fill('CLUSTERDOWN')]);
  expect(now() - startMs).toBeLessThanOrEqual(2 * firstMs + 100);
});

it.each(['n1', 'n2'])(
  '%s stops although large writes wait, and loses none it confirmed',
  async (id) => {
    const cluster = await startCluster();
    const outcomes = await queueLargeWrites(cluster, cluster.node(id));
    const stopped = cluster.node(id).stop();
    for (const { disk } of cluster.nodes) disk.release();
    await stopped;
    const done = (await Promise.all(outcomes)).flatMap((text, at) => (text === 'done' ? [at] : []));
    await cluster.ready();
    expect(done).toContain(0);
    expect(await pushed(cluster.node('n3'))).toEqual(done);
  },
);

/** Runs 100 writers of 1,000 bytes against a cluster with this latency and peak rate. */
function peakInFlight(latencyMs: number, writesPerMs: number): number {
  let nowMs = 0;
  const soon: (() => void)[] = [];
  const clock = { monotonicMs: () => nowMs, endOfIteration: (run: () => void) => soon.push(run) };
  const writes = new LargeWrites(clock);
  const inFlight: { doneMs: number; writer: { pending: number; resume(): void } }[] = [];
  let [peak, freeMs] = [0, 0];
  for (let count = 0; count < 100; count++) {
    const writer = {
      pending: 0,
      resume() {
        if (writes.holds(writer, 1000)) return;
        writer.pending++;
        writes.submitted(writer, 1000);
        freeMs = Math.max(freeMs, nowMs) + 1 / writesPerMs;
        peak = Math.max(peak, inFlight.push({ doneMs: freeMs + latencyMs, writer }));
      },
    };
    writer.resume();
  }
  for (; nowMs < 5000; nowMs++) {
    while (inFlight[0]!.doneMs <= nowMs) {
      const { writer } = inFlight.shift()!;
      writer.pending--;
      writes.answered(writer);
      writer.resume();
      for (const run of soon.splice(0)) run();
    }
  }
  return peak;
}

it('the limit stays low on a slow cluster, but grows to fill a fast link with a long delay', () => {
  expect(peakInFlight(1, 0.01)).toBe(5);
  expect(peakInFlight(1, 0.1)).toBeLessThanOrEqual(21);
  expect(peakInFlight(80, 10)).toBe(100);
});
