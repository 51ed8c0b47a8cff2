/**
 * Which tests run when. `npm test` is what people run before each commit, in a few minutes. It
 * shows once that each feature works, with real processes where they matter. The longer modes have
 * the rest as well:
 *
 * - the same shown again: under load, during long faults, with more seeds or in other settings;
 * - clients and packages of others, besides the usual ones (test/processes/cluster.test.ts);
 * - rare cases of the console, its accessibility and pictures, and its looks on a phone.
 *
 * `npm run test:full` runs `npm test`, and then again, in full, each test file that imports this
 * one, also through others:
 *
 *   const seeds = howMany(60, 2000);
 *   it.runIf(full)('holds for 20 minutes', ...);
 *
 * One file alone in full: `TESTS=full npx vitest run test/some/file.test.ts`. The CI runs
 * `npm test` with `TESTS=ci`: once, with all these tests, but with few of their repetitions.
 * (Nodes take each variable that begins with TGCACHE_ for a setting.)
 */
export const full = process.env.TESTS === 'full' || process.env.TESTS === 'ci';
/** Whether tests find planted bugs shows what these tests are worth, and changes seldom. */
export const proofs = process.env.TESTS === 'full';
/**
 * Some tests need a machine without other work, because real nodes meet their time limits only
 * there. The simulator shows the same in the CI.
 */
export const undisturbed = process.env.TESTS === 'full';
const isCi = process.env.TESTS === 'ci';

/**
 * Seeds, rounds or commands: so many for `npm test`, all of them for `npm run test:full`, and a
 * twelfth of them for the CI unless `inCi` is given.
 */
export function howMany(few: number, all: number, inCi = Math.ceil(all / 12)): number {
  if (!full) return few;
  return isCi ? Math.max(few, inCi) : Math.max(few, all);
}
