/**
 * A shard's slot map, which gives every hash slot an owner and an epoch. It is run-length encoded:
 * `[[0, 99, 1, 'a'], [100, 16383, 2, 'b']]` means that shard `a` owns slots 0 to 99 at epoch 1, and
 * shard `b` owns the rest at epoch 2.
 */
import { type SlotRanges, unite } from './slot-ranges.js';

/** Consecutive slots with one owner. The epoch of a slot grows whenever its owner changes. */
export type Run = readonly [first: number, last: number, epoch: number, owner: string];
/** Runs sorted by slot. */
export type Owners = readonly Run[];

export function slotsOf(owners: Owners, shard: string): SlotRanges {
  return unite(owners.filter((run) => run[3] === shard).map(([first, last]) => [first, last]));
}

export function highestEpoch(owners: Owners): number {
  return owners.reduce((highest, run) => Math.max(highest, run[2]), 0);
}

/** Finds the run that contains this slot by binary search. `owners` must cover all slots. */
export function runOf(owners: Owners, slot: number): Run {
  let [low, high] = [0, owners.length - 1];
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (owners[middle]![1] < slot) low = middle + 1;
    else high = middle;
  }
  return owners[low]!;
}

/**
 * Merges `news`, which may have gaps, into the slot map `known`. A run that the news has `told` us
 * replaces a known one where `wins` is true.
 */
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

/**
 * Returns true if the first claim to a slot beats the second. The higher epoch wins, and the lower
 * shard ID breaks a tie, which can only happen after a log was lost.
 */
export function outranks(one: Run, other: Run): boolean {
  return one[2] === other[2] ? one[3] < other[3] : isNewer(one, other);
}

export function withOwner(known: Owners, slots: SlotRanges, epoch: number, owner: string): Owners {
  const runs = slots.map(([first, last]): Run => [first, last, epoch, owner]);
  return overlay(known, runs, () => true);
}
