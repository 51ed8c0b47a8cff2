/** Shows that a seeded check of caching finds planted bugs. */
import { expect, it, onTestFinished } from 'vitest';
import type { Plant } from '../sim/planted/plant.js';
import type { Rule, World } from './world.js';

/** `seed` is known to find the bug. */
export type Bug = readonly [rule: Rule, name: string, seed: number, Plant];

const seedsMax = 200;

/** A change of the code may change what a seed does, so the following seeds are tried too. */
export function findsEach(
  bugs: readonly Bug[],
  check: (seed: number) => Promise<World['violations']>,
): void {
  it.each(bugs)('rule %i: %s', async (rule, name, known, plant) => {
    onTestFinished(plant());
    for (let seed = known; seed < known + seedsMax; seed++) {
      if (!(await check(seed)).some((each) => each.rule === rule)) continue;
      if (seed > known) console.log(`To save time, give '${name}' the seed ${seed}.`);
      return;
    }
    expect.fail(`${seedsMax} seeds have not found this bug`);
  });
}
