/** Prints a line for each phase, and the measurements of each nemesis at the end. */
import {
  coveredBy,
  type NemesisStatistics,
  nemesisStatistics,
  type PhaseSummary,
  type RunReport,
} from './statistics.js';

/** The maximum number of problems printed per phase. */
const shownMax = 5;

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`;
}

/**
 * Formats a phase's result. `gapMs` is the longest time without an acknowledged write, and
 * `agreeMs` is the time from removing the fault until all digests matched.
 */
export function phaseLine(phase: PhaseSummary): string {
  const { nemesis, nodes, kind, gapMs, gapMsMax, agreeMs, elections, problems } = phase;
  const bound = gapMsMax === null ? 'no bound' : `at most ${seconds(gapMsMax)}`;
  // `isFine` means that no violation was found, and `undecided` that the checker hit a limit.
  const verdict = phase.isFine ? (phase.undecided ? 'UNDECIDED' : 'ok') : 'VIOLATION';
  const measured = [
    `no write for ${seconds(gapMs)} (${bound})`,
    `agreed ${seconds(agreeMs)} after healing`,
    `${elections} terms`,
    `${phase.operations} operations`,
    `${phase.refused} refused`,
    `${phase.unknown} unknown`,
    ...phase.measurements,
  ];
  // `kind` names the cluster's setup, such as `redirect`, `forward` or `shards`.
  const where = `${nodes} nodes, ${phase.network}, ${kind}`;
  const head = `${verdict.padEnd(9)} ${nemesis.padEnd(22)} ${where.padEnd(29)}`;
  const shown = problems.slice(0, shownMax).map((problem) => `\n  ${problem}`);
  const more = problems.length > shownMax ? `\n  and ${problems.length - shownMax} more` : '';
  return `${head} ${measured.join(', ')}${shown.join('')}${more}`;
}

function row(...[name, ...columns]: readonly string[]): string {
  return `  ${name!.padEnd(22)}${columns.map((column) => column.padStart(14)).join('')}`;
}

function nemesisRow({
  nemesis,
  phases,
  noWriteMs,
  noWriteMsMax,
  agreeMs,
}: NemesisStatistics): string {
  const bound = noWriteMsMax === null ? 'no bound' : seconds(noWriteMsMax);
  const gap = [seconds(noWriteMs.median), seconds(noWriteMs.worst), bound];
  return row(nemesis, String(phases), ...gap, seconds(agreeMs.median), seconds(agreeMs.worst));
}

/**
 * Formats the final report. Controls that were "judged fine" are deliberate violations that went
 * undetected. `notReached` lists the nemeses that didn't get a turn, and a cluster "broke" if it
 * didn't start, or didn't recover for the next phase.
 */
export function summary(report: RunReport): string[] {
  const { phases, skipped, notReached } = report;
  const covered = coveredBy(report);
  return [
    '',
    row('', '', 'no write for', '', '', 'agreed after', ''),
    row('nemesis', 'phases', 'median', 'worst', 'at most', 'median', 'worst'),
    ...nemesisStatistics(phases).map(nemesisRow),
    ...[...skipped].map(([name, reason]) => `  ${name.padEnd(22)} skipped: ${reason}`),
    ...(notReached.length > 0 ? [`  not reached in time: ${notReached.join(', ')}`] : []),
    ...(covered.isControlInconclusive ? ['UNDECIDED the stale read control was inconclusive'] : []),
    `${covered.phases} phases, ${covered.operations} operations, ` +
      `${covered.restarts} restarts of nodes, ${covered.partitions} partitions, ` +
      `${covered.elections} terms, ` +
      `${covered.controls} controls (${covered.controlsJudgedFine} judged fine), ` +
      `${covered.violations} phases with violations, ${covered.undecided} undecided, ` +
      `${covered.brokenClusters} clusters that broke`,
  ];
}
