/** Scales a test to the command that runs it. */
import { TestRunner } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    /** The number of table cases that byTier() has left out of a file. */
    omittedCases?: number;
  }
}

/** A number of seeds, rounds or commands per tier. A tier without its own size uses `usual`. */
interface Sizes {
  /** For `npm test` and `npm run test:slow`. */
  readonly quick?: number;
  /** For `test:system`, `test:release` and a run of a single file. */
  readonly usual: number;
  /** For `test:release -- --full-size`, with which `npm run soak` ends. */
  readonly full?: number;
}

/** Returns the size for the current tier. */
export function byTier(sizes: Sizes): number;
/** Returns the first `quick` cases of a table in the quick tiers, and all of them otherwise. */
export function byTier<Case>(sizes: { readonly quick: number }, cases: readonly Case[]): Case[];
export function byTier<Case>(sizes: Partial<Sizes>, cases?: readonly Case[]): number | Case[] {
  const size = currentSize({ usual: cases?.length ?? 0, ...sizes });
  if (cases === undefined) return size;
  const kept = cases.slice(0, size);
  const { meta } = (TestRunner.getCurrentTest() ?? TestRunner.getCurrentSuite()).file;
  meta.omittedCases = (meta.omittedCases ?? 0) + cases.length - kept.length;
  return kept;
}

function currentSize({ usual, quick = usual, full = usual }: Sizes): number {
  const tier = process.env.TESTS;
  if (tier === 'quick' || tier === 'slow') return quick;
  return tier === 'full' ? Math.max(usual, full) : usual;
}
