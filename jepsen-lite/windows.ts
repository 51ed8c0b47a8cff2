/**
 * Precomputes which operations the search can choose from at each point in a history. Known
 * operations are numbered in order of return. Just before operation i returns, the candidates are
 * the "open" operations, which have been called but haven't returned:
 *
 *     0:  |-----|             open[0] = [0, 1]
 *     1:     |--------|       open[1] = [1, 2]
 *     2:           |------|   open[2] = [2]
 *
 * Each operation is also assigned a bit in the search's set of taken operations. The bit is reused
 * once the operation has returned, so the set only needs one bit per concurrent client.
 */

/** When an operation was called, and when it returned. */
export interface Interval {
  readonly call: number;
  readonly ret: number;
}

interface Step {
  readonly operation: Interval;
}

export interface Windows {
  /** `open[i]` lists the known operations that are open when operation i returns, in order. */
  readonly open: readonly (readonly number[])[];
  /** `bits[i]` is the position of the bit that is assigned to known operation i. */
  readonly bits: readonly number[];
  readonly bitCount: number;
  /** `unknown[i]` is the number of unknown operations called by the time operation i returns. */
  readonly unknown: readonly number[];
}

export function windowsOf(known: readonly Step[], unknown: readonly Step[]): Windows {
  const byCall = known.map((_, at) => at).sort((a, b) => callOf(known, a) - callOf(known, b));
  const open: number[][] = [];
  const unknownUntil: number[] = [];
  const bits: number[] = new Array(known.length).fill(0);
  const free: number[] = [];
  let bitCount = 0;
  let called = 0;
  let unknownCalled = 0;
  for (const [at, { operation }] of known.entries()) {
    const now = (open.at(-1) ?? []).filter((place) => place >= at);
    if (at > 0) free.push(bits[at - 1]!);
    while (called < byCall.length && callOf(known, byCall[called]!) <= operation.ret) {
      const place = byCall[called++]!;
      bits[place] = free.pop() ?? bitCount++;
      now.push(place);
    }
    while ((unknown[unknownCalled]?.operation.call ?? Infinity) <= operation.ret) unknownCalled++;
    open.push(now.sort((a, b) => a - b));
    unknownUntil.push(unknownCalled);
  }
  return { open, bits, bitCount, unknown: unknownUntil };
}

function callOf(steps: readonly Step[], at: number): number {
  return steps[at]!.operation.call;
}
