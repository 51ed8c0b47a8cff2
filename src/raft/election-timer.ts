/**
 * Counts ticks until the next election and since the last contact with a leader. Each timeout is
 * chosen at random from [electionTicks, 2 * electionTicks), so that ties do not repeat.
 */
import type { RaftConfig } from './config.js';

/**
 * After shortenTimeout(), such as when the connection to the leader breaks, the next `quickRetries`
 * timeouts are short: between one and two times `quickRetryTicks`.
 */
const quickRetries = 5;
const quickRetryTicks = 8;
/** Time in which the answers to a request for pre-votes usually arrive. */
const preVoteTicks = 4;
/** We allow other nodes this many times as long to store their votes as our own vote took. */
const storeShare = 3;

/**
 * While a large message from the leader is still arriving, this node postpones its election, but
 * only for this many election timeouts after `leaderMessageAt`, because the sender may have been
 * deposed.
 */
const longMessageTimeouts = 10;

/**
 * The grace period is this multiple of the time that an entry kept this node busy, because other
 * machines may be slower. The second number caps it, in election timeouts.
 */
const graceFactor = 4;
const graceTimeoutsMax = 10;

/** A candidate's next step is expected within this many heartbeat intervals of an answer to it. */
const nextStepHeartbeats = 2;

export class ElectionTimer {
  /** Ticks since the start of this core. It is the time base of the whole core. */
  now = 0;
  private firesAt: number;
  /**
   * When the leader last showed any sign of life, including part of a long message. This node
   * refuses votes for one election timeout afterwards.
   */
  private leaderContactAt = Number.NEGATIVE_INFINITY;
  /** When the leader's last complete heartbeat or append arrived. */
  leaderMessageAt = Number.NEGATIVE_INFINITY;
  /** The ticks since the leader's last sign of life that this node was too busy to count. */
  private missedTicks = 0;
  private quickRetriesLeft = 0;
  private votedAt = Number.NEGATIVE_INFINITY;
  private askedAt = Number.NEGATIVE_INFINITY;
  private answeredAt = Number.NEGATIVE_INFINITY;
  /**
   * After this node has applied a slow entry, its peers may still be blocked by the same one. Until
   * this tick, their silence doesn't mean that they are down. Without that allowance, a slow
   * entry could cause an election.
   */
  private graceEndTick = Number.NEGATIVE_INFINITY;
  /** The ticks missed since the last slow entry. Negative until its own have been reported. */
  private missedGraceTicks = 0;
  /** A response to anything sent after this tick shows that its sender is no longer busy. */
  graceStartTick = Number.NEGATIVE_INFINITY;

  constructor(private readonly config: RaftConfig) {
    this.firesAt = this.draw();
  }

  tick(): void {
    this.now++;
  }

  get expired(): boolean {
    return this.left <= 0;
  }

  /** Ticks until the timeout. */
  get left(): number {
    return Math.max(this.firesAt, this.graceEndTick) - this.now;
  }

  reset(): void {
    this.firesAt = this.now + (this.quickRetriesLeft > 0 ? this.quickDraw() : this.draw());
  }

  /** Records that this node asks whether it could win an election. */
  asked(): void {
    this.askedAt = this.now;
    this.reset();
  }

  /** True while the responses to this node's pre-vote requests are probably still on their way. */
  get awaitsPreVotes(): boolean {
    return this.now - this.askedAt < preVoteTicks;
  }

  /**
   * Records a vote for this node or for another one. The election gets the whole timeout, because
   * busy disks may take long to store the votes, and another election would make them void.
   */
  voted(): void {
    this.votedAt = this.now;
    this.firesAt = this.now + this.draw();
  }

  /**
   * Records that this node's vote for itself is durable, which is when it requests the other votes.
   * During quick retries, this shortens the timeout, but leaves the voters time to store their
   * votes. We estimate that time from our own disk.
   */
  ownVoteStored(): void {
    if (this.quickRetriesLeft === 0) return;
    const othersNeed = storeShare * (this.now - this.votedAt);
    this.firesAt = Math.min(this.firesAt, this.now + othersNeed + this.quickDraw());
  }

  /**
   * True while an election with this node's vote may still be won. Votes have to become durable
   * first.
   */
  get votedRecently(): boolean {
    return this.now - this.votedAt < 2 * this.config.electionTicks;
  }

  /** Records that this node has answered a request for a vote or a pre-vote. */
  answeredCandidate(): void {
    this.answeredAt = this.now;
  }

  /** True while an election that this node takes part in may need its next answer soon. */
  get awaitsElection(): boolean {
    const { electionTicks, heartbeatTicks } = this.config;
    return (
      this.awaitsPreVotes ||
      this.now - this.answeredAt < nextStepHeartbeats * heartbeatTicks ||
      this.now - this.votedAt < electionTicks
    );
  }

  leaderContacted(): void {
    this.leaderMessageAt = this.now;
    this.leaderContactAt = this.now;
    this.missedTicks = 0;
    this.quickRetriesLeft = 0;
    this.reset();
  }

  /** Records that the leader is sending a long message. */
  leaderSends(): void {
    if (this.now - this.leaderMessageAt >= longMessageTimeouts * this.config.electionTicks) return;
    this.leaderContactAt = this.now;
    this.missedTicks = 0;
    this.reset();
  }

  /**
   * Records the ticks that were skipped before the last one. If a message from the leader was
   * waiting at the end of that time, the leader wasn't silent in it.
   */
  missed(ticks: number): void {
    if (this.now - this.leaderContactAt > 1) this.missedTicks += ticks;
    this.missedGraceTicks += ticks;
  }

  /** True if missed ticks have been reported since the leader's last sign of life. */
  get hasMissedTicks(): boolean {
    return this.missedTicks > 0;
  }

  /** True if the leader has sent nothing for an election timeout, including any missed ticks. */
  get isLeaderSilent(): boolean {
    return this.now - this.leaderContactAt + this.missedTicks >= this.config.electionTicks;
  }

  /**
   * Call this after an entry has blocked the node for `ticks` ticks, which `now` doesn't include.
   */
  startGracePeriod(ticks: number): void {
    const ticksMax = graceTimeoutsMax * this.config.electionTicks;
    this.graceStartTick = this.now;
    this.missedGraceTicks = -ticks;
    this.graceEndTick = Math.max(
      this.graceEndTick,
      this.now + Math.min(graceFactor * ticks, ticksMax),
    );
  }

  get isInGracePeriod(): boolean {
    return this.now < this.graceEndTick;
  }

  /** True if there is no grace period, or it only lasts because this node has missed ticks. */
  get hasGraceElapsed(): boolean {
    return this.now + Math.max(0, this.missedGraceTicks) >= this.graceEndTick;
  }

  /** Called when the others are known to be no longer busy, or when it no longer matters. */
  endGracePeriod(): void {
    this.graceEndTick = Number.NEGATIVE_INFINITY;
  }

  /** True while votes are refused (dissertation 4.2.3, requirement 18). */
  get hasRecentLeaderContact(): boolean {
    return this.isInGracePeriod || this.now - this.leaderContactAt < this.config.electionTicks;
  }

  forgetLeader(): void {
    this.endGracePeriod();
    this.leaderContactAt = this.now - this.config.electionTicks;
  }

  /**
   * Ends the timeout after `ticks` ticks at the latest, for example because the leader is gone.
   * Other nodes may notice that a little later and refuse their votes at first, so the next
   * attempts follow quickly too.
   */
  shortenTimeout(ticks: number): void {
    this.quickRetriesLeft = quickRetries;
    this.firesAt = Math.min(this.firesAt, this.now + ticks);
  }

  private quickDraw(): number {
    this.quickRetriesLeft--;
    return quickRetryTicks + this.config.random(quickRetryTicks);
  }

  private draw(): number {
    return this.config.electionTicks + this.config.random(this.config.electionTicks);
  }
}
