/** Which time of entries makes a snapshot due. */
import { expect, it } from 'vitest';
import { SlowEntries } from '../../../src/node/consensus/slow-entries.js';
import type { Entry } from '../../../src/raft/types.js';
import { specOf } from '../../statemachine/words.js';

/** Returns the time that counts for scripts of 1 KiB with these durations. */
function countedMs(durations: readonly number[]): number {
  let nowMs = 0;
  const clock = { monotonicMs: () => nowMs };
  const entries = new SlowEntries({ clock, logStore: {}, logger: { warn: () => {} } });
  const data: Uint8Array = new Uint8Array(1024);
  for (const [at, ms] of durations.entries()) {
    entries.beginEntry({ index: at + 1, data } as Entry);
    entries.beginCommand(specOf('evalsha'), 3);
    nowMs += ms;
    entries.endEntry();
  }
  return entries.totalMs;
}

const quick = Array<number>(10_000).fill(0.5);

it('many quick scripts count for a third, even with a pause among them', () => {
  expect(countedMs([...quick, 200, ...quick])).toBeCloseTo(10_200 / 3, 6);
});

it('scripts count all that they take beyond 8 ms for each KiB', () => {
  expect(countedMs(Array(100).fill(18))).toBeCloseTo(1000 + 800 / 3, 6);
});

it('quick scripts hide at most a second of a slow one', () => {
  expect(countedMs([...quick, 3008])).toBeCloseTo(2000 + 6008 / 3, 6);
});
