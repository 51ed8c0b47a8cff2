/**
 * Tracks the spare nodes, and the members that they have replaced. This is a shared setting in the
 * log, which the leader maintains (node/members/spares.ts). Older releases preserve the setting,
 * and treat spares as learners that are never promoted.
 */
import type { ReplacedMember } from './node-reports.js';

export const spareNodesSetting = 'spare-nodes';

export interface SpareNodes {
  /** Learners that replace a lost member. */
  readonly spares: readonly string[];
  /** Oldest first. */
  readonly replaced: readonly ReplacedMember[];
}

const none: SpareNodes = { spares: [], replaced: [] };

interface Stored extends SpareNodes {
  readonly clusterId: string | null;
}

/**
 * Parses the setting. If `clusterId` is given, the result is empty when another cluster wrote the
 * setting, as happens after restoring a backup.
 */
export function parseSpareNodes(text: string | null, clusterId?: string | null): SpareNodes {
  if (text === null) return none;
  const stored = JSON.parse(text) as Stored;
  return clusterId === undefined || stored.clusterId === clusterId ? stored : none;
}

/** Returns the text of the setting; empty if there is nothing to store. */
export function spareNodesText(nodes: SpareNodes, clusterId: string | null): string {
  const { spares, replaced } = nodes;
  if (spares.length + replaced.length === 0) return '';
  return JSON.stringify({ clusterId, spares, replaced } satisfies Stored);
}
