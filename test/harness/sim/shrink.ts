/** Removes faults of a failing seed one by one, as long as it still fails. */
import { oneCluster, type Simulator } from './simulators.js';

/** Returns the numbers of the faults that are not necessary for the failure. */
export async function shrink(
  seed: number,
  simulator: Simulator = oneCluster,
): Promise<ReadonlySet<number>> {
  let without = new Set<number>();
  for (const { number } of simulator.profileOf(seed).faults) {
    const fewer = new Set(without).add(number);
    if (await fails(simulator, seed, fewer)) without = fewer;
  }
  return without;
}

async function fails(
  simulator: Simulator,
  seed: number,
  without: ReadonlySet<number>,
): Promise<boolean> {
  try {
    await simulator.run(seed, without);
    return false;
  } catch {
    return true;
  }
}
