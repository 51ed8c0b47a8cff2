/** Sets of hash slots, as sorted ranges that neither overlap nor touch. */

/** The first and the last slot. */
export type SlotRange = readonly [first: number, last: number];
export type SlotRanges = readonly SlotRange[];

/** Returns the set of the slots in any of these ranges, which may have any order. */
export function unite(...sets: readonly SlotRanges[]): SlotRanges {
  const united: [number, number][] = [];
  for (const [first, last] of sets.flat().sort((one, other) => one[0] - other[0])) {
    const before = united.at(-1);
    if (before !== undefined && first <= before[1] + 1) before[1] = Math.max(before[1], last);
    else united.push([first, last]);
  }
  return united;
}

export function subtract(slots: SlotRanges, removed: SlotRanges): SlotRanges {
  const left: SlotRange[] = [];
  let at = 0;
  for (let [first, last] of slots) {
    while (first <= last) {
      while (at < removed.length && removed[at]![1] < first) at++;
      const [gapFirst, gapLast] = removed[at] ?? [last + 1, last];
      if (gapFirst > first) left.push([first, Math.min(last, gapFirst - 1)]);
      first = gapLast + 1;
    }
  }
  return left;
}

export function intersect(one: SlotRanges, other: SlotRanges): SlotRanges {
  return subtract(one, subtract(one, other));
}

export function overlaps(one: SlotRanges, other: SlotRanges): boolean {
  return intersect(one, other).length > 0;
}

export function hasSlot(slots: SlotRanges, slot: number): boolean {
  return slots.some(([first, last]) => first <= slot && slot <= last);
}

export function countSlots(slots: SlotRanges): number {
  return slots.reduce((sum, [first, last]) => sum + last - first + 1, 0);
}

/** Returns the lowest `count` slots, or all of them if there are fewer. */
export function firstSlots(slots: SlotRanges, count: number): SlotRanges {
  const found: SlotRange[] = [];
  let left = count;
  for (const [first, last] of slots) {
    if (left <= 0) break;
    found.push([first, Math.min(last, first + left - 1)]);
    left -= last - first + 1;
  }
  return found;
}

/** Formats the ranges like "0-99 200-200". */
export function rangesText(slots: SlotRanges): string {
  return slots.map((range) => range.join('-')).join(' ');
}
