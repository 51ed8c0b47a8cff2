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

it('closes a client that is at work when it pauses, and an idle one before that', async () => {
  const { port, server } = await startServer();
  const open = () => new Redis(port, { retryStrategy: null, protocol: 2 });
  const [busy, idle] = [open(), open()];
  await Promise.all([idle.ping(), busy.zadd('retry', 1, 'job')]);
  // Only the test lets time pass.
  const wallMs = Date.now();
  const wall = vi.spyOn(Date, 'now').mockReturnValue(wallMs + 1000);
  const nowMs = new SystemClock().monotonicMs();
  const clock = vi.spyOn(SystemClock.prototype, 'monotonicMs').mockReturnValue(nowMs);
  onTestFinished(() => {
    wall.mockRestore();
    clock.mockRestore();
  });
  expect(await busy.zrem('retry', 'job')).toBe(1);

  const stopped = server.stop(60_000);
  await once(idle, 'end');
  expect(await busy.lpush('jobs', 'job')).toBe(1);

  wall.mockReturnValue(wallMs + 2000);
  await Promise.all([once(busy, 'end'), stopped]);
});
