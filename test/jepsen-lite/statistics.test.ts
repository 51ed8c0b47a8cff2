/** The results of a run: statistics, the printed report, JSON and the exit code. */
import { expect, it } from 'vitest';
import { summary } from '../../jepsen-lite/report.js';
import { exitCodeOf } from '../../jepsen-lite/run.js';
import {
  coveredBy,
  nemesisStatistics,
  type PhaseSummary,
  type RunReport,
  reportAsJson,
} from '../../jepsen-lite/statistics.js';

function phase(nemesis: string, gapMs: number, agreeMs: number, isFine = true): PhaseSummary {
  const counts = { operations: 100, refused: 3, unknown: 1, elections: 1, restarts: 2, nodes: 3 };
  const where = { kind: 'redirect', network: 'relays', undecided: false };
  const lines = { measurements: [], problems: [] };
  return { nemesis, gapMs, gapMsMax: 5000, agreeMs, ...counts, ...where, ...lines, isFine };
}

const phases = [
  phase('partition-ring', 40.4, 900),
  phase('kill-leader', 2000, 300),
  phase('kill-leader', 70, 500),
  phase('kill-leader', 90, 100, false),
];
const report: RunReport = {
  phases,
  skipped: new Map([['disk-full', 'needs root']]),
  notReached: ['churn'],
  controls: 2,
  deafControls: 0,
  isControlInconclusive: false,
  broken: 0,
};

it('the statistics of a nemesis are the median and the maximum of its phases', () => {
  expect(nemesisStatistics(phases)).toEqual([
    {
      nemesis: 'kill-leader',
      phases: 3,
      violations: 1,
      noWriteMsMax: 5000,
      noWriteMs: { median: 90, worst: 2000 },
      agreeMs: { median: 300, worst: 500 },
    },
    {
      nemesis: 'partition-ring',
      phases: 1,
      violations: 0,
      noWriteMsMax: 5000,
      noWriteMs: { median: 40, worst: 40 },
      agreeMs: { median: 900, worst: 900 },
    },
  ]);
});

it('the report contains the sums of all phases, as text and as JSON', () => {
  const covered = coveredBy(report);
  const sums = { phases: 4, operations: 400, restarts: 8, partitions: 1, violations: 1 };
  expect(covered).toMatchObject(sums);
  const text = summary(report).join('\n');
  expect(text).toMatch(/kill-leader +3 +0.09 s +2.00 s +5.00 s +0.30 s +0.50 s/);
  expect(text).toContain('disk-full              skipped: needs root');
  expect(text).toContain('not reached in time: churn');
  const written = JSON.parse(reportAsJson(report));
  expect(written).toEqual({
    covered,
    nemeses: nemesisStatistics(phases),
    skipped: { 'disk-full': 'needs root' },
    notReached: ['churn'],
  });
});

it('the exit code is 1 after any violation, and 2 if there is no verdict', () => {
  const fine = { ...report, phases: [phase('none', 1, 1)] };
  expect(exitCodeOf(fine)).toBe(0);
  expect(exitCodeOf(report)).toBe(1);
  expect(exitCodeOf({ ...fine, deafControls: 1 })).toBe(1);
  expect(exitCodeOf({ ...fine, broken: 1 })).toBe(1);
  expect(exitCodeOf({ ...fine, phases: [{ ...phase('none', 1, 1), undecided: true }] })).toBe(2);
});

it('a control that was never conclusive leaves the run undecided, and hides no violation', () => {
  const inconclusive = { ...report, isControlInconclusive: true };
  expect(exitCodeOf({ ...inconclusive, phases: [phase('none', 1, 1)] })).toBe(2);
  expect(exitCodeOf(inconclusive)).toBe(1);
  expect(summary(inconclusive)).toContain('UNDECIDED the stale read control was inconclusive');
  expect(summary(report).join()).not.toContain('inconclusive');
});
