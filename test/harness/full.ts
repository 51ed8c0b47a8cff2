/**
 * Random and repeated tests have a short form, and a long one for `npm run soak`, which runs each
 * test file again that imports this one, also through others:
 *
 *   const seeds = howMany(60, 2000);
 *
 * The long form of one file: `TESTS=full npx vitest run test/some/file.test.ts`. (Nodes take each
 * variable that begins with TGCACHE_ for a setting.)
 */

/** Returns the number of seeds, rounds or commands: `few`, or `all` in the long form. */
export function howMany(few: number, all: number): number {
  return process.env.TESTS === 'full' ? Math.max(few, all) : few;
}
