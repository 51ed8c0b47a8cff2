/**
 * Cause and course of an election, for operators who ask why the leader changed. No decision of the
 * core depends on it.
 */
import type { VoteResponse } from './messages.js';
import type { ElectionStatus, NodeId, Term } from './types.js';

export interface ElectionKind {
  /** The term for which this node requests votes. */
  readonly term: Term;
  /** True if the node only asks whether it could win. */
  readonly preVote: boolean;
  /** True if the leader requested the election (3.10). */
  readonly isHandOver: boolean;
}

/** The last leader that a node knew, and the tick of its last contact with that leader. */
interface LastLeader {
  readonly lastLeader: NodeId | null;
  readonly leaderContactTick: number;
}

export class Election {
  /** Reported as `ElectionStatus.before`. */
  private readonly before: NodeId | null;
  private readonly lastContactTick: number;
  private readyTick: number | null = null;

  constructor(
    { lastLeader, leaderContactTick }: LastLeader,
    private readonly begunTick: number,
    private readonly kind: ElectionKind,
    /** Whether each node that has answered granted its vote. The candidate adds to this map. */
    private readonly votes: Map<NodeId, boolean>,
  ) {
    this.before = lastLeader;
    this.lastContactTick = leaderContactTick;
  }

  /** Adds an answer that arrived after the election was won. */
  lateVote({ from, granted, preVote, requestTerm }: VoteResponse): void {
    const { kind, votes } = this;
    const isOfThis = preVote === kind.preVote && requestTerm === kind.term;
    if (isOfThis && !votes.has(from)) votes.set(from, granted);
  }

  /** Records that an entry of the new leader is committed. */
  ready(tick: number): void {
    this.readyTick = tick;
  }

  status(now: number): ElectionStatus {
    const { before, lastContactTick, begunTick, readyTick } = this;
    const hadLeader = before !== null && Number.isFinite(lastContactTick);
    return {
      ...this.kind,
      before,
      begunTicksAgo: now - begunTick,
      silentTicks: hadLeader ? begunTick - lastContactTick : null,
      leaderlessTicks: hadLeader && readyTick !== null ? readyTick - lastContactTick : null,
      votes: [...this.votes].map(([node, granted]) => ({ node, granted })),
    };
  }
}
