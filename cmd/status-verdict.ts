/** Decides what `cluster status` reports about a cluster, and when it fails. */

import { type Leadership, leadershipIn, stateUnknown } from '../src/admin/client/leadership.js';
import { leaderOf, type NodeStatus } from '../src/admin/client/status.js';
import { findingsIn, noticesIn } from '../src/admin/client/status-findings.js';
import { CommandError } from '../src/admin/command-error.js';
import { duration } from '../src/group/duration.js';
import type { Finding, NoticeReport } from '../src/group/node-reports.js';

interface Summary {
  /** Only a shard has a name. */
  readonly name?: string;
  readonly leader: string | null;
  /** Distinguishes a cluster that has no leader from one whose leader couldn't be determined. */
  readonly leadership: Leadership['state'];
  readonly nodes: readonly NodeStatus[];
  /** Findings are problems, which fail `--check`. Notices are only advice. */
  readonly findings: readonly Finding[];
  readonly notices: readonly NoticeReport[];
}

export function summaryOf(nodes: readonly NodeStatus[]): Summary {
  return {
    leader: leaderOf(nodes)?.node ?? null,
    leadership: leadershipIn(nodes).state,
    nodes,
    findings: findingsIn(nodes),
    notices: noticesIn(nodes),
  };
}

/** Appends the last consistency check, and any problems and notices, to the table of nodes. */
export function withProblems(table: string, nodes: readonly NodeStatus[]): string {
  const problems = findingsIn(nodes).map(({ cause, remedy }) => `Problem: ${cause} ${remedy}`);
  const last = leaderOf(nodes)?.verification;
  // `not checked` means that the check ran, but couldn't compare every node's data.
  const result = last?.result === 'not checked' ? 'incomplete' : last?.result;
  const checked = last ? [`Last consistency check: ${result} (${duration(last.ageMs)} ago)`] : [];
  const notices = noticesIn(nodes).map(({ nodes: ids, cause, remedy }) => {
    const about = ids.length === 0 ? '' : ` for ${ids.join(', ')}`;
    return `Notice${about}: ${cause} ${remedy}`;
  });
  return [table, ...checked, ...problems, ...notices].join('\n');
}

/** @throws CommandError if a leader wasn't found or, with `isStrict`, if there are any findings. */
export function judgeStatus(clusters: readonly Summary[], isStrict = false): void {
  for (const { name, nodes } of clusters) {
    const leadership = leadershipIn(nodes);
    if (leadership.state === 'elected') continue;
    // If no node responded, keep the message short. The findings list each address and its error.
    const isBlind =
      leadership.state === 'unknown' &&
      nodes.every(({ connectionError }) => connectionError !== undefined);
    const text = isBlind ? stateUnknown('no node responded') : leadership.text;
    if (name === undefined) throw new CommandError(text);
    const isCertain = leadership.state === 'none';
    throw new CommandError(isCertain ? `${name} has no leader now` : `${name}: ${text}`);
  }
  const { length } = clusters.flatMap(({ findings }) => findings);
  if (!isStrict || length === 0) return;
  throw new CommandError(`the check found ${length === 1 ? 'a problem' : `${length} problems`}`);
}
