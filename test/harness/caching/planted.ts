/** Shows that a seeded check of caching finds planted bugs. */
import { expect, it, onTestFinished } from 'vitest';
import type { Plant } from '../sim/planted/plant.js';
import type { Rule, World } from './world.js';

/** `seed` is known to find the bug. */
export type Bug = readonly [rule: Rule, name: string, seed: number, Plant];

const seedsMax = 200;

/**
 * A code change can alter what a seed does. If a bug's seed no longer finds it, the test fails, and
 * its error suggests a later seed that does.
 */
export function findsEach(
  bugs: readonly Bug[],
  check: (seed: number) => Promise<World['violations']>,
): void {
  it.each(bugs)('rule %i: %s', async (rule, name, known, plant) => {
    onTestFinished(plant());
    const finds = async (seed: number) => (await check(seed)).some((each) => each.rule === rule);
    if (await finds(known)) return;
    const stale = `Seed ${known} no longer finds '${name}'`;
    for (let seed = known + 1; seed <= known + seedsMax; seed++) {
      if (await finds(seed)) expect.fail(`${stale}. Replace it with ${seed}, which does.`);
    }
    expect.fail(`${stale}, and neither do the next ${seedsMax}. The check may have become weaker.`);
  });
}
