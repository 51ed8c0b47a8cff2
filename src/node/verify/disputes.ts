/**
 * Pure rules for tracking a dispute across checks. In a dispute, nodes differ and the check can't
 * tell which of them is right. Agreement in a later check doesn't settle it, because a snapshot
 * transfer may have overwritten the last correct copy. So only an operator can declare it over.
 */
import { type NodeVerdict, openDisputeOf, type Verification } from '../../group/verification.js';
import type { MemberReport } from './verdict.js';

/** The maximum number of overwritten nodes that a result lists. */
const overwrittenMax = 16;

/** Adds the dispute's state to a check's result. */
export function trackDispute(
  result: Verification,
  last: Verification | null,
  reports: readonly MemberReport[],
  clears: boolean,
): Verification {
  const hasLostData = (node: NodeVerdict) => {
    const disputedIndex = openDisputeOf(last!, node);
    if (disputedIndex === 0) return false;
    const report = reports.find((each) => isSame(each, node));
    if (report === undefined) return true;
    // The node has lost its disputed data if it has received a snapshot since the dispute.
    return typeof report.found !== 'string' && report.found.copiedIndex > disputedIndex;
  };
  const lost = last?.nodes.filter(hasLostData).map(({ id }) => id) ?? [];
  const overwritten = [...new Set([...(last?.overwritten ?? []), ...lost])].slice(
    0,
    overwrittenMax,
  );
  const isDisputed = result.nodes.some((node) => node.result === 'disputed');
  const nodes = result.nodes.map(({ disputedIndex: _, ...node }): NodeVerdict => {
    const before = last?.nodes.find((each) => isSame(each, node));
    // A node that wasn't checked may also have the correct data, so it keeps its `disputedIndex`. A
    // cluster's only node has nobody to disagree with.
    const earlier = before && result.nodes.length > 1 ? openDisputeOf(last!, before) : 0;
    const marked = { ...node, disputedIndex: isDisputed ? result.index : earlier };
    return openDisputeOf(result, marked) > 0 ? marked : node;
  });
  if (clears && nodes.every((node) => node.disputedIndex === undefined))
    return { ...result, nodes, clearedIndex: result.index };
  return {
    ...result,
    nodes,
    ...(overwritten.length > 0 && { overwritten }),
    ...(last?.clearedIndex !== undefined && { clearedIndex: last.clearedIndex }),
  };
}

type Directory = Pick<NodeVerdict, 'id' | 'incarnation'>;

const isSame = (a: Directory, b: Directory) => a.id === b.id && a.incarnation === b.incarnation;
