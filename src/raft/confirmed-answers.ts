/**
 * Finds this follower's newest heartbeat response, or *answer*, after which a majority still
 * followed the leader. The follower needs that to know how stale its data may be. Without that
 * proof, a leader that is cut off together with this node could report an outdated commit index as
 * current.
 *
 * It takes two heartbeats. The first acknowledges the answer, so its round began after the answer.
 * The second reports that a majority has answered that round.
 */
import type { HeartbeatRequest } from './messages.js';

/**
 * At most this many heartbeats are remembered until a majority has answered their rounds. Further
 * ones aren't remembered, which only makes `newest` advance later.
 */
const waitingMax = 256;

export class ConfirmedAnswers {
  /** The round of the newest answer after which a majority still followed the leader, or 0. */
  newest = 0;
  /** The newest round that a majority is known to have answered. */
  majorityRound = 0;
  private readonly waiting: Pick<HeartbeatRequest, 'round' | 'answered'>[] = [];

  /** Takes note of a heartbeat from the leader. */
  record({ round, answered, majorityAnswered }: HeartbeatRequest): void {
    this.majorityRound = Math.max(this.majorityRound, majorityAnswered);
    const { waiting } = this;
    const isNews = answered > (waiting[waiting.length - 1]?.answered ?? this.newest);
    if (round !== 0 && isNews && waiting.length < waitingMax) waiting.push({ round, answered });
    while (waiting.length > 0 && waiting[0]!.round <= majorityAnswered) {
      this.newest = waiting.shift()!.answered;
    }
  }

  clear(): void {
    this.newest = 0;
    this.majorityRound = 0;
    this.waiting.length = 0;
  }
}
