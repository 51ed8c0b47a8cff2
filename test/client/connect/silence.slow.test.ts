/** Connections without answers: forgotten ones, slow commands, and commands that block. */
import { expect, it, onTestFinished } from 'vitest';
import { BlockTime } from '../../../src/client/connect/block-time.js';
import { connect, nearCache } from '../../../src/client/index.js';
import { forgetConnections, hostApplications } from '../../harness/scenario/applications.js';
import {
  now,
  pass,
  type ScenarioNode,
  scenario,
  startCluster,
  startNode,
} from '../../harness/scenario/index.js';
import { clientKinds, clientOf, connectTo, outcomeOf } from '../application.js';
import { stallUploads } from './stall-uploads.js';

async function started() {
  hostApplications();
  const node = await startNode();
  const client = await connectTo(node);
  await client.set('k', 'v');
  const losses: unknown[] = [];
  client.on('reconnecting', (reason) => losses.push(reason));
  return { node, client, losses };
}

/** Resolves with the outcome of a call, and its virtual time in whole seconds. */
async function timed(call: Promise<unknown>): Promise<[unknown, number]> {
  const beganMs = now();
  return [await outcomeOf(call), Math.floor((now() - beganMs) / 1000)];
}

async function counter(node: ScenarioNode, name: string): Promise<number> {
  return Number(new RegExp(`${name}:(\\d+)`).exec(String(await node.command('INFO')))![1]);
}

it('a forgotten connection is replaced within two seconds, each time', async () => {
  const { client } = await started();
  for (const count of [1, 2, 3]) {
    forgetConnections();
    expect(await timed(Promise.all([client.get('k'), client.incr('n')]))).toEqual([
      ['v', count],
      1,
    ]);
  }
});

it('it is replaced as quickly if a spare connection from before it was forgotten too', async () => {
  const { node } = await started();
  const worker = await connectTo(node);
  await worker.blPop('jobs', 2);
  const client = await connectTo(node);
  await client.get('k');
  forgetConnections();
  expect(await timed(client.get('k'))).toEqual(['v', 1]);
});

const page = 'x'.repeat(400_000);

it.each(['open', 'closed'])(
  'a large write finds a dead connection that is %s at the node',
  async (end) => {
    const { node } = await started();
    await node.command('ACL', 'SETUSER', 'app', 'on', '>pw', '~*', '+@read', '+@write');
    const client = await connect({ servers: [node.url], username: 'app', password: 'pw' });
    onTestFinished(() => client.destroy());
    await client.set('page', '');
    forgetConnections();
    if (end === 'closed') {
      // The client doesn't learn that the node has closed its end.
      for (const socket of scenario().wires.sockets) if (socket.peer) socket.peer.peer = null;
      await node.command('CLIENT', 'KILL', 'USER', 'app');
    }
    const calls = Promise.all([client.append('page', page), client.get('k')]);
    expect(await timed(calls)).toEqual([[page.length, 'v'], 1]);
  },
);

it('a connection that dies during an upload is replaced', async () => {
  const { client } = await started();
  scenario().wires.bytesPerMs = 200;
  const written = timed(client.append('page', page));
  await pass(500);
  for (const socket of scenario().wires.sockets) socket.peer = null;
  expect(await written).toEqual([page.length, 7]);
});

it.each([
  { stallAtMs: 500, attempts: 2 },
  // The part that has arrived could be sent again in time, but the whole value couldn't.
  { stallAtMs: 2200, attempts: 1 },
  { stallAtMs: 3500, attempts: 1 },
])('an upload that stalls after $stallAtMs ms takes $attempts attempts', async (each) => {
  const { node, client, losses } = await started();
  scenario().wires.bytesPerMs = 100;
  const written = outcomeOf(client.append('page', page));
  await pass(each.stallAtMs);
  await stallUploads(node, 5500);
  expect([await written, losses.length + 1]).toEqual([page.length, each.attempts]);
});

it('a large write that has arrived is not sent again while the node holds it', async () => {
  const { node, client, losses } = await started();
  await node.command('CLIENT', 'PAUSE', 8000, 'WRITE');
  expect([await client.append('page', page), losses]).toEqual([page.length, []]);
});

it("a large write keeps its time if the node can't report on its upload", async () => {
  const { node, client } = await started();
  await node.command('ACL', 'SETUSER', 'other', 'on', '>pw', '~*', '+@all');
  const other = await connect({ servers: [node.url], username: 'other', password: 'pw' });
  onTestFinished(() => other.destroy());
  forgetConnections();
  // The shared probe now belongs to another user.
  await other.get('k');
  void outcomeOf(other.blPop('jobs', 0));
  await pass(2000);
  expect(await timed(client.set('page', 'x'.repeat(100_000)))).toEqual(['OK', 5]);
});

it('a pause of the process does not extend the timeout of a later command', async () => {
  const { node } = await started();
  const client = await connectTo(node, 2000);
  await client.get('k');
  node.pause();
  await scenario().keepClientsBusy(10_000);
  expect(await timed(client.get('k'))).toEqual(['TIMEOUT', 2]);
});

it('a pause of the process does not hide a connection that was forgotten meanwhile', async () => {
  const { client } = await started();
  await scenario().keepClientsBusy(10_000);
  forgetConnections();
  expect(await timed(client.get('k'))).toEqual(['v', 1]);
});

it('a slow command is sent again once, and the next slow one is not', async () => {
  const { node, client, losses } = await started();
  for (const count of [1, 2]) {
    await node.command('CLIENT', 'PAUSE', 8000, 'WRITE');
    expect(await client.incr('n')).toBe(count);
  }
  expect(losses).toHaveLength(1);
});

it.each(['PUBLISH', 'WATCH'])('a silent connection stays for %s', async (name) => {
  const { node, client, losses } = await started();
  if (name === 'WATCH') await client.watch('k');
  await node.command('CLIENT', 'PAUSE', 4500, 'WRITE');
  const calls =
    name === 'WATCH'
      ? client.multi().incr('n').exec()
      : Promise.all([client.incr('n'), client.publish('c', 'm')]);
  expect(await timed(calls)).toEqual([name === 'WATCH' ? [1] : [1, 0], 4]);
  expect(losses).toEqual([]);
});

it('a write and a short pop wait through a failover', async () => {
  hostApplications();
  const cluster = await startCluster();
  const [client, worker] = [await connectTo(cluster.leader), await connectTo(cluster.leader)];
  await pass(100);
  cluster.leader.pause();
  expect(await Promise.all([client.incr('n'), worker.blPop('jobs', 0.5)])).toEqual([1, null]);
});

it('leaves a machine that drops all packets, even without a connection timeout', async () => {
  hostApplications();
  const cluster = await startCluster();
  const client = await connect({ servers: cluster.urls, socket: { connectTimeout: 0 } });
  onTestFinished(() => client.destroy());
  cluster.cutClients(cluster.leader);
  expect(await timed(client.get('k'))).toEqual([null, 2]);
});

it('an idle worker opens no further connections, and notices forgotten ones', async () => {
  const { node, client, losses } = await started();
  const job = client.blPop('jobs', 0);
  await pass(2000);
  const before = await counter(node, 'total_connections_received');
  await pass(40_000);
  // The question itself opens one.
  expect([await counter(node, 'total_connections_received'), losses]).toEqual([before + 1, []]);

  forgetConnections();
  await node.command('RPUSH', 'jobs', 'j');
  const [found, seconds] = await timed(job);
  expect(found).toEqual({ key: 'jobs', element: 'j' });
  expect(seconds).toBeLessThan(3);
});

it('idle workers share one probe, and all of them notice forgotten connections', async () => {
  const { node } = await started();
  const before = await counter(node, 'connected_clients');
  const jobs = [];
  for (let count = 0; count < 5; count++) {
    jobs.push((await connectTo(node)).blPop('jobs', 0));
    await pass(230);
  }
  await pass(3000);
  expect(await counter(node, 'connected_clients')).toBe(before + 5 + 1);
  forgetConnections();
  await node.command('RPUSH', 'jobs', ...'abcde');
  expect((await timed(Promise.all(jobs)))[1]).toBeLessThan(3);
});

it("a new connection survives another client's forgotten probe", async () => {
  const { node, client } = await started();
  await client.blPop('jobs', 2);
  forgetConnections();
  const reader = await connectTo(node);
  expect(await reader.xRead({ key: 's', id: '$' }, { BLOCK: 4000 })).toBeNull();
});

it('a worker stays connected if maxclients leaves no space for a probe', async () => {
  const { client, losses } = await started();
  await client.configSet('maxclients', '1');
  expect([await client.blPop('jobs', 4), losses]).toEqual([null, []]);
});

it('large commands, replies, jobs and messages cross a slow link once', async () => {
  const { node, client, losses } = await started();
  const [large, messages] = ['x'.repeat(400_000), [] as number[]];
  await client.subscribe('news', ({ length }) => messages.push(length));
  scenario().wires.bytesPerMs = 50;
  await client.rPush('jobs', large);
  expect(await client.lIndex('jobs', 0)).toHaveLength(large.length);
  expect((await client.blPop('jobs', 1))?.element).toHaveLength(large.length);
  await node.command('PUBLISH', 'news', large);
  await pass(9000);
  expect([messages, losses]).toEqual([[large.length], []]);
});

it.each(clientKinds)('a near cache on %s reads a large value over a slow link', async (kind) => {
  const { node, client } = await started();
  await client.set('large', JSON.stringify('x'.repeat(450_000)));
  const cache = nearCache<string>(await clientOf(kind, node));
  await cache.get('small');
  scenario().wires.bytesPerMs = 50;
  expect(await outcomeOf(cache.get('large'))).toHaveLength(450_000);
  await cache.close();
});

it('the connection for probes is closed when it is no longer needed', async () => {
  const { node, client } = await started();
  const before = await counter(node, 'connected_clients');
  await client.blPop('jobs', 2);
  await pass(16_000);
  expect(await counter(node, 'connected_clients')).toBe(before);
});

it('a pop ends soon after its time-out: if forgotten, after a restart, or alone', async () => {
  const { node, client } = await started();
  forgetConnections();
  expect(await timed(client.blPop('jobs', 3))).toEqual([null, 3]);

  const restarted = timed(client.blPop('jobs', 20));
  await pass(12_000);
  node.crash();
  await node.start();
  expect(await restarted).toEqual([null, 20]);

  node.crash();
  await pass(100);
  expect(await timed(client.blPop('jobs', 2))).toEqual(['TIMEOUT', 7]);
});

it('pops of one client get their whole time-outs, one after the other', async () => {
  const { client, losses } = await started();
  const pops = await Promise.all([1, 2, 3].map(() => timed(client.blPop('jobs', 6))));
  expect(pops).toEqual([6, 12, 18].map((seconds) => [null, seconds]));
  expect(losses).toEqual([]);
});

it.each([
  ['blmove a b LEFT RIGHT 2', 'blmove a b LEFT RIGHT 1.5'],
  ['bzmpop 2 1 a MIN COUNT 7', 'bzmpop 1.5 1 a MIN COUNT 7'],
  [
    'xreadgroup GROUP block streams BLOCK 200 STREAMS a >',
    'xreadgroup GROUP block streams BLOCK 1 STREAMS a >',
  ],
  ['xread STREAMS block 5', undefined],
  ['blpop a 0', undefined],
  ['blpop a soon', undefined],
])('half a second later, %s is %s', (command, later) => {
  const args = command.split(' ');
  const time = BlockTime.of(args[0]!, args, 0);
  for (const ms of [0, 500]) time?.count(ms, true);
  expect(time?.command.join(' ')).toBe(later);
});
