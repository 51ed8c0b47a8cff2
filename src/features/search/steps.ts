/**
 * Cooperative multitasking for search, and sorting that uses it. Long-running work is written as a
 * generator, and at each `yield` the node may apply log entries and serve other clients.
 */
export type Steps<Result = void> = Generator<undefined, Result, undefined>;

export type Comparator<Item> = (one: Item, other: Item) => number;

/** The number of items per step, for work that takes well under a microsecond per item. */
export const BATCH = 1024;

/** Returns true for the last item of each batch. */
export const endsBatch = (nth: number) => (nth & (BATCH - 1)) === BATCH - 1;

/** Returns the first `most` items in sorted order, using a stable merge sort. */
export function* sorted<Item>(
  items: readonly Item[],
  order: Comparator<Item>,
  most = items.length,
): Steps<Item[]> {
  // Sorting compares each item several times, so a step sorts less than a full batch.
  if (items.length <= BATCH / 4) return [...items].sort(order).slice(0, most);
  const half = items.length >>> 1;
  const first = yield* sorted(items.slice(0, half), order, most);
  yield;
  return yield* merged(first, yield* sorted(items.slice(half), order, most), order, most);
}

/** Returns the first `most` items of two sorted lists. */
function* merged<Item>(
  one: readonly Item[],
  other: readonly Item[],
  order: Comparator<Item>,
  most: number,
): Steps<Item[]> {
  const all: Item[] = [];
  const count = Math.min(most, one.length + other.length);
  for (let a = 0, b = 0; a + b < count; ) {
    const takesFromOne = b === other.length || (a < one.length && order(one[a]!, other[b]!) <= 0);
    all.push(takesFromOne ? one[a++]! : other[b++]!);
    if (endsBatch(a + b)) yield;
  }
  return all;
}

/** Like merged(), but if `added` is short, it uses binary search to save comparisons. */
export function* inserted<Item>(
  many: readonly Item[],
  added: readonly Item[],
  order: Comparator<Item>,
  most: number,
): Steps<Item[]> {
  if (added.length > Math.min(BATCH, many.length)) return yield* merged(many, added, order, most);
  const runs: Item[][] = [];
  let from = 0;
  for (const item of added) {
    let to = from;
    for (let end = many.length; to < end; ) {
      const middle = (to + end) >>> 1;
      if (order(many[middle]!, item) <= 0) to = middle + 1;
      else end = middle;
    }
    runs.push(many.slice(from, to), [item]);
    from = to;
    yield;
  }
  const all = ([] as Item[]).concat(...runs, many.slice(from));
  all.length = Math.min(all.length, most);
  return all;
}
