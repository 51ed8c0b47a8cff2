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
 * Returns true if the mismatch should start a check. `intervalMs` is `verify-interval`.
 *
 * It doesn't if a suspect is out, or was found different within that interval. A bug could make the
 * node differ again right after each repair, and repeated checks would soon take it out of service
 * for good. Nor does it during a dispute, when another check would only repeat what is known.
 */
export function needsCheck(
  { through, suspects }: Mismatch,
  last: Verification | null,
  nowMs: number,
  intervalMs: number,
): boolean {
  if (intervalMs === 0) return false;
  if (last === null) return true;
  // If the latest check came after the mismatch, another one isn't needed.
  if (last.index > through || last.nodes.some((node) => openDisputeOf(last, node) > 0))
    return false;
  return !last.nodes.some(
    ({ id, isOut, differedIndex, differedAtMs }) =>
      suspects.includes(id) && differedIndex > 0 && (isOut || nowMs - differedAtMs < intervalMs),
  );
}
