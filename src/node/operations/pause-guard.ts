/**
 * Protects against stale answers after a pause. A leader whose process was paused for long, for
 * example by a suspend, may no longer be the leader. It learns this in the same event loop
 * iteration in which it reads new requests of clients, but not always before them. So operations
 * wait until a majority has answered a message that was sent after the pause, or until the role has
 * changed.
 */
import type { Clock } from '../../ports.js';

export interface PauseGuardOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'endOfIteration'>;
  /** Pause from which another leader may have been elected. */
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

  /** The same as of the last check. It schedules nothing, so it is for callers that only report. */
  get wasUnsure(): boolean {
    return this.ticks !== null;
  }

  /** Call it right after the tick of the core. */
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

  private check(): number {
    const nowMs = this.options.clock.monotonicMs();
    if (nowMs - this.tickedMs >= this.options.pauseMs) this.ticks = 0;
    return nowMs;
  }
}
