/** The owner of each hash slot, as one shard knows it. */
import { type SlotRanges, unite } from './slot-ranges.js';

/** Consecutive slots with one owner. The epoch of a slot grows whenever its owner changes. */
export type Run = readonly [first: number, last: number, epoch: number, owner: string];
/** Runs in the order of their slots. */
export type Owners = readonly Run[];

export function slotsOf(owners: Owners, shard: string): SlotRanges {
  return unite(owners.filter((run) => run[3] === shard).map(([first, last]) => [first, last]));
}

export function highestEpoch(owners: Owners): number {
  return owners.reduce((highest, run) => Math.max(highest, run[2]), 0);
}

/** Returns the run with this slot. `owners` must have all slots. */
export function runOf(owners: Owners, slot: number): Run {
  let [low, high] = [0, owners.length - 1];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (owners[middle]![1] < slot) low = middle + 1;
    else high = middle;
  }
  return owners[low]!;
}

/** Replaces the known owners by those of `news`, which may have gaps, wherever `wins` agrees. */
export function overlay(
  known: Owners,
  news: Owners,
  wins: (told: Run, known: Run) => boolean,
): Owners {
  const runs: [...Run][] = [];
  let at = 0;
  for (const run of known) {
    for (let first = run[0]; first <= run[1]; ) {
      while (at < news.length && news[at]![1] < first) at++;
      const told = news[at];
      const isTold = told !== undefined && told[0] <= first;
      const last = Math.min(run[1], told === undefined ? run[1] : isTold ? told[1] : told[0] - 1);
      const [, , epoch, owner] = isTold && wins(told, run) ? told : run;
      const before = runs.at(-1);
      if (before?.[2] === epoch && before[3] === owner) before[1] = last;
      else runs.push([first, last, epoch, owner]);
      first = last + 1;
    }
  }
  return runs;
}

export function isNewer(told: Run, known: Run): boolean {
  return told[2] > known[2];
}

/** Orders any two claims to a slot. Only lost logs can give two owners the same epoch. */
export function outranks(one: Run, other: Run): boolean {
  return one[2] === other[2] ? one[3] < other[3] : isNewer(one, other);
}

export function withOwner(known: Owners, slots: SlotRanges, epoch: number, owner: string): Owners {
  const runs = slots.map(([first, last]): Run => [first, last, epoch, owner]);
  return overlay(known, runs, () => true);
}
