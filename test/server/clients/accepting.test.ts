/** Busy clients must not keep new ones waiting, nor the other way round. */
import { expect, it } from 'vitest';
import type { Client } from '../../../src/server/clients/client.js';
import { acceptingMsMax, ClientScheduler } from '../../../src/server/clients/client-scheduler.js';

/** Each iteration takes one connection in 1 ms, and the next command of each answered client. */
function accept(connections: number) {
  const due: (() => void)[] = [];
  const later = (run: () => void) => void due.push(run);
  let [nowMs, answered, repliedMs, longestHoldMs] = [0, 100, 0, 0];
  const clock = { monotonicMs: () => nowMs, endOfIteration: later, nextIteration: later };
  const scheduler = new ClientScheduler(clock);
  const flush = () => {
    answered++;
    longestHoldMs = Math.max(longestHoldMs, nowMs - repliedMs);
  };
  for (let left = connections; left >= 0; left--) {
    if (left > 0) {
      nowMs++;
      scheduler.connectionArrived();
    }
    for (; answered > 0; answered--) {
      repliedMs = ++nowMs;
      scheduler.flushSoon({ flush } as unknown as Client);
    }
    for (const run of due.splice(0)) run();
  }
  return { nowMs, longestHoldMs, answered };
}

it('500 connections are accepted within a timeout of 2 s, beside rounds of 100 ms', () => {
  const { nowMs, longestHoldMs } = accept(500);
  expect(nowMs).toBeLessThan(2000);
  expect(longestHoldMs).toBe(acceptingMsMax);
});

it('replies wait no longer than connections arrive', () => {
  expect(accept(1)).toMatchObject({ longestHoldMs: 0, answered: 100 });
  expect(accept(5)).toMatchObject({ longestHoldMs: 4, answered: 100 });
});
