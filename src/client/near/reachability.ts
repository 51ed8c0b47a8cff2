/**
 * Knows whether the cluster is reachable, and is a circuit breaker for work that can do without it.
 * In an outage the first calls wait only a short time, and later ones do not wait at all.
 */
import { elapsedMs } from '../clock.js';
import { bounded, timedOut } from '../waiting.js';

/** The cache calls `Reachability.check()` this many times in each period of `maxStaleness`. */
export const checksPerMaxStaleness = 4;
/** The interval in ms at which a waiting call decides whether it gives up. */
const waitMs = 500;

export class Reachability {
  /** The number of consecutive checks in which the feed has made no progress. */
  private silentChecks = 0;
  /** The feed's `provenAtMs` at the last check. */
  private checkedProofMs = Number.NEGATIVE_INFINITY;
  /** True once a call has stopped waiting in an outage. Later calls then return immediately. */
  private hasGivenUp = false;
  /** Counts the cluster's replies. As long as they keep coming, it is slow but not unreachable. */
  private answers = 0;

  constructor(
    private readonly feeds: { readonly provenAtMs: number },
    private readonly maxStalenessMs: number,
    private readonly onError: (error: Error) => void,
  ) {}

  /**
   * True if the feed is down, so that the cache can't tell whether its values have changed. Their
   * age alone isn't enough, because after the process was busy, all values look too old until it
   * reads the replies that arrived meanwhile. So several consecutive checks must also have seen no
   * progress.
   */
  get isLost(): boolean {
    const isSilent = this.silentChecks > checksPerMaxStaleness;
    return isSilent && elapsedMs() - this.feeds.provenAtMs > this.maxStalenessMs;
  }

  /** Checks whether the feed has proven something new since the last check. */
  check(): void {
    const { provenAtMs } = this.feeds;
    this.silentChecks = provenAtMs === this.checkedProofMs ? this.silentChecks + 1 : 0;
    this.checkedProofMs = provenAtMs;
  }

  /** Runs `send`, and returns null in an outage or on an error. Errors are passed to `onError`. */
  async ask<Result>(send: () => Promise<Result>): Promise<Result | null> {
    if (this.hasGivenUp && this.isLost) return null;
    this.hasGivenUp = false;
    const reply = send().then(this.answered, this.failed);
    do {
      const { answers } = this;
      const result = await bounded(reply, { ms: waitMs });
      if (result !== timedOut) return result;
      this.hasGivenUp = this.isLost && this.answers === answers;
    } while (!this.hasGivenUp);
    return null;
  }

  private readonly answered = <Result>(result: Result): Result => {
    this.answers++;
    this.hasGivenUp = false;
    return result;
  };

  private readonly failed = (error: Error): null => {
    this.onError(error);
    return null;
  };
}
