/** Memory goes back so slowly that a garbage collection never has to free much of it at once. */
import { expect, it } from 'vitest';
import { limits } from '../../src/limits.js';
import { SurplusMemory } from '../../src/node/surplus-memory.js';

it('pauses briefly after a page that was moved, and for long after an arena', () => {
  const releasedBySteps = [0, limits.pageArenaBytes, 0, limits.pageArenaBytes];
  const keyspace = {
    allocatedBytes: 10 * limits.pageArenaBytes,
    hasSurplusMemory: true,
    returnMemory(): boolean {
      const bytes = releasedBySteps.shift();
      this.allocatedBytes -= bytes ?? 0;
      return bytes !== undefined;
    },
  };
  const pausesMs: number[] = [];
  let next = () => {};
  const after = (delayMs: number, run: () => void) => {
    pausesMs.push(delayMs);
    next = run;
    return () => {};
  };
  new SurplusMemory({ after }, () => keyspace);
  while (pausesMs.length < 7) next();
  const { sparePagesMs } = limits;
  expect(pausesMs).toEqual([sparePagesMs, sparePagesMs, 3, 256, 3, 256, sparePagesMs]);
});
