import { expect, it } from 'vitest';
import { ElapsedTime } from '../../../src/node/time/elapsed-time.js';
import { FakeClock } from '../fake-clock.js';

class Machine extends FakeClock {
  asked = 0;
  readonly elapsed = new ElapsedTime({
    wallMs: () => this.wall,
    monotonicMs: () => this.monotonic,
    uptimeMs: () => {
      this.asked++;
      // In hundredths of a second, as Linux tells it.
      return Math.floor((this.monotonic + this.suspended + 70_030) / 10) * 10;
    },
  });
}

it('counts the time for which the machine was suspended', () => {
  const machine = new Machine();
  const before = machine.elapsed.nowMs();
  machine.pass(5000);
  machine.suspended += 3_600_000;
  machine.wall += 3_600_000;
  machine.pass(5000);
  expect(Math.abs(machine.elapsed.nowMs() - before - 3_610_000)).toBeLessThanOrEqual(20);
  machine.pass(1000);
  expect(Math.abs(machine.elapsed.nowMs() - before - 3_611_000)).toBeLessThanOrEqual(20);
});

it('follows no wall clock that is set, and asks for the uptime only then', () => {
  const machine = new Machine();
  const before = machine.elapsed.nowMs();
  machine.asked = 0;
  for (const stepMs of [0, 3_600_000, 0, -7_200_000, 500, 0]) {
    machine.wall += stepMs;
    machine.pass(1000);
    machine.elapsed.nowMs();
  }
  expect(machine.elapsed.nowMs() - before).toBe(6000);
  expect(machine.asked).toBe(3);
});

it.each([30, 380, 850])('counts a suspend of %i ms', (ms) => {
  const machine = new Machine();
  const before = machine.elapsed.nowMs();
  machine.suspended += ms;
  machine.wall += ms;
  expect(machine.elapsed.nowMs() - before).toBeGreaterThanOrEqual(ms - 20);
  expect(machine.elapsed.nowMs() - before).toBeLessThanOrEqual(ms);
});

it.each([10, 1000])('does not take an uptime in steps of %i ms for a suspend', (stepMs) => {
  const clock = new FakeClock();
  clock.pass(999);
  const elapsed = new ElapsedTime({
    wallMs: () => clock.wall,
    monotonicMs: () => clock.monotonic,
    uptimeMs: () => Math.floor(clock.monotonic / stepMs) * stepMs,
  });
  for (let round = 0; round < 1000; round++) {
    clock.pass(7);
    clock.wall += 2000;
    expect(elapsed.nowMs()).toBe(clock.monotonic);
  }
});
