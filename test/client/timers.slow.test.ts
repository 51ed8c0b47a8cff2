/** The library under the fake timers of an application's tests, and after them. */
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { elapsedMs, monotonicMs, startStopwatch } from '../../src/client/clock.js';
import { nearCache } from '../../src/client/index.js';
import * as timers from '../../src/client/timers.js';
import { waitFor } from '../harness/processes/shared/wait-for.js';
import { startRealNode } from '../harness/scenario/real-node.js';
import { clientKinds, clientOf } from './application.js';

const { nextTick } = process;

/** Unlike Vitest, Jest also fakes `nextTick`. */
function useJestTimers(): void {
  vi.useFakeTimers();
  process.nextTick = () => {};
}

function useRealTimers(): void {
  process.nextTick = nextTick;
  vi.useRealTimers();
}

afterEach(useRealTimers);

it('fake timers drive the timers of the library', () => {
  vi.useFakeTimers();
  const run = vi.fn();
  timers.setTimeout(run, 60_000);
  vi.advanceTimersByTime(60_000);
  expect(run).toHaveBeenCalledOnce();
});

it('only the pending timers of a fake clock run when real timers return', async () => {
  useJestTimers();
  const ran: string[] = [];
  timers.setTimeout(() => ran.push('fired'), 1);
  vi.advanceTimersByTime(1);
  timers.clearTimeout(timers.setTimeout(() => ran.push('cleared'), 1));
  timers.nextTick(() => ran.push('tick'));
  timers.setImmediate(() => ran.push('immediate'));
  timers.setTimeout(() => ran.push('timeout'), 1);
  const interval = timers.setInterval(() => ran.push('interval') && interval.cancel(), 1);
  useRealTimers();
  await waitFor('the timers', () => ran.length >= 5 || null);
  expect(ran.sort()).toEqual(['fired', 'immediate', 'interval', 'tick', 'timeout']);
});

it('a timer of one fake clock moves to the real clock, and leaves both fakes alone', async () => {
  vi.useFakeTimers();
  const [clear, fakeClear] = [vi.fn(), clearInterval];
  globalThis.clearInterval = clear;
  const ran = new Promise<void>((resolve) => {
    const interval = timers.setInterval(resolve, 1);
    onTestFinished(() => interval.cancel());
  });
  globalThis.clearInterval = fakeClear;
  vi.useRealTimers();
  vi.useFakeTimers();
  await ran;
  expect([clear.mock.calls, vi.getTimerCount()]).toEqual([[], 0]);
});

it('a stopwatch counts a jump of the wall clock only if it goes forward', () => {
  vi.useFakeTimers();
  const read = startStopwatch();
  vi.setSystemTime(Date.now() - 60_000);
  expect(read()).toBe(0);
  vi.setSystemTime(Date.now() + 180_000);
  expect(read()).toBe(120_000);
});

it.each([elapsedMs, monotonicMs])('%o does not go back when real timers return', (read) => {
  vi.useFakeTimers();
  vi.advanceTimersByTime(3_600_000);
  const beforeMs = read();
  vi.useRealTimers();
  expect(read()).toBeGreaterThanOrEqual(beforeMs);
});

describe.each(clientKinds)('a near cache on %s', (kind) => {
  it('recovers by itself after a test with fake timers', async () => {
    const node = await startRealNode();
    onTestFinished(() => node.stop());
    const client = await clientOf(kind, node);
    const cache = nearCache(client, { prefix: 'p:', backgroundStore: true });
    onTestFinished(() => cache.close());
    await cache.getOrLoad('before', () => 1);
    await cache.caughtUp();

    // The node shares this process, so the timers are faked for a single step only.
    useJestTimers();
    const later = nearCache(client, { prefix: 'p:' });
    onTestFinished(() => later.close());
    const calls = [cache.getOrLoad('during', () => 2), client.get('k'), later.get('before')];
    for (let count = 0; count < 20; count++) await null;
    vi.advanceTimersByTime(60_000);
    for (let count = 0; count < 20; count++) await null;
    useRealTimers();

    await Promise.allSettled(calls);
    for (const each of [cache, later]) {
      await waitFor(
        'a hit',
        async () => (await each.getOrLoad('after', () => 3)) === each.peek('after') || null,
      );
    }
    await node.command('DEL', 'p:after');
    await cache.caughtUp();
    expect(cache.peek('after')).toBeUndefined();
  });
});
