/**
 * Spare nodes, and the members that they have replaced. It is a shared setting in the log, which
 * the leader keeps up to date (node/members/spares.ts). Releases that do not know it keep it and
 * treat spares as learners that stay learners.
 */
import type { ReplacedMember } from './node-reports.js';

export const spareNodesSetting = 'spare-nodes';

export interface SpareNodes {
  /** Learners that replace a lost member. */
  readonly spares: readonly string[];
  /** The newest one last. */
  readonly replaced: readonly ReplacedMember[];
}

const none: SpareNodes = { spares: [], replaced: [] };

interface Stored extends SpareNodes {
  readonly clusterId: string | null;
}

/**
 * Returns what the setting says. With a `clusterId`, returns nothing if another cluster wrote it,
 * as in the state of a restored backup.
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
