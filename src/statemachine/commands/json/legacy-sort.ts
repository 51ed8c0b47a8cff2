/**
 * Below `Level.fixedJsonSortCost`, a JSON write is charged for each comparison that sorts its
 * targets, so all nodes must make the same comparisons. Node.js 20 to 24 use TimSort for every
 * array, whereas Node.js 26 sorts short arrays differently. This file repeats what TimSort does
 * with a short array: it finds the run at the start, and adds the rest by binary insertion.
 */

/** For arrays of at least this length, Node.js 20 to 26 make the same comparisons. */
const agreedLengthMin = 8;

type Compare<Item> = (one: Item, other: Item) => number;

/** Sorts in place, and calls `compare` with the same pairs as Node.js 24. */
export function sortAsNode24<Item>(items: Item[], compare: Compare<Item>): Item[] {
  if (items.length < 2) return items;
  if (items.length >= agreedLengthMin) return items.sort(compare);
  for (let next = orderFirstRun(items, compare); next < items.length; next++) {
    const item = items[next]!;
    let low = 0;
    let high = next;
    while (low < high) {
      const middle = (low + high) >> 1;
      if (compare(item, items[middle]!) < 0) high = middle;
      else low = middle + 1;
    }
    items.copyWithin(low + 1, low, next);
    items[low] = item;
  }
  return items;
}

/** Returns the length of the run at the start, after reversing it if it is strictly descending. */
function orderFirstRun<Item>(items: Item[], compare: Compare<Item>): number {
  const descendsAt = (at: number) => compare(items[at]!, items[at - 1]!) < 0;
  const isDescending = descendsAt(1);
  let length = 2;
  while (length < items.length && descendsAt(length) === isDescending) length++;
  if (isDescending) items.splice(0, length, ...items.slice(0, length).reverse());
  return length;
}
