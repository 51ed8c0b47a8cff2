/** The load is high when the process uses or lacks processor time, and only then. */
import { beforeEach, expect, it } from 'vitest';
import { CpuLoad } from '../../../src/node/time/processor-load.js';

let now: number;
let active: number;
let load: CpuLoad;

beforeEach(() => {
  now = 1000;
  active = 500;
  load = new CpuLoad({ monotonicMs: () => now, activeMs: () => active });
});

it('is high while the event loop seldom waits, until the next measurement', () => {
  now += 100;
  active += 70;
  expect(load.isHigh).toBe(true);
  now += 99;
  expect(load.isHigh).toBe(true);
  now += 1;
  active += 69;
  expect(load.isHigh).toBe(false);
});

it('is high when the process must wait for the processor', () => {
  now += 120;
  load.timerFired(now - 25);
  expect(load.isHigh).toBe(true);
});

it('counts a pause once, and short delays of timers not at all', () => {
  now += 120;
  for (let timer = 0; timer < 10; timer++) load.timerFired(now - 15 + timer);
  for (let timer = 0; timer < 50; timer++) load.timerFired(now - 2);
  expect(load.isHigh).toBe(false);
});
