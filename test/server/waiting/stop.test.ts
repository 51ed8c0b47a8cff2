/** A node that stops gives workers the time to record their jobs, and to move them. */
import { once } from 'node:events';
import { Redis } from 'ioredis';
import { expect, it, onTestFinished, vi } from 'vitest';
import { SystemClock } from '../../../src/node/time/system-clock.js';
import { RawClient, startServer } from '../harness.js';

it('ends the connections that wait for jobs before the others', async () => {
  const { port, server } = await startServer();
  const open = () => new Redis(port, { retryStrategy: null, protocol: 2 });
  const [worker, idle, recorder] = [open(), open(), open()];
  const nothing = idle.blpop('empty', 0);
  await expect.poll(() => recorder.info('clients')).toContain('blocked_clients:1');
  await recorder.rpush('jobs', 'last');
  // The time for the records does not pass before the test is ready.
  const nowMs = new SystemClock().monotonicMs();
  const clock = vi.spyOn(SystemClock.prototype, 'monotonicMs').mockReturnValue(nowMs);
  onTestFinished(() => clock.mockRestore());
  expect(await worker.blpop('jobs', 0)).toEqual(['jobs', 'last']);

  const stopped = server.stop(60_000);
  expect(await nothing).toBe(null);
  await expect.poll(() => idle.status).toBe('end');
  expect(await recorder.hset('taken', 'last', 'worker')).toBe(1);
  expect(await worker.blpop('jobs', 0)).toBe(null);
  await expect.poll(() => worker.status).toBe('end');
  expect(await recorder.hlen('taken')).toBe(1);

  clock.mockRestore();
  await stopped;
  await expect.poll(() => recorder.status).toBe('end');
});

it.each([
  ['tells a worker to move', false, /MOVING/],
  ['ends the wait of a worker that has no other node to move to', true, /_\r\n$/],
])('%s before it closes other connections', async (_, isLeader, told) => {
  const { port, server, group } = await startServer();
  const recorder = new Redis(port, { retryStrategy: null, protocol: 2 });
  const worker = await RawClient.open(port);
  await recorder.rpush('jobs', 'last');
  const nowMs = new SystemClock().monotonicMs();
  const clock = vi.spyOn(SystemClock.prototype, 'monotonicMs').mockReturnValue(nowMs);
  onTestFinished(() => clock.mockRestore());
  worker.send('HELLO 3\r\nCLIENT MAINT_NOTIFICATIONS ON\r\nGET k\r\nBLPOP jobs 0\r\n');
  await worker.until(() => worker.received.endsWith('last\r\n'));
  worker.send('BLPOP jobs 0\r\n');
  await expect.poll(() => recorder.info('clients')).toContain('blocked_clients:1');

  group.isLeader = isLeader;
  const stopped = server.stop(60_000);
  await worker.until(() => told.test(worker.received));
  group.isLeader = true;
  expect(await recorder.hset('taken', 'last', 'worker')).toBe(1);

  worker.close();
  clock.mockRestore();
  await stopped;
});

it('closes idle clients first, those at work when they pause, and then subscribers', async () => {
  const { port, server, group } = await startServer();
  const open = () => new Redis(port, { retryStrategy: null, protocol: 2 });
  const [busy, idle, subscriber] = [open(), open(), open()];
  await Promise.all([idle.ping(), busy.zadd('retry', 1, 'job'), subscriber.subscribe('news')]);
  // The time limit for clients that never pause is not reached.
  const nowMs = new SystemClock().monotonicMs();
  const clock = vi.spyOn(SystemClock.prototype, 'monotonicMs').mockReturnValue(nowMs);
  onTestFinished(() => clock.mockRestore());
  const pending = () => Math.max(...[...server.clients.values()].map((client) => client.pending));
  group.held = true;
  const removed = busy.zrem('retry', 'job');
  await expect.poll(pending).toBe(1);

  const stopped = server.stop(60_000);
  await once(idle, 'end');
  const pushed = busy.lpush('jobs', 'job');
  await expect.poll(pending).toBe(2);
  expect(subscriber.status).toBe('ready');

  const ended = [once(busy, 'end'), once(subscriber, 'end')];
  group.release();
  expect(await Promise.all([removed, pushed])).toEqual([1, 1]);
  await Promise.all([...ended, stopped]);
});

it('stops also if a write gets no answer, as when the leader is paused', async () => {
  const { port, server, group } = await startServer();
  const client = await RawClient.open(port);
  group.held = true;
  client.send('SET k 1\r\n');
  await expect.poll(() => [...server.clients.values()][0]?.pending).toBe(1);
  await server.stop(100);
  // The outcome is unknown, so the client gets neither OK nor a refusal.
  expect(await client.rest()).toBe('');
});
