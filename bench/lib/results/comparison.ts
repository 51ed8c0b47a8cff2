/** Prints what one system measured, and how that compares with others. */
import { median } from '../load/load-result.js';
import { pairedRatio, ratioText } from './ratio.js';

/** Prints the median of each figure. The first system is compared with each of the others. */
export function printComparison<Result>(
  title: string,
  turns: ReadonlyMap<{ readonly name: string }, readonly Result[]>,
  figures: Readonly<Record<string, (result: Result) => number>>,
): void {
  console.log(title);
  const [own, ...others] = [...turns];
  for (const [what, pick] of Object.entries(figures)) {
    const shown = (results: readonly Result[]): string =>
      median(results.map(pick)).toLocaleString('en', { maximumSignificantDigits: 3 });
    console.log(`  ${what}: ${shown(own![1])}`);
    for (const [{ name }, theirs] of others) {
      const ratio = ratioText(pairedRatio(own![1].map(pick), theirs.map(pick)));
      console.log(`    ${name}: ${shown(theirs)}, ratio ${ratio}`);
    }
  }
}
