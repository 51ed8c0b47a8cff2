/** The results of a run: what it has covered, and the measured times for each nemesis. */
import type { PhaseResult } from './phase.js';

/**
 * A phase's result. `refused` and `unknown` count the operations that were recorded as `fail` and
 * `unknown`. `kind` names the cluster's configuration, `undecided` means that the checker hit a
 * limit, and `isFine` that no violation was found.
 */
export interface PhaseSummary extends Omit<PhaseResult, 'history'> {
  readonly refused: number;
  readonly unknown: number;
  readonly kind: string;
  readonly nodes: number;
  /** How network faults were injected: `relays` or `namespaces`. */
  readonly network: string;
  readonly undecided: boolean;
  readonly isFine: boolean;
}

export interface RunReport {
  readonly phases: readonly PhaseSummary[];
  /** The nemeses that were not possible, with the reasons. */
  readonly skipped: ReadonlyMap<string, string>;
  /** The nemeses that didn't get a turn before the run ended. */
  readonly notReached: readonly string[];
  /** The number of controls (deliberate violations) that were run to a conclusion. */
  readonly controls: number;
  /** The number of controls that went undetected. If there are any, the run proves nothing. */
  readonly deafControls: number;
  /** True if the stale read control was tried, but was inconclusive in every cluster. */
  readonly isControlInconclusive: boolean;
  /** The number of clusters that did not start, or did not recover for the next phase. */
  readonly broken: number;
}

/** Median and maximum in ms. */
export interface Spread {
  readonly median: number;
  readonly worst: number;
}

export interface NemesisStatistics {
  readonly nemesis: string;
  readonly phases: number;
  /** The longest time without an acknowledged write (requirement 56). */
  readonly noWriteMs: Spread;
  /** The limit for `noWriteMs`, or null if there is none. */
  readonly noWriteMsMax: number | null;
  /** The time from removing the fault until all digests match (requirement 57). */
  readonly agreeMs: Spread;
  readonly violations: number;
}

/** The totals of a run. `undecided` and `violations` count phases. */
export interface Covered {
  readonly phases: number;
  readonly operations: number;
  readonly refused: number;
  readonly unknown: number;
  /** The number of node restarts. */
  readonly restarts: number;
  readonly partitions: number;
  readonly elections: number;
  readonly controls: number;
  /** The number of controls that went undetected. */
  readonly controlsJudgedFine: number;
  readonly isControlInconclusive: boolean;
  readonly violations: number;
  readonly undecided: number;
  readonly brokenClusters: number;
}

export function nemesisStatistics(phases: readonly PhaseSummary[]): NemesisStatistics[] {
  const names = [...new Set(phases.map(({ nemesis }) => nemesis))].sort();
  return names.map((nemesis) => {
    const some = phases.filter((phase) => phase.nemesis === nemesis);
    return {
      nemesis,
      phases: some.length,
      noWriteMs: spread(some.map(({ gapMs }) => gapMs)),
      noWriteMsMax: some[0]!.gapMsMax,
      agreeMs: spread(some.map(({ agreeMs }) => agreeMs)),
      violations: some.filter(({ isFine }) => !isFine).length,
    };
  });
}

export function coveredBy(report: RunReport): Covered {
  const { phases, controls, deafControls, isControlInconclusive, broken } = report;
  const sum = (of: (phase: PhaseSummary) => number) =>
    phases.reduce((total, phase) => total + of(phase), 0);
  return {
    phases: phases.length,
    operations: sum(({ operations }) => operations),
    refused: sum(({ refused }) => refused),
    unknown: sum(({ unknown }) => unknown),
    restarts: sum(({ restarts }) => restarts),
    partitions: phases.filter(({ nemesis }) => /^(partition|one-way|island)/.test(nemesis)).length,
    elections: sum(({ elections }) => elections),
    controls,
    controlsJudgedFine: deafControls,
    isControlInconclusive,
    violations: phases.filter(({ isFine }) => !isFine).length,
    undecided: phases.filter(({ undecided }) => undecided).length,
    brokenClusters: broken,
  };
}

/** Returns the report for `--json`. */
export function reportAsJson(report: RunReport): string {
  const { phases, skipped, notReached } = report;
  const written = {
    covered: coveredBy(report),
    nemeses: nemesisStatistics(phases),
    skipped: Object.fromEntries(skipped),
    notReached,
  };
  return `${JSON.stringify(written, null, 2)}\n`;
}

function spread(values: readonly number[]): Spread {
  const sorted = [...values].sort((a, b) => a - b).map(Math.round);
  return { median: sorted[sorted.length >> 1]!, worst: sorted.at(-1)! };
}
