/** What `npm test` and `npm run test:slow` do less of. All other runs leave nothing out. */
import { TestRunner } from 'vitest';

declare module 'vitest' {
  interface TaskMeta {
    /** The number of cases that firstInQuick() has left out of a file. */
    omittedCases?: number;
  }
}

const isQuick = process.env.TESTS === 'quick' || process.env.TESTS === 'slow';

/** Returns a number of seeds, rounds or commands: `few` in `npm test`, and `usual` elsewhere. */
export function quickOr(few: number, usual: number): number {
  return isQuick ? few : usual;
}

/** Returns the first `count` cases of a table in `npm test`, and all of them elsewhere. */
export function firstInQuick<Case>(count: number, cases: readonly Case[]): Case[] {
  const kept = cases.slice(0, quickOr(count, cases.length));
  const { meta } = (TestRunner.getCurrentTest() ?? TestRunner.getCurrentSuite()).file;
  meta.omittedCases = (meta.omittedCases ?? 0) + cases.length - kept.length;
  return kept;
}
