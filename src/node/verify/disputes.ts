/**
 * Remembers a dispute across checks. Nodes also agree again if a transfer has replaced the last
 * right copy, so only an operator can declare such a dispute over. This file is pure.
 */
import { type NodeVerdict, openDisputeOf, type Verification } from '../../group/verification.js';
import type { MemberReport } from './verdict.js';

/** Maximum number of overwritten nodes that are named. */
const overwrittenMax = 16;

/** Completes the result of a check. `clears` has no effect while the dispute is open. */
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
    // A node that was not checked may have the right data too. A single one disputes with none.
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
