/**
 * Linearizable reads without a log entry (dissertation 6.4), for leaders and followers.
 *
 * Leader: a token records the commit index and the number of a heartbeat round that starts after
 * the token arrived. It is confirmed when a majority has answered that round or a later one. A
 * token may also have to wait for an entry that is not committed yet (RaftCore.readFloor). Round
 * numbers are never reused in a term, so a late answer confirms nothing new (requirement 38).
 *
 * Follower: the token is sent to the leader and returns with an index, or it fails.
 */
import type { LogIndex, NodeId } from './types.js';

/** The details of a lease request that the leader sends back in its LeaseGrant. */
export interface AskedLease {
  readonly holder: number;
  readonly askedMs: number;
  readonly logMs: number;
}

export interface WaitingRead {
  readonly token: number;
  /** The follower that asked, or null for a read of the leader's own clients. */
  readonly from: NodeId | null;
  readonly index: LogIndex;
  readonly round: number;
  /** Set if this is a request for a lease, which has no token. */
  readonly lease: AskedLease | null;
}

export class LeaderReads {
  private waiting: WaitingRead[] = [];
  private first = 0;
  /** Tokens that arrived before an entry of this term was committed. */
  private early: Omit<WaitingRead, 'round'>[] = [];
  /** Number of the newest round that was sent. */
  round = 0;

  constructor(private readonly tokensMax: number) {}

  get full(): boolean {
    return this.waiting.length - this.first + this.early.length >= this.tokensMax;
  }

  get isEmpty(): boolean {
    return this.waiting.length === this.first && this.early.length === 0;
  }

  /** True if a token waits for a round that has not been sent. */
  get roundWanted(): boolean {
    const last = this.waiting.length - 1;
    return last >= this.first && this.waiting[last]!.round > this.round;
  }

  /** True if a token waits for a round that has been sent. */
  get roundInFlight(): boolean {
    const oldest = this.waiting[this.first];
    return oldest !== undefined && oldest.round <= this.round;
  }

  addEarly(token: number, from: NodeId | null, index: LogIndex): void {
    this.early.push({ token, from, index, lease: null });
  }

  add(token: number, from: NodeId | null, index: LogIndex, lease: AskedLease | null = null): void {
    this.waiting.push({ token, from, index, round: this.round + 1, lease });
  }

  /**
   * Called when the first entry of this term is committed. Early tokens can be confirmed from now
   * on.
   */
  ready(commitIndex: LogIndex): void {
    for (const { token, from, index } of this.early) {
      this.add(token, from, Math.max(commitIndex, index));
    }
    this.early = [];
  }

  nextRound(): number {
    return ++this.round;
  }

  /**
   * Removes and returns the next token that `confirmedRound` confirms and whose index is committed,
   * or returns null.
   */
  takeConfirmed(confirmedRound: number, commitIndex: LogIndex): WaitingRead | null {
    const read = this.waiting[this.first];
    if (read === undefined || read.round > confirmedRound || read.index > commitIndex) return null;
    this.first++;
    if (this.first === this.waiting.length) {
      this.waiting = [];
      this.first = 0;
    } else if (this.first >= this.tokensMax) {
      this.waiting = this.waiting.slice(this.first);
      this.first = 0;
    }
    return read;
  }

  /** Removes all tokens and returns those of this node's own clients. */
  takeAllLocal(): number[] {
    const open = [...this.waiting.slice(this.first), ...this.early];
    this.waiting = [];
    this.first = 0;
    this.early = [];
    return open
      .filter(({ from, lease }) => from === null && lease === null)
      .map((read) => read.token);
  }
}

/**
 * The voters that answered the last confirmed round first. Rounds that follow shortly after are
 * only sent to them, because asking the slower voters would cost messages without confirming the
 * round any sooner. After a tick without a confirmation, and with every heartbeat, all voters are
 * asked and the quickest ones are determined again.
 */
export class QuickVoters {
  private ids: readonly NodeId[] | null = null;
  private round = 0;
  private tick = Number.NEGATIVE_INFINITY;

  /**
   * Records a confirmed round. `answered` returns the voters that have answered it so far. It is
   * called only for a new round.
   */
  confirmed(round: number, tick: number, answered: (round: number) => readonly NodeId[]): void {
    if (round <= this.round) return;
    this.round = round;
    this.tick = tick;
    this.ids = answered(round);
  }

  /** Forgets the quickest voters, because other ones may be needed now. */
  forget(): void {
    this.ids = null;
  }

  /** Returns the voters to ask, or null for all of them. */
  at(tick: number): readonly NodeId[] | null {
    return tick - this.tick <= 1 ? this.ids : null;
  }
}

/** Tokens that a follower sent to its leader, with the tick at which each was sent. */
export class ForwardedReads {
  private readonly sentAt = new Map<number, number>();

  constructor(private readonly tokensMax: number) {}

  get full(): boolean {
    return this.sentAt.size >= this.tokensMax;
  }

  get isEmpty(): boolean {
    return this.sentAt.size === 0;
  }

  add(token: number, now: number): void {
    this.sentAt.set(token, now);
  }

  /** Returns false for a token that has failed or was answered before. */
  answered(token: number): boolean {
    return this.sentAt.delete(token);
  }

  /** Removes and returns the tokens sent at or before `tick`. Their request or answer was lost. */
  takeSentBefore(tick: number): number[] {
    const old: number[] = [];
    for (const [token, sentAt] of this.sentAt) {
      if (sentAt > tick) break;
      old.push(token);
    }
    for (const token of old) this.sentAt.delete(token);
    return old;
  }
}
