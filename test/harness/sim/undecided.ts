/**
 * Bounds the histories that the checker gives up on. That happens now and then, when many clients
 * time out on one key. Such a history proves nothing, so a run with too many of them must fail.
 */
import type { Totals } from './covered.js';

const seedsPerUndecided = 20;

/** What this process has checked. undecided-hooks.ts resets it for each test file. */
export const checkedHistories = { seeds: 0, undecided: 0 };

/** Throws unless there is less than one undecided history per `seedsPerUndecided` seeds. */
export function assertMostlyDecided({ seeds = 0, undecided = 0 }: Totals): void {
  if (undecided === 0 || undecided * seedsPerUndecided < seeds) return;
  throw new Error(
    `The linearizability checker gave up on ${undecided} histories in ${seeds} seeds. ` +
      `It must give up on fewer than one per ${seedsPerUndecided} seeds.`,
  );
}
