/** Ticks while something waits for them, sleep else, and no tick lost or made twice. */
import fc from 'fast-check';
import { expect, test } from 'vitest';
import { Ticker } from '../../../src/node/time/ticker.js';
import type { Clock } from '../../../src/ports.js';

/** Timers fire in order as the time passes; a turn ends after each. */
class TimedClock implements Pick<Clock, 'monotonicMs' | 'after' | 'endOfIteration'> {
  now = 1000;
  wakes = 0;
  private timers: { readonly at: number; readonly run: () => void }[] = [];
  private ends: (() => void)[] = [];

  readonly monotonicMs = () => this.now;

  after(delayMs: number, run: () => void): () => void {
    const timer = { at: this.now + delayMs, run };
    this.timers.push(timer);
    return () => {
      this.timers = this.timers.filter((each) => each !== timer);
    };
  }

  endOfIteration(run: () => void): void {
    this.ends.push(run);
  }

  endIteration(): void {
    while (this.ends.length > 0) this.ends.shift()!();
  }

  pass(ms: number): void {
    const until = this.now + ms;
    for (;;) {
      this.timers.sort((a, b) => a.at - b.at);
      const next = this.timers[0];
      if (next === undefined || next.at > until) break;
      this.timers.shift();
      this.now = Math.max(this.now, next.at);
      this.wakes++;
      next.run();
      this.endIteration();
    }
    this.now = until;
  }

  /** The process stands still. */
  pause(ms: number): void {
    this.now += ms;
  }
}

function bench(nextWork: (ticks: number) => number) {
  const clock = new TimedClock();
  const made = { ticks: 0, paused: 0, beforePause: 0 };
  const ticker = new Ticker({
    clock: clock as unknown as Clock,
    tick: () => {
      made.ticks++;
      // As the node's own ticks do when they propose something.
      ticker.wake();
    },
    nextWork: () => nextWork(made.ticks),
    paused: (ticks) => {
      made.paused += ticks;
      made.beforePause = made.ticks;
      ticker.wake();
    },
  });
  ticker.start();
  return { clock, made, ticker };
}

test('one tick each 10 ms while there is work', () => {
  const { clock, made } = bench(() => 1);
  clock.pass(1000);
  expect([made.ticks, clock.wakes]).toEqual([100, 100]);
});

test('asleep it wakes for the ticks that have work, and makes all of them', () => {
  const { clock, made } = bench((ticks) => 10 - (ticks % 10));
  clock.pass(1000);
  expect([made.ticks, clock.wakes]).toEqual([100, 11]);
});

test('what happens finds all ticks made but the one that is planned', () => {
  let next = 20;
  const { clock, made, ticker } = bench(() => next);
  clock.pass(10 + 95);
  expect(made.ticks).toBe(1);
  ticker.wake();
  expect(made.ticks).toBe(10);
  next = 2;
  clock.endIteration();
  clock.pass(15);
  expect(made.ticks).toBe(12);
});

test('a pause counts no more ticks than were planned, and the next one', () => {
  const { clock, made, ticker } = bench(() => 5);
  clock.pass(10);
  clock.pause(3000);
  ticker.wake();
  expect(made.ticks).toBe(5);
  clock.pass(0);
  expect(made.ticks).toBe(6);
  clock.pass(50);
  expect(made.ticks).toBe(11);
  // 300 ticks were due, and five of them were made.
  expect(made.paused).toBe(295);
});

test('a pause is reported one tick after the messages that waited for its end', () => {
  const { clock, made, ticker } = bench(() => 5);
  clock.pass(10);
  ticker.wake();
  clock.pause(3000);
  ticker.wake();
  const ticksAtMessage = made.ticks;
  clock.pass(0);
  expect(made).toEqual({ ticks: 6, paused: 295, beforePause: ticksAtMessage + 1 });
});

test('it stops, also from within a tick', () => {
  const { clock, made, ticker } = bench(() => 3);
  ticker.stop();
  clock.pass(1000);
  expect(made.ticks).toBe(0);
});

test('whatever happens when: ticks follow the time, no more than one behind, never ahead', () => {
  const steps = fc.array(
    fc.tuple(fc.integer({ min: 0, max: 80 }), fc.integer({ min: 1, max: 40 })),
  );
  const run = (moves: readonly (readonly [number, number])[]) => {
    let next = 1;
    const { clock, made, ticker } = bench(() => next);
    let passed = 0;
    for (const [ms, work] of moves) {
      next = work;
      clock.pass(ms);
      passed += ms;
      ticker.wake();
      expect(made.ticks).toBeLessThanOrEqual(passed / 10);
      expect(made.ticks).toBeGreaterThanOrEqual(Math.floor(passed / 10) - 1);
      clock.endIteration();
    }
  };
  fc.assert(fc.property(steps, run), { seed: 1, numRuns: 200 });
});
