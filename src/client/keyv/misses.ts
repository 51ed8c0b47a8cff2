/**
 * Counts one key's misses that haven't been followed by a `set` yet. The next `set` could belong to
 * any of them, so the key only gets a new ticket once all have been answered or given up on.
 */

import { monotonicMs } from '../clock.js';
import { pause } from '../waiting.js';

/** After this long, we can stop expecting a `set` for a miss. Its loader has probably failed. */
export const missMsMax = 10_000;
/** `drain` holds back new loads until no `set` has arrived for this long. */
const quietMs = 500;
const checkMs = 10;

export class Misses {
  count = 0;
  /** The fill that has used the ticket. Null if there was none. */
  fill: Promise<unknown> | null = null;
  /** True after a `set` has left the key without a value. */
  wasRefused = false;
  private missedAtMs = 0;
  private answeredAtMs = 0;
  /** How many misses were still open when the `set` calls stopped, and when to give up on them. */
  private silent: { count: number; readonly untilMs: number } | null = null;
  private draining: Promise<void> | null = null;

  /** The time in ms since the last miss. */
  get ageMs(): number {
    return monotonicMs() - this.missedAtMs;
  }

  get areOld(): boolean {
    return this.ageMs >= missMsMax;
  }

  add(): void {
    this.count++;
    this.missedAtMs = monotonicMs();
  }

  /** Records a `set`, which closes one of the open misses. */
  answer(): void {
    this.count--;
    this.answeredAtMs = monotonicMs();
    if (this.silent !== null) this.silent.count = Math.min(this.silent.count, this.count);
  }

  /**
   * Gives up on old misses. Call it before another miss if the ticket is no longer valid. If a
   * `set` has already failed to store its value (`wasRefused`), this may wait for the running loads
   * to finish. Without that wait, a busy key would always have a load running, so `count` would
   * never reach 0 and the key would never get a new ticket.
   */
  async expireOrDrain(): Promise<void> {
    if (this.areOld) this.count = 0;
    else if (this.silent !== null && monotonicMs() >= this.silent.untilMs) {
      this.count -= this.silent.count;
      this.silent = null;
    }
    if (this.count === 0 || !this.wasRefused || this.silent !== null) return;
    this.draining ??= this.drain().finally(() => {
      this.draining = null;
    });
    await this.draining;
  }

  private async drain(): Promise<void> {
    const isQuiet = () => monotonicMs() - this.answeredAtMs >= quietMs;
    while (this.count > 0 && !isQuiet() && !this.areOld) await pause(checkMs);
    this.silent = { count: this.count, untilMs: this.missedAtMs + missMsMax };
  }
}
