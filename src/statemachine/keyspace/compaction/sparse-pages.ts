/** Chooses which slab pages compaction should empty. */
import { SIZE_CLASSES } from '../memory/header.js';
import { classBytes } from '../memory/size-classes.js';
import { type BlockStore, PageMeta } from '../memory/slab.js';

export interface SparsePages {
  readonly pages: number[];
  /** Approximate size of the holes that are gone when these pages are empty. */
  gainBytes: number;
}

/** Pages are sorted by a single number: used blocks * PAGE_RANGE + page. */
const PAGE_RANGE = 2 ** 16;

/** Returns each size class's emptiest pages, as many as fit into the other pages' holes. */
export function sparsePages(blocks: BlockStore): SparsePages {
  const chosen: SparsePages = { pages: [], gainBytes: 0 };
  for (let sizeClass = 0; sizeClass < SIZE_CLASSES; sizeClass++) addOf(blocks, sizeClass, chosen);
  return chosen;
}

/** Adds one size class's emptiest pages to `chosen`. */
function addOf(blocks: BlockStore, sizeClass: number, chosen: SparsePages): void {
  const usedIn = (page: number) => blocks.meta(page, PageMeta.used);
  const reachedIn = (page: number) => blocks.meta(page, PageMeta.reached);
  const open = blocks.pagesWithFreeBlocks(sizeClass);
  if (open.length === 0) return;
  const order = Float64Array.from(open, (page) => usedIn(page) * PAGE_RANGE + page).sort();
  const pages = Array.from(order, (both) => both % PAGE_RANGE);
  const used = sum(pages, usedIn);
  // The fullest pages are last, and stay.
  let staying = Math.ceil(used / blocks.pageBlocks[sizeClass]!);
  // If even the last page would be mostly holes, its blocks move to a new one.
  if (staying === 1 && 2 * used < reachedIn(pages.at(-1)!)) staying = 0;
  const leaving = pages.slice(0, pages.length - staying);
  for (const page of leaving) chosen.pages.push(page);
  // Emptying the pages frees all the blocks that they have ever used. But their live blocks need
  // space elsewhere, so we can't gain more than the total number of holes.
  const gain = Math.min(sum(leaving, reachedIn), sum(pages, reachedIn) - used);
  chosen.gainBytes += gain * classBytes(sizeClass);
}

function sum(pages: readonly number[], countOf: (page: number) => number): number {
  return pages.reduce((total, page) => total + countOf(page), 0);
}
