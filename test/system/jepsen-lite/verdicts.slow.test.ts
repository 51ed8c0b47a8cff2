/** Recorded histories of real clusters with their published verdicts. */

import { afterAll, beforeEach, describe, expect, it } from 'vitest';
import { check, defaultBounds } from '../../../jepsen-lite/check.js';
import { needsOutsideData } from '../../harness/outside-data.js';
import { firstWrongReturn } from '../../jepsen-lite/brute-force.js';
import { published, readHistory } from './porcupine-histories.js';

/** The worst needs 529: far below a second, and far above what a slip would cost. */
const stepsMax = 20_000;

describe('published verdicts', () => {
  const spent: { file: string; ms: number; steps: number }[] = [];

  beforeEach((context) => needsOutsideData(context));

  it('cover 55 histories', () => {
    expect(published).toHaveLength(55);
  });

  it.each(published)('%s: %s', (file, verdict) => {
    const start = performance.now();
    const history = readHistory(file);
    const report = check(history, { ...defaultBounds, stepsMax });
    spent.push({ file, ms: Math.round(performance.now() - start), steps: report.steps });
    expect(report.verdict).toBe(verdict);
    expect(report.failure?.isShortest).toBe(verdict === 'linearizable' ? undefined : true);
  });

  it('the failing prefix is linearizable without its last operation', () => {
    const wrong = published.filter(([, verdict]) => verdict === 'not linearizable');
    for (const [file] of wrong) {
      const { init, operations } = readHistory(file);
      const { offending, explained, key } = check({ init, operations }).failure!;
      const before = operations.filter((each) => each.key === key && each.ret < offending.ret);
      const order = explained.map(({ operation }) => operation);
      expect(before.filter((each) => !order.includes(each))).toEqual([]);
      // In single file the order is the only one left to try.
      const inFile = order.map((operation, at) => {
        const isKnown = before.includes(operation);
        const { result: _, ...asked } = { result: undefined, ...operation.action };
        const action = isKnown ? operation.action : (asked as typeof operation.action);
        return { ...operation, action, outcome: 'ok' as const, call: 2 * at, ret: 2 * at };
      });
      expect(firstWrongReturn(init, inFile), file).toBe(null);
    }
  });

  afterAll(() => {
    const [slowest] = spent.sort((a, b) => b.ms - a.ms);
    if (slowest !== undefined)
      console.log(`slowest of ${spent.length}: ${JSON.stringify(slowest)}`);
  });
});
