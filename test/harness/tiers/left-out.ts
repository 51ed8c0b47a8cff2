/** Ends each run with the number of tests that it has left out. */
import path from 'node:path';
import type { Reporter } from 'vitest/node';

/** A table of cases counts once here, as only loading its file would show its length. */
const countTests = (source: string) => source.match(/^\s*(it|test)[(.]/gm)?.length ?? 0;

/** `sources` has the text of each test file, by its path from `root`. */
export function leftOutReporter(
  root: string,
  sources: ReadonlyMap<string, string>,
  print = console.log,
): Reporter {
  return {
    onTestRunEnd(modules) {
      const others = new Map(sources);
      let [skipped, cases] = [0, 0];
      for (const each of modules) {
        others.delete(path.relative(root, each.moduleId));
        skipped += [...each.children.allTests('skipped')].length;
        cases += each.meta().omittedCases ?? 0;
      }
      const elsewhere = [...others.values()].reduce((sum, text) => sum + countTests(text), 0);
      print(
        `Left out: ${skipped} tests and ${cases} cases of tables in these files, and ` +
          `${others.size} other files with at least ${elsewhere} tests. See test/README.md.`,
      );
    },
  };
}
