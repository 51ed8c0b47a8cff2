/**
 * Notices within seconds when applying the same entries had different effects on different nodes.
 * Each follower regularly compares the summary of its newest entries with the leader's. After a
 * mismatch, it asks all nodes for the same range, to find out which of them are the odd ones out. A
 * mismatch is only a suspicion, because a summary also covers counters, such as a script's work,
 * which can differ while the data is still equal.
 */
import type { PeerRpc } from '../../group/peer-rpc.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { LogIndex, NodeId } from '../../raft/types.js';
import { version } from '../../version.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import { nodeLimits } from '../limits.js';
import { findSuspects, type Mismatch } from './mismatches.js';
import { type EntryRange, type RangeSummary, SummaryRing } from './summary-ring.js';

/** Releases may summarize differently, so only answers with this node's version count. */
type SummaryAnswer = RangeSummary & { readonly version: string };

declare module '../../group/peer-rpc.js' {
  interface RpcMethods {
    /** Returns the summary of the part of a range that the node has. */
    'entry-summary': { params: EntryRange; result: SummaryAnswer };
  }
}

export const mismatchLogText =
  'applying the same log entries had different effects on different nodes. This may be a bug ' +
  "in tgcache, so please report it with every node's log and Node.js version";

export interface SummaryComparerOptions {
  readonly id: NodeId;
  readonly state: Pick<AppliedState, 'machine' | 'onReplaced' | 'isWrong' | 'hasOldLevel'>;
  readonly consensus: Pick<Consensus, 'isLeader' | 'leader'>;
  readonly peerRpc: Pick<PeerRpc, 'call' | 'callAll'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly logger: Pick<Logger, 'warn'>;
}

export class SummaryComparer {
  private readonly ring = new SummaryRing();
  private comparedThrough: LogIndex = 0;
  /** Infinite while a comparison is running. */
  private compareAtMs = Number.NEGATIVE_INFINITY;
  private loggedMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly options: SummaryComparerOptions,
    private readonly onMismatch: (mismatch: Mismatch) => void,
  ) {
    const { state } = options;
    state.onReplaced(() => this.ring.restart(state.machine.appliedIndex));
  }

  /** Call it after each applied entry. */
  applied(): void {
    const { machine, hasOldLevel } = this.options.state;
    const summary = machine.takeEntrySummary();
    // At old levels, the work and memory charged to a script could depend on what a node had run
    // before, so healthy nodes could have different summaries.
    if (hasOldLevel) this.ring.restart(machine.appliedIndex);
    else this.ring.add(summary);
  }

  answer(range: EntryRange): SummaryAnswer {
    return { ...this.ring.summarize(range), version };
  }

  /** Call it regularly. It sends nothing while no entries are being applied. */
  check(): void {
    const { state, consensus, clock } = this.options;
    if (consensus.isLeader || consensus.leader === null || state.isWrong) return;
    if (this.comparedThrough >= this.ring.through || clock.monotonicMs() < this.compareAtMs) return;
    this.compareAtMs = Number.POSITIVE_INFINITY;
    void this.compareWithLeader().finally(() => {
      this.compareAtMs = clock.monotonicMs() + nodeLimits.summaryIntervalMs;
    });
  }

  private async compareWithLeader(): Promise<void> {
    const { consensus, peerRpc } = this.options;
    const leader = consensus.leader!;
    const wanted = { after: this.comparedThrough, through: this.ring.through };
    const { after, through } = this.ring.summarize(wanted);
    const answer = await peerRpc.call(leader, 'entry-summary', { after, through });
    if (answer === undefined) return;
    this.comparedThrough = Math.max(this.comparedThrough, answer.through);
    const ownSummary = this.ring.summarize(answer);
    if (isComparable(ownSummary, answer) && ownSummary.sum !== answer.sum)
      await this.reportMismatch(ownSummary, leader, answer.sum);
  }

  private async reportMismatch(
    ownSummary: RangeSummary,
    leader: NodeId,
    leaderSum: number | null,
  ): Promise<void> {
    const { id, peerRpc, clock, logger } = this.options;
    const { after, through } = ownSummary;
    const sums = new Map([
      [id, ownSummary.sum],
      [leader, leaderSum],
    ]);
    for (const [peer, answer] of await peerRpc.callAll('entry-summary', { after, through }))
      if (answer !== undefined && isComparable(ownSummary, answer)) sums.set(peer, answer.sum);
    const suspects = findSuspects(sums);
    this.onMismatch({ through, suspects });
    if (clock.monotonicMs() - this.loggedMs < nodeLimits.checkGapMs) return;
    this.loggedMs = clock.monotonicMs();
    logger.warn({ firstIndex: after + 1, lastIndex: through, suspects }, mismatchLogText);
  }
}

function isComparable(ownSummary: RangeSummary, answer: SummaryAnswer): boolean {
  const isSameRange = ownSummary.after === answer.after && ownSummary.through === answer.through;
  return answer.version === version && isSameRange && ownSummary.sum !== null;
}
