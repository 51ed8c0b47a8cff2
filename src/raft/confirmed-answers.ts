/**
 * Finds this follower's newest answer after which a majority still followed the leader. Without
 * that proof, a leader that is cut off together with this node could report an outdated commit
 * index as current.
 *
 * It takes two heartbeats. The first acknowledges the answer, so its round began after the answer.
 * The second acknowledges that round, which the leader only does once a majority has answered it.
 */
import type { HeartbeatRequest } from './messages.js';

/** Heartbeats are skipped while this many wait for a majority, which only delays a proof. */
const waitingMax = 256;

export class ConfirmedAnswers {
  /** The round of that answer, or 0. */
  newest = 0;
  private readonly waiting: Pick<HeartbeatRequest, 'round' | 'answered'>[] = [];

  /**
   * `round` is the heartbeat's own round. `answered` is the newest round that the leader knows both
   * this follower and a majority to have answered.
   */
  record({ round, answered }: HeartbeatRequest): void {
    const { waiting } = this;
    while (waiting.length > 0 && waiting[0]!.round <= answered) {
      this.newest = waiting.shift()!.answered;
    }
    const isNews = answered > (waiting[waiting.length - 1]?.answered ?? this.newest);
    if (round !== 0 && isNews && waiting.length < waitingMax) waiting.push({ round, answered });
  }

  clear(): void {
    this.newest = 0;
    this.waiting.length = 0;
  }
}
