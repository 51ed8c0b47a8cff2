/** Clients that wait at a node which has been without a leader for a long time. */
import { connect } from 'tgcache';
import { expect, it, onTestFinished } from 'vitest';
import { hostApplications } from '../../harness/scenario/applications.js';
import { encode, type Given, pass, startCluster, until } from '../../harness/scenario/index.js';
import { blockedAt, cutOff } from '../../harness/scenario/situations.js';

async function startWorker(line: string, set: Given = {}) {
  const cluster = await startCluster({ set });
  const [leader, node] = [cluster.leader, cluster.node('n2')];
  await leader.command('XGROUP', 'CREATE', 's', 'g', '$', 'MKSTREAM');
  const worker = await node.connect();
  worker.send(encode(...line.split(' ')));
  await pass(100);
  expect(blockedAt(node)).toHaveLength(1);
  async function heal(): Promise<void> {
    cluster.heal();
    await until(() => node.group.isCurrent);
    await pass(500);
  }
  return { cluster, leader, node, worker, heal };
}

it.each(['BLPOP q 0', 'BLMOVE q active LEFT RIGHT 0', 'XREADGROUP GROUP g c BLOCK 0 STREAMS s >'])(
  '%s takes no job after a long partition, and its connection is closed',
  async (line) => {
    const { cluster, leader, node, worker, heal } = await startWorker(line);
    await cutOff(cluster, node);
    await pass(4000);
    await heal();
    await leader.command('RPUSH', 'q', 'job');
    await leader.command('XADD', 's', '*', 'job', '1');
    await pass(500);
    expect(await leader.command('LLEN', 'q')).toBe(1);
    expect(await leader.command('XPENDING', 's', 'g', '-', '+', 1)).toEqual([]);
    expect(await worker.rest()).toBe('');
  },
);

it('a worker keeps waiting through a short partition', async () => {
  const { cluster, leader, node, worker, heal } = await startWorker('BLPOP q 0');
  await cutOff(cluster, node);
  await pass(1500);
  await heal();
  await leader.command('RPUSH', 'q', 'job');
  expect(await worker.take(encode('q', 'job').length)).toBe(encode('q', 'job'));
});

it('a worker still gets the job that was moved for it as a long partition began', async () => {
  const { cluster, leader, node, worker, heal } = await startWorker('BRPOPLPUSH q active 0');
  cluster.isolate(node);
  await leader.command('RPUSH', 'q', 'job');
  await pass(8000);
  await heal();
  expect(worker.received).toBe('$3\r\njob\r\n');
});

it('a polling worker gets no error, even if it reconnects to the same node', async () => {
  const { cluster, node, worker } = await startWorker('BRPOP q 1');
  await cutOff(cluster, node);
  expect(await worker.rest()).toBe('');
  const again = await node.connect();
  again.send(encode('BRPOP', 'q', '1'));
  expect(await again.rest()).toBe('');
});

it.each([
  ['BRPOP q 1', 'return', ''],
  ['BRPOP q 1', 'drop', '-UNCERTAIN'],
  ['BRPOPLPUSH q active 1', 'return', '-UNCERTAIN'],
])('if no leader confirms its timeout, %s with lost-pops %s gets "%s"', async (line, how, code) => {
  // The node gives up on the wait before it notices that it has no leader.
  const set = { 'election-timeout-ms': '4000', 'lost-pops': how };
  const { cluster, node, worker } = await startWorker(line, set);
  cluster.isolate(node);
  await pass(7000);
  const received = code === '' ? await worker.rest() : worker.received;
  expect(received.split(' ')[0]).toBe(code);
});

it('the library resumes its pop after a long outage', async () => {
  const cluster = await startCluster();
  hostApplications();
  const worker = await connect({ servers: cluster.urls });
  onTestFinished(() => worker.destroy());
  const job = worker.blPop('q', 0);
  await pass(100);
  for (const node of cluster.nodes) cluster.isolate(node);
  await pass(20_000);
  cluster.heal();
  const leader = await cluster.ready();
  await leader.command('RPUSH', 'q', 'job', 'next');
  expect(await job).toEqual({ key: 'q', element: 'job' });
  await pass(1000);
  expect(await leader.command('LRANGE', 'q', 0, -1)).toEqual(['next']);
});
