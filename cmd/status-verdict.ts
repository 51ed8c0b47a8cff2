/** What `cluster status` says of a cluster, and when it fails. */

import { findingsIn, leaderOf, type NodeStatus, refusalIn } from '../src/admin/client/status.js';
import { CommandError } from '../src/admin/command-error.js';
import { duration, mergeNotices } from '../src/group/findings.js';
import type { Finding, Notice } from '../src/group/node-reports.js';

interface Summary {
  /** Only a shard has a name. */
  readonly name?: string;
  readonly leader: string | null;
  readonly nodes: readonly NodeStatus[];
  readonly findings: readonly Finding[];
  readonly notices: readonly Notice[];
}

const noticesIn = (nodes: readonly NodeStatus[]) =>
  mergeNotices(nodes.flatMap(({ notices = [] }) => notices));

export function summaryOf(nodes: readonly NodeStatus[]): Summary {
  return {
    leader: leaderOf(nodes)?.node ?? null,
    nodes,
    findings: findingsIn(nodes),
    notices: noticesIn(nodes),
  };
}

/** Returns the table of the nodes, and below it what is wrong and what to do about it. */
export function withProblems(table: string, nodes: readonly NodeStatus[]): string {
  const problems = findingsIn(nodes).map(({ cause, remedy }) => `Problem: ${cause} ${remedy}`);
  const last = leaderOf(nodes)?.verification;
  const checked = last
    ? [`Last check of the data: ${last.result}, ${duration(last.ageMs)} ago.`]
    : [];
  const notices = noticesIn(nodes).map(({ nodes: ids, cause, remedy }) => {
    const about = ids.length === 0 ? '' : ` for ${ids.join(', ')}`;
    return `Notice${about}: ${cause} ${remedy}`;
  });
  return [table, ...checked, ...problems, ...notices].join('\n');
}

/** @throws CommandError if a cluster has no leader or, with `isStrict`, any finding. */
export function judgeStatus(clusters: readonly Summary[], isStrict = false): void {
  const down = clusters.find(({ leader }) => leader === null);
  if (down !== undefined) {
    const text =
      down.name === undefined ? 'there is no leader now' : `${down.name} has no leader now`;
    // A node that refused the connection may be the leader.
    throw new CommandError(refusalIn(down.nodes) ?? text);
  }
  const { length } = clusters.flatMap(({ findings }) => findings);
  if (!isStrict || length === 0) return;
  throw new CommandError(`the check found ${length === 1 ? 'a problem' : `${length} problems`}`);
}
