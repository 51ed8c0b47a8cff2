import { expect, it } from 'vitest';
import { SharedTimers } from '../../../src/features/waiting/shared-timers.js';

it.each([
  [10, 0],
  [500, 25],
  [2000, 100],
  [60_000, 100],
])('timers of %i ms fire together, never early, and at most %i ms late', (delayMs, lateMs) => {
  let nowMs = 0;
  const pending = new Set<{ atMs: number; run: () => void }>();
  const timers = new SharedTimers({
    monotonicMs: () => nowMs,
    after(ms, run) {
      const timer = { atMs: nowMs + ms, run };
      pending.add(timer);
      return () => void pending.delete(timer);
    },
  });
  const late: number[] = [];
  for (; nowMs < 1000; nowMs++) {
    const dueMs = nowMs + delayMs;
    const cancel = timers.after(delayMs, () => late.push(nowMs - dueMs));
    if (nowMs % 2 === 1) cancel();
  }
  expect(pending.size).toBeLessThanOrEqual(lateMs === 0 ? 500 : 1000 / lateMs + 1);
  for (const { atMs, run } of pending) {
    nowMs = atMs;
    run();
  }
  expect(late).toHaveLength(500);
  expect(late.filter((ms) => ms < 0 || ms > lateMs)).toEqual([]);
});
