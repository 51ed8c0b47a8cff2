/** A lock that this process holds. It is renewed until it is released. */
import { TgcacheError } from '../errors.js';
import { timerMsMax } from '../waiting.js';

/** A lock is renewed at least this many times within its TTL. */
const renewalsPerTtl = 3;
/**
 * The clock of the cluster may run one per cent faster than that of this process. So a lock counts
 * as lost after this share of its TTL without a renewal.
 */
const certainShare = 0.98;

/** A lock that this process holds. */
export class Lock implements AsyncDisposable {
  private readonly lost = new AbortController();
  private readonly renewals: NodeJS.Timeout;
  /** Fires before the lock can expire, unless it is renewed. */
  private expiry: NodeJS.Timeout;
  private heldUntilMs = 0;
  private isReleased = false;

  /** Created by `acquire`. */
  constructor(
    /** The name of the lock. */
    readonly name: string,
    /** The fencing token. It is higher than those of all holders before. */
    readonly token: bigint,
    /** When the command was sent that set the TTL. */
    sentAtMs: number,
    private readonly ttlMs: number,
    private readonly commands: { renew(): Promise<boolean>; release(): Promise<boolean> },
  ) {
    const everyMs = Math.min(ttlMs / renewalsPerTtl, timerMsMax);
    this.renewals = setInterval(() => void this.renew(), everyMs).unref();
    this.expiry = this.expireAfter(sentAtMs);
  }

  /**
   * Aborted before the lock can expire, if it was not released or renewed. Pass it on to the work.
   */
  get signal(): AbortSignal {
    // After a pause of the process, the timer has not fired yet.
    if (performance.now() >= this.heldUntilMs) this.lose();
    return this.lost.signal;
  }

  /** Releases the lock. Resolves with false if it had expired and another process may hold it. */
  async release(): Promise<boolean> {
    this.isReleased = true;
    this.stop();
    return this.commands.release();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  private async renew(): Promise<void> {
    const sentAtMs = performance.now();
    try {
      const isHeld = await this.commands.renew();
      if (this.isReleased || this.lost.signal.aborted) return;
      if (!isHeld) return this.lose();
      clearTimeout(this.expiry);
      this.expiry = this.expireAfter(sentAtMs);
    } catch {
      // The cluster does not answer. The lock is held until it expires, and the next attempt
      // follows.
    }
  }

  private expireAfter(sentAtMs: number): NodeJS.Timeout {
    this.heldUntilMs = sentAtMs + this.ttlMs * certainShare;
    const leftMs = this.heldUntilMs - performance.now();
    if (leftMs <= timerMsMax) return setTimeout(() => this.lose(), leftMs).unref();
    const resume = () => {
      this.expiry = this.expireAfter(sentAtMs);
    };
    return setTimeout(resume, timerMsMax).unref();
  }

  private stop(): void {
    clearInterval(this.renewals);
    clearTimeout(this.expiry);
  }

  private lose(): void {
    if (this.isReleased || this.lost.signal.aborted) return;
    this.stop();
    this.lost.abort(new TgcacheError('LOCK_LOST', `the lock ${this.name} has expired`));
  }
}
