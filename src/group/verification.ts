/**
 * Defines the result of the last consistency check, which compares the replicas' data. The leader
 * logs it as a shared setting.
 */

export const verificationSetting = 'verification';
/** A node that still differs after this many consecutive repairs stays out of service. */
export const repairsMax = 3;

/** `disputed` means that nodes differ, and that it is not known which of them are right. */
export type CheckResult = 'equal' | 'different' | 'disputed' | 'not checked';

export interface NodeVerdict {
  readonly id: string;
  /** Identifies the data directory that was checked. Null if the node has never reported it. */
  readonly incarnation: string | null;
  readonly result: CheckResult;
  /** The node's digest, or the reason why it wasn't checked. */
  readonly detail: string;
  /** True from a mismatch until a check finds the node equal. It serves no clients meanwhile. */
  readonly isOut: boolean;
  /** The index of the last check that found it different, or 0 for none. */
  readonly differedIndex: number;
  /** The Unix time in ms of that check, or 0. */
  readonly differedAtMs: number;
  /**
   * The index of the last check that proved it correct, or 0. A node that received its data in a
   * snapshot isn't proven merely by matching the sender.
   */
  readonly provenIndex: number;
  /** The last check that found a dispute. Stored results from before 0.9.0 lack this field. */
  readonly disputedIndex?: number;
  /**
   * The number of recent checks that found the node different. While it is out of service, another
   * mismatch only counts if it has been repaired since the last one.
   */
  readonly differences: number;
}

export interface Verification {
  readonly clusterId: string;
  /** The log index whose states were compared, and the Unix time in ms of the result. */
  readonly index: number;
  readonly atMs: number;
  readonly nodes: readonly NodeVerdict[];
  /**
   * The nodes whose data was replaced while they were in a dispute, and may have been the only
   * correct copy. They stay listed until an operator clears the dispute.
   */
  readonly overwritten?: readonly string[];
  /** The index of the last check with which an operator cleared a dispute. */
  readonly clearedIndex?: number;
}

export interface CheckRequest {
  /** The check must come after this log index. Null means the end of the leader's log. */
  readonly after: number | null;
  /** If false, the leader leaves a minimum interval after the previous check. */
  readonly isUrgent: boolean;
  /**
   * True if an operator asks to declare a dispute over. This has no effect while the check still
   * leaves any node disputed.
   */
  readonly clears?: boolean;
  /**
   * Set if the check is requested because applying the same entries had different effects on
   * different nodes. It lists the nodes that seem to differ.
   */
  readonly suspects?: readonly string[];
}

/** `result` is null until a check that satisfies the request has finished. */
export interface CheckAnswer {
  readonly after: number;
  readonly result: Verification | null;
}

/** Returns null before the first check, or if the result came with another cluster's backup. */
export function parseVerification(
  text: string | null,
  clusterId: string | null,
): Verification | null {
  const found = text === null ? null : (JSON.parse(text) as Verification);
  return found?.clusterId === clusterId ? found : null;
}

/**
 * Returns whether a node is out of service because its data differs. `wrongIndex` is the last check
 * that found it different, whose result this node may not have applied yet.
 */
export function isNodeOut(
  last: Verification | null,
  incarnation: string,
  wrongIndex: number,
): boolean {
  const ownVerdict = last?.nodes.find((each) => each.incarnation === incarnation);
  return ownVerdict?.isOut === true || wrongIndex > (last?.index ?? 0);
}

/** Returns the index of the check that put the node in an unresolved dispute, or 0 for none. */
export function openDisputeOf({ index }: Pick<Verification, 'index'>, node: NodeVerdict): number {
  const disputedIndex = node.result === 'disputed' ? index : (node.disputedIndex ?? 0);
  return disputedIndex > Math.max(node.provenIndex, node.differedIndex) ? disputedIndex : 0;
}

/** Returns whether the node has differed too often to be repaired and serve clients again. */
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
