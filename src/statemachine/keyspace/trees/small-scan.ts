/**
 * Pages through a small collection in hash code order, which is the order that it would have if it
 * were large. So a scan cursor stays valid if the collection grows and changes its format.
 */
import { lengthBytes, readLength } from './lengths.js';

interface SmallCollection {
  /** Returns an item for each member: its hash, its length, and the member itself. */
  sortedFields(): Uint8Array[];
  /** Moves to the member. Returns false if there is none. */
  find(bytes: Uint8Array, from: number, to: number): boolean;
  readonly tree: { read(): void };
}

/**
 * Calls visit() for about `count` members whose hash codes are at least `cursor`, with the tree
 * positioned at each. visit() returns true to end the page early, but a page never ends between
 * equal hash codes. Returns the next cursor, or 0 at the end. `hashAt` is the hash code's offset in
 * the items from sortedFields(). `skipsExpired` is only false below `Level.scansSkipExpired`.
 */
export function scanSmall(
  items: SmallCollection,
  hashAt: number,
  cursor: number,
  count: number,
  visit: () => boolean,
  skipsExpired = true,
): number {
  let [visited, last, isFull] = [0, -1, false];
  for (const item of items.sortedFields()) {
    const hash = readHash(item, hashAt);
    if (hash < cursor) continue;
    if ((visited >= count || isFull) && hash !== last) return hash;
    const lengthAt = hashAt + 4;
    const start = lengthAt + lengthBytes(item[lengthAt]!);
    if (!items.find(item, start, start + readLength(item, lengthAt)) && skipsExpired) continue;
    items.tree.read();
    isFull = visit();
    visited++;
    last = hash;
  }
  return 0;
}

export function readHash(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}
