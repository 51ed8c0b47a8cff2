/** Creates findings, and merges those of several nodes. health-checks.ts lists the checks. */
import { duration } from './duration.js';
import {
  healthChecks,
  type NoticeName,
  noticeNames,
  type ProblemName,
  problemNames,
} from './health-checks.js';
import type { Finding, NoticeReport } from './node-reports.js';

export function finding(
  check: ProblemName,
  node: string | null,
  cause: string,
  remedy: string = healthChecks[check].remedy,
): Finding {
  return { check, node, cause, remedy };
}

/** Creates a finding that is only advice. */
export function notice(
  check: NoticeName,
  node: string | null,
  cause: string,
  remedy: string,
): Finding {
  return { check, node, cause, remedy };
}

export const isNotice = ({ check }: Finding): boolean => noticeNames.includes(check as NoticeName);

export function reportOf({ check, node, cause, remedy }: Finding): NoticeReport {
  return { check, nodes: node === null ? [] : [node], cause, remedy };
}

/** `forMs` is null if the time is not known. */
export function unreachable(node: string, forMs: number | null): Finding {
  const state = forMs === null ? 'is unreachable' : `has been unreachable for ${duration(forMs)}`;
  return finding('unreachable', node, `${node} ${state}.`);
}

/**
 * Merges the findings of several nodes, keeping the first of any duplicates. Nodes that couldn't be
 * reached may have a leader of their own. Pass `isCertain` as false unless a majority of the voters
 * reported having no leader, so that no outage is claimed.
 */
export function mergeFindings(
  found: readonly Finding[],
  hasLeader: boolean,
  isCertain = true,
): Finding[] {
  const isLost = ({ check }: Finding) => check === 'lost-majority';
  const cause = isCertain ? 'No leader: writes fail.' : 'No leader could be reached.';
  const { remedy } = healthChecks[found.some(isLost) ? 'lost-majority' : 'no-leader'];
  const noLeader = finding('no-leader', null, cause, remedy);
  const all = hasLeader
    ? found.filter((each) => !isLost(each))
    : [noLeader, ...found.filter(({ check }) => check !== 'no-leader')];
  const merged = new Map<string, Finding>();
  for (const each of all) {
    const key = `${each.check} ${each.node ?? each.cause}`;
    if (!merged.has(key)) merged.set(key, each);
  }
  const rank = ({ check }: Finding) => problemNames.indexOf(check as ProblemName);
  return [...merged.values()].sort((a, b) => rank(a) - rank(b));
}

/** Merges identical notices from several nodes. */
export function mergeNotices(all: readonly NoticeReport[]): NoticeReport[] {
  const merged = new Map<string, NoticeReport>();
  for (const each of all) {
    const nodes = new Set([...(merged.get(each.cause)?.nodes ?? []), ...each.nodes]);
    merged.set(each.cause, { ...each, nodes: [...nodes].sort() });
  }
  return [...merged.values()];
}
