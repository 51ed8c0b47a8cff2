/** The result of the last comparison of the replicas, which the leader logs as a shared setting. */

export const verificationSetting = 'verification';
/** A node that differs again after this number of repairs in a row stays out. */
export const repairsMax = 3;

/** `disputed` means that nodes differ, and that it is not known which of them are right. */
export type CheckResult = 'equal' | 'different' | 'disputed' | 'not checked';

export interface NodeVerdict {
  readonly id: string;
  /** The data directory that this is about, or null if the node has never reported it. */
  readonly incarnation: string | null;
  readonly result: CheckResult;
  /** Why it was not checked, or else its digest. */
  readonly detail: string;
  /** True from a difference until a check finds the node equal. It serves no client meanwhile. */
  readonly isOut: boolean;
  /** The last check that found it different, and its Unix time in ms. Both are 0 without one. */
  readonly differedIndex: number;
  readonly differedAtMs: number;
  /** The last check that proved it right, or 0. A copy that equals only its source is no proof. */
  readonly provenIndex: number;
  /** The last check that found a dispute. Leaders up to 0.8.0 do not set this field. */
  readonly disputedIndex?: number;
  /** Number of differences in a row, each of a state that was new or repaired. */
  readonly differences: number;
}

export interface Verification {
  readonly clusterId: string;
  /** The log index whose states were compared, and the Unix time in ms of the result. */
  readonly index: number;
  readonly atMs: number;
  readonly nodes: readonly NodeVerdict[];
  /** The nodes that lost their data during a dispute, until an operator clears it. */
  readonly overwritten?: readonly string[];
  /** The last check with which an operator has done that. */
  readonly clearedIndex?: number;
}

export interface CheckRequest {
  /** The check must follow this index. Null stands for the end of the leader's log. */
  readonly after: number | null;
  /** If false, the leader keeps a distance to the last check. */
  readonly isUrgent: boolean;
  /** If true, the check clears a dispute that has ended. */
  readonly clears?: boolean;
  /** Set if the reason is a mismatch of summaries: the nodes that seem to differ. */
  readonly suspects?: readonly string[];
}

/** `result` is null until there is such a check. */
export interface CheckAnswer {
  readonly after: number;
  readonly result: Verification | null;
}

/** Returns null before the first check. A restored cluster has the result of another one. */
export function parseVerification(
  text: string | null,
  clusterId: string | null,
): Verification | null {
  const found = text === null ? null : (JSON.parse(text) as Verification);
  return found?.clusterId === clusterId ? found : null;
}

/**
 * Returns whether a node is out. `wrongIndex` is the last check that found it different, whose
 * result may be in a part of the log that is not applied yet.
 */
export function isNodeOut(
  last: Verification | null,
  incarnation: string,
  wrongIndex: number,
): boolean {
  const own = last?.nodes.find((each) => each.incarnation === incarnation);
  return own?.isOut === true || wrongIndex > (last?.index ?? 0);
}

/** Returns the check that found the node in a dispute, or 0 if none has or it is decided. */
export function openDisputeOf({ index }: Pick<Verification, 'index'>, node: NodeVerdict): number {
  const disputedIndex = node.result === 'disputed' ? index : (node.disputedIndex ?? 0);
  return disputedIndex > Math.max(node.provenIndex, node.differedIndex) ? disputedIndex : 0;
}

export function staysOut({ differences }: NodeVerdict): boolean {
  return differences > repairsMax;
}

/** Returns the worst result of any node. */
export function overallResult({ nodes, overwritten }: Verification): CheckResult {
  if (nodes.some(({ isOut }) => isOut)) return 'different';
  if (overwritten !== undefined) return 'disputed';
  const worst = ['disputed', 'not checked'] as const;
  return worst.find((each) => nodes.some(({ result }) => result === each)) ?? 'equal';
}
