/**
 * Checks whether nodes make progress while a command waits for them. A large node may load for
 * minutes, so only a lack of progress is a reason to give up.
 */
import { isCaughtUp, leaderOf, type NodeStatus } from '../client/status.js';
import { reportEveryMs, sizeText } from '../operator.js';

export class StartProgress {
  private movedAtMs: number;
  private reportedAtMs: number;
  private readonly positions = new Map<string, string>();

  constructor(
    startedAtMs: number,
    private readonly say: (line: string) => void,
  ) {
    this.movedAtMs = startedAtMs;
    this.reportedAtMs = startedAtMs;
  }

  /** Returns for how many ms no node has made progress. Nodes that have caught up do not count. */
  stillMs(nodes: readonly NodeStatus[], nowMs: number): number {
    const leader = leaderOf(nodes);
    for (const node of nodes) {
      // Until a starting node has loaded its ACL users, it refuses our request with LOADING. We
      // can't see its progress then, so assume that it is making some.
      if (node.refusal?.startsWith('LOADING')) this.movedAtMs = nowMs;
      // Skip nodes that didn't respond. If they've made progress, their next reply will show it.
      if (node.applied === null || (leader !== null && isCaughtUp(node, leader))) continue;
      const position = `${node.read} ${node.applied}`;
      if (this.positions.get(node.node) !== position) this.movedAtMs = nowMs;
      this.positions.set(node.node, position);
    }
    this.report(nodes, nowMs);
    return nowMs - this.movedAtMs;
  }

  private report(nodes: readonly NodeStatus[], nowMs: number): void {
    if (nowMs - this.reportedAtMs < reportEveryMs) return;
    this.reportedAtMs = nowMs;
    for (const node of nodes) if (node.read !== null) this.say(`  ${progressText(node)}`);
  }
}

function progressText({ node, loading, read }: NodeStatus): string {
  const bytes = sizeText(read!);
  if (loading === null) return `${node} is receiving the leader's snapshot: ${bytes} so far`;
  return `${node} is loading: ${Math.floor(loading)}% (${bytes} read)`;
}
