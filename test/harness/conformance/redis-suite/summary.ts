/** What a run prints: a line for each file, each test that fails with its reason, and the sum. */
import { writeFileSync } from 'node:fs';
import type { UnitResult } from './comparison.js';
import { reasonOf } from './reasons.js';

export function tellUnit({ unit, passed, total, ...more }: UnitResult) {
  const newer = more.newer > 0 ? `, ${more.newer} of them as 7.2 has them` : '';
  const encodings = more.otherEncodings > 0 ? `, ${more.otherEncodings} with other encodings` : '';
  console.log(`${unit}: ${passed}/${total}${newer}${encodings}`);
  for (const { test, why } of [...more.failures, ...more.ignored]) {
    const reason = reasonOf(unit, test, why);
    console.log(`  - ${test}: ${reason?.reason ?? `UNEXPLAINED: ${why.slice(0, 300)}`}`);
  }
  for (const text of more.between) console.log(`  between tests: ${text.slice(0, 300)}`);
}

function share(passed: number, total: number): string {
  return `${passed}/${total} (${((100 * passed) / total).toFixed(1)} %)`;
}

export function tellAll(results: readonly UnitResult[], jsonFile: string | undefined): void {
  const sum = (of: (result: UnitResult) => number) =>
    results.reduce((all, each) => all + of(each), 0);
  const [passed, total] = [sum((each) => each.passed), sum((each) => each.total)];
  const refused = sum((each) => each.refused);
  console.log(`all: ${share(passed, total)}`);
  if (refused > 0) {
    const left = share(passed, total - refused);
    console.log(`without the ${refused} that need what is refused here: ${left}`);
  }
  if (jsonFile !== undefined) writeFileSync(jsonFile, JSON.stringify(results, null, 1));
}
