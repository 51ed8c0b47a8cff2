/** A lock that this process holds. It is renewed until it is released. */

import { elapsedMs } from '../clock.js';
import type { IdentityListener } from '../connect/identity.js';
import { TgcacheError } from '../errors.js';
import { clearTimeout, setTimeout, type Timer } from '../timers.js';

/** A lock is renewed at least this many times within its TTL. */
const renewalsPerTtl = 3;
/**
 * The cluster's clock may run 1% faster than this process's. So a lock counts as lost once this
 * fraction of its TTL has passed without a renewal, which leaves another 1% as a margin.
 */
const certainShare = 0.98;
/** The cluster also rounds its time down to whole ms, which matters for TTLs below 100 ms. */
const shortestLifeMs = (ttlMs: number) => 0.99 * ttlMs - 1;

/** What a lock needs of its cluster. */
interface LockCommands {
  renew(): Promise<boolean>;
  release(): Promise<boolean>;
  /** Notifies the listener if the lock's shard is replaced or restarted while the lock is held. */
  watch?(listener: IdentityListener): void;
}

/** A lock that this process holds. */
export class Lock implements AsyncDisposable {
  private readonly lost = new AbortController();
  private timer: Timer | undefined;
  /** When the last renewal was sent. */
  private renewalMs = elapsedMs();
  private isReleased = false;

  /** Created by `acquire`. */
  constructor(
    /** The name of the lock. */
    readonly name: string,
    /** The fencing token, which is higher than any previous holder's token in the same cluster. */
    readonly token: bigint,
    /** When the command was sent that set the TTL. */
    private sentAtMs: number,
    private readonly ttlMs: number,
    private readonly commands: LockCommands,
    /** Timers stop during a suspend, so the lock reads the clock at least at this interval. */
    private readonly checkEveryMs = 100,
  ) {
    this.check();
    if (this.lost.signal.aborted) return;
    commands.watch?.({
      replaced: () => this.lose('was lost, because its cluster was replaced'),
      admitted: ({ startedAtMs }) => {
        // If this node started after our last renewal, all nodes may have restarted from older
        // disks that lack the lock, so renew it now to find out.
        if (startedAtMs > this.sentAtMs && !this.isReleased) void this.renew(elapsedMs());
      },
    });
  }

  /**
   * A signal that aborts before the lock can expire, unless the lock was renewed or released. Pass
   * it to the work that the lock protects.
   */
  get signal(): AbortSignal {
    // After a pause of the process, the timer has not fired yet.
    if (elapsedMs() >= this.heldUntilMs) this.lose();
    return this.lost.signal;
  }

  /**
   * Releases the lock. Resolves to false if it had already expired, in which case another process
   * may hold it.
   */
  async release(): Promise<boolean> {
    this.isReleased = true;
    clearTimeout(this.timer);
    return this.commands.release();
  }

  /** Calls `release()`, for explicit resource management. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.release();
  }

  private get heldUntilMs(): number {
    return this.sentAtMs + Math.min(this.ttlMs * certainShare, shortestLifeMs(this.ttlMs));
  }

  /** Gives the lock up or renews it if that is due, and plans the next check. */
  private check(): void {
    const nowMs = elapsedMs();
    if (nowMs >= this.heldUntilMs) return this.lose();
    const renewEveryMs = this.ttlMs / renewalsPerTtl;
    if (nowMs >= this.renewalMs + renewEveryMs) void this.renew(nowMs);
    const dueMs = Math.min(this.heldUntilMs, this.renewalMs + renewEveryMs);
    const delayMs = Math.min(Math.ceil(dueMs - nowMs), this.checkEveryMs);
    this.timer = setTimeout(() => this.check(), delayMs).unref();
  }

  private async renew(sentAtMs: number): Promise<void> {
    this.renewalMs = sentAtMs;
    try {
      if (await this.commands.renew()) this.sentAtMs = Math.max(this.sentAtMs, sentAtMs);
      else this.lose();
    } catch {
      // The cluster does not answer. The lock is held until it expires, and the next attempt
      // follows.
    }
  }

  private lose(how = 'has expired'): void {
    if (this.isReleased || this.lost.signal.aborted) return;
    clearTimeout(this.timer);
    this.lost.abort(new TgcacheError('LOCK_LOST', `the lock ${this.name} ${how}`));
  }
}
