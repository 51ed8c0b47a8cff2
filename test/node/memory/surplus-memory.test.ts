/** Memory goes back so slowly that a garbage collection never has to free much of it at once. */
import { expect, it } from 'vitest';
import { nodeLimits } from '../../../src/node/limits.js';
import { SurplusMemory } from '../../../src/node/memory/surplus-memory.js';
import { machineLimits } from '../../../src/statemachine/limits.js';

it('pauses briefly after a page that was moved, and for long after an arena', () => {
  const releasedBySteps = [0, machineLimits.pageArenaBytes, 0, machineLimits.pageArenaBytes];
  const keyspace = {
    stats: { allocatedBytes: 10 * machineLimits.pageArenaBytes },
    memory: {
      hasSurplus: true,
      returnSurplus(): boolean {
        const bytes = releasedBySteps.shift();
        keyspace.stats.allocatedBytes -= bytes ?? 0;
        return bytes !== undefined;
      },
    },
  };
  const pausesMs: number[] = [];
  let next = () => {};
  const after = (delayMs: number, run: () => void) => {
    pausesMs.push(delayMs);
    next = run;
    return () => {};
  };
  new SurplusMemory(
    { after },
    () => keyspace,
    () => Number.POSITIVE_INFINITY,
  );
  while (pausesMs.length < 7) next();
  const { sparePagesMs } = nodeLimits;
  expect(pausesMs).toEqual([sparePagesMs, sparePagesMs, 3, 256, 3, 256, sparePagesMs]);
});

it.each([
  [100, []],
  [99, [3]],
])('ends its wait only above its share: 100 bytes of %i', (share, expected) => {
  const keyspace = {
    stats: { allocatedBytes: 100 },
    memory: { hasSurplus: true, returnSurplus: () => true },
  };
  const pausesMs: number[] = [];
  const after = (delayMs: number) => {
    pausesMs.push(delayMs);
    return () => {};
  };
  const surplus = new SurplusMemory(
    { after },
    () => keyspace,
    () => share,
  );
  surplus.check();
  surplus.check();
  expect(pausesMs.slice(1)).toEqual(expected);
});

it('keeps pace with writers that replace the values by those of another size', () => {
  const keyspace = {
    stats: { allocatedBytes: 100 },
    memory: { hasSurplus: true, returnSurplus: () => --keyspace.stats.allocatedBytes > 0 },
  };
  const due: (() => void)[] = [];
  const after = (delayMs: number, run: () => void) => {
    if (delayMs === 0) due.push(run);
    return () => {};
  };
  let share = 125;
  const surplus = new SurplusMemory(
    { after },
    () => keyspace,
    () => share,
  );
  const grow = (bytes: number) => {
    keyspace.stats.allocatedBytes += bytes;
    surplus.check();
    surplus.check();
    for (const run of due.splice(0)) run();
    return keyspace.stats.allocatedBytes;
  };
  expect([20, 20, 20, 50, 0].map(grow)).toEqual([120, 125, 125, 143, 125]);
  share = 12;
  expect([0, 20].map(grow)).toEqual([125, 125]);
});
