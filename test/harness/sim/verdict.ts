/**
 * Runs one seed and returns the result. The faults of a failure are reduced to the necessary ones,
 * and it is described in one line.
 */
import { SimFailure } from './failure.js';
import { shrink } from './shrink.js';
import { oneCluster, type Simulator } from './simulators.js';

export interface Failure {
  readonly seed: number;
  /** The command that repeats the run: `node dist/test/harness/sim/run.js ...`. */
  readonly command: string;
  readonly what: string;
  /** The name of the checker, see SimFailure. Other errors are assertions of the program itself. */
  readonly checker: string;
}

export type Verdict =
  | { readonly ok: true; readonly report: object }
  | { readonly ok: false; readonly failure: Failure };

export async function judge(seed: number, simulator: Simulator = oneCluster): Promise<Verdict> {
  try {
    return { ok: true, report: await simulator.run(seed) };
  } catch (error) {
    const left = [...(await shrink(seed, simulator))];
    const without = left.length > 0 ? ` --without ${left.join(',')}` : '';
    const command = `node dist/test/harness/sim/run.js${simulator.option} --seed ${seed}${without}`;
    const what = String(error).split('\n')[0]!;
    return { ok: false, failure: { seed, command, what, checker: checkerOf(error) } };
  }
}

export function checkerOf(error: unknown): string {
  return error instanceof SimFailure ? error.checker : 'assertion in the program';
}
