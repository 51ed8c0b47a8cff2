/** A node that stops gives workers the time to record their jobs, and to move them. */
import { once } from 'node:events';
import { expect, it } from 'vitest';
import { startCluster, startNode, until } from '../../harness/scenario/index.js';
import { blockedAt, pendingAt } from '../../harness/scenario/situations.js';

it('ends the connections that wait for jobs before the others', async () => {
  const node = await startNode();
  const open = () => node.ioredis({ protocol: 2 });
  const [worker, idle, recorder] = [open(), open(), open()];
  const nothing = idle.blpop('empty', 60);
  await until(() => blockedAt(node).length === 1);
  await recorder.rpush('jobs', 'last');
  expect(await worker.blpop('jobs', 0)).toEqual(['jobs', 'last']);

  const stopped = node.stop();
  expect(await nothing).toBe(null);
  await until(() => idle.status === 'end');
  expect(await recorder.hset('taken', 'last', 'worker')).toBe(1);
  await expect(worker.blpop('jobs', 0)).rejects.toThrow('Connection is closed');
  await until(() => worker.status === 'end');
  expect(await recorder.hlen('taken')).toBe(1);

  await stopped;
  await until(() => recorder.status === 'end');
});

it.each([
  ['tells a worker to move', 2, 0, /MOVING.*\r\n-TRYAGAIN this node stops[^\r]*\r\n$/s],
  ['tells a worker with a time-out to move', 2, 60, /MOVING.*\r\n_\r\n$/s],
  ['ends the wait of a worker that has no other node to move to', 1, 60, /_\r\n$/],
])('%s before it closes other connections', async (_, nodes, seconds, told) => {
  const node = (await startCluster({ nodes, set: { 'maint-notifications': 'yes' } })).leader;
  const recorder = node.ioredis({ protocol: 2 });
  const worker = await node.connect();
  await recorder.rpush('jobs', 'last');
  worker.send('HELLO 3\r\nCLIENT MAINT_NOTIFICATIONS ON\r\nGET k\r\nBLPOP jobs 0\r\n');
  await worker.until(() => worker.received.endsWith('last\r\n'));
  worker.send(`BLPOP jobs ${seconds}\r\n`);
  await until(() => blockedAt(node).length === 1);

  const stopped = node.stop();
  await worker.until(() => told.test(worker.received));
  expect(await recorder.hset('taken', 'last', 'worker')).toBe(1);

  worker.close();
  await stopped;
});

it('closes idle clients first, those at work when they pause, and then subscribers', async () => {
  const node = await startNode();
  const open = () => node.ioredis({ protocol: 2 });
  const [busy, idle, subscriber] = [open(), open(), open()];
  await Promise.all([idle.ping(), busy.zadd('retry', 1, 'job'), subscriber.subscribe('news')]);
  node.disk.hold();
  const removed = busy.zrem('retry', 'job');
  await until(() => pendingAt(node) === 1);

  const stopped = node.stop();
  await once(idle, 'end');
  const pushed = busy.lpush('jobs', 'job');
  await until(() => pendingAt(node) === 2);
  expect(subscriber.status).toBe('ready');

  const ended = [once(busy, 'end'), once(subscriber, 'end')];
  node.disk.release();
  expect(await Promise.all([removed, pushed])).toEqual([1, 1]);
  await Promise.all([...ended, stopped]);
});

it('stops also if a write gets no answer, as when the leader is paused', async () => {
  // During a grace period, the write would time out and get UNCERTAIN.
  const cluster = await startCluster({ set: { 'shutdown-grace-ms': '0' } });
  const node = cluster.node('n2');
  const client = await node.connect();
  for (const other of cluster.nodes) if (other !== node) other.pause();
  client.send('SET k 1\r\n');
  await until(() => pendingAt(node) === 1);
  await node.stop();
  // The outcome is unknown, so the client gets neither OK nor a refusal.
  expect(await client.rest()).toBe('');
});
