/**
 * Pure rules for what to do when nodes' entry summaries don't match: which nodes to suspect, and
 * whether to start a check.
 */
import { openDisputeOf, type Verification } from '../../group/verification.js';
import type { LogIndex, NodeId } from '../../raft/types.js';

export interface Mismatch {
  /** The last entry of the range whose summaries differ. */
  readonly through: LogIndex;
  readonly suspects: readonly NodeId[];
}

/** Returns the nodes that differ from most of the others, or all nodes if there's no majority. */
export function findSuspects(sums: ReadonlyMap<NodeId, unknown>): NodeId[] {
  const all = [...sums.values()];
  const isMajority = (sum: unknown) => 2 * all.filter((each) => each === sum).length > all.length;
  return [...sums].flatMap(([id, sum]) => (isMajority(sum) ? [] : [id])).sort();
}

/**
 * A node stays out for good after too many differences, and a bug of ours could make it differ
 * again right after each repair. So a mismatch only gets a node repaired once per
 * `verify-interval`. During a dispute, another check would only repeat what is known.
 */
export function needsCheck(
  { through, suspects }: Mismatch,
  last: Verification | null,
  nowMs: number,
  intervalMs: number,
): boolean {
  if (intervalMs === 0) return false;
  if (last === null) return true;
  if (last.index > through || last.nodes.some((node) => openDisputeOf(last, node) > 0))
    return false;
  return !last.nodes.some(
    ({ id, isOut, differedIndex, differedAtMs }) =>
      suspects.includes(id) && differedIndex > 0 && (isOut || nowMs - differedAtMs < intervalMs),
  );
}
