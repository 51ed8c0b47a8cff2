/**
 * Keeps a leader from serving stale data after its process was paused, for example by a suspend.
 * Another leader may have been elected in the meantime. The news arrives in the same event loop
 * iteration as clients' new requests, but not necessarily before them. So operations wait until a
 * majority has responded to a message sent after the pause, or until the role changes.
 */
import type { Clock } from '../../ports.js';

export interface PauseGuardOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'endOfIteration'>;
  /** After a pause of this length, another leader may have been elected. */
  readonly pauseMs: number;
  /** Age, in ticks, of the newest round that a majority has answered. */
  readonly answeredTicks: () => number;
  /** Called when operations may continue. */
  readonly onSure: () => void;
}

export class PauseGuard {
  private tickedMs: number;
  /** Ticks since the pause, or null if there was none or it no longer matters. */
  private ticks: number | null = null;
  /**
   * True if this iteration has already been checked. A pause during an iteration is detected in the
   * next one.
   */
  private isChecked = false;
  private readonly forget = () => {
    this.isChecked = false;
  };

  constructor(private readonly options: PauseGuardOptions) {
    this.tickedMs = options.clock.monotonicMs();
  }

  /** True on a leader if another one may have been elected. */
  get isUnsure(): boolean {
    if (!this.isChecked) {
      this.isChecked = true;
      this.options.clock.endOfIteration(this.forget);
      this.check();
    }
    return this.wasUnsure;
  }

  /** The last result of `isUnsure`. It doesn't schedule anything, so it suits status reports. */
  get wasUnsure(): boolean {
    return this.ticks !== null;
  }

  /**
   * Call it right after the tick of the core. It lets operations continue once the newest answered
   * round is more recent than the pause.
   */
  tick(): void {
    this.tickedMs = this.check();
    if (this.ticks === null) return;
    this.ticks++;
    if (this.options.answeredTicks() >= this.ticks) return;
    this.clear();
    this.options.onSure();
  }

  /** Called when this node leads in another term or is no longer the leader. */
  clear(): void {
    this.ticks = null;
  }

  /** Notes a pause if the last tick was too long ago, and returns the current time. */
  private check(): number {
    const nowMs = this.options.clock.monotonicMs();
    if (nowMs - this.tickedMs >= this.options.pauseMs) this.ticks = 0;
    return nowMs;
  }
}
