/**
 * Detects when this process is short of CPU time. Either its event loop is rarely idle, or its
 * timers are often late. Late timers mean that other processes are using the CPU or that a quota
 * has run out, as in a container with a CPU limit.
 */

/** The minimum time between two measurements. */
const intervalMs = 100;
/** The load is high if the event loop is active for at least this fraction of the time. */
const activeMin = 0.7;
/** The load is also high if timers are overdue for at least this fraction of the time. */
const lateMin = 0.2;
/** Shorter delays are ignored, because timers can be a few ms late for other reasons. */
const noticedMs = 5;

export interface LoadSources {
  readonly monotonicMs: () => number;
  /** Returns the total time that the event loop has spent working rather than waiting, in ms. */
  readonly activeMs: () => number;
}

export class CpuLoad {
  private measuredMs: number;
  private activeBefore: number;
  private lateMs = 0;
  /** Time up to which late timers were counted. */
  private countedMs = 0;
  private wasHigh = false;

  constructor(private readonly sources: LoadSources) {
    this.measuredMs = sources.monotonicMs();
    this.activeBefore = sources.activeMs();
  }

  /** Called by a timer that was due at `dueMs`. */
  timerFired(dueMs: number): void {
    const nowMs = this.sources.monotonicMs();
    if (nowMs - dueMs < noticedMs) return;
    // Several timers may be late because of the same pause.
    this.lateMs += nowMs - Math.max(dueMs, this.countedMs);
    this.countedMs = nowMs;
  }

  get isHigh(): boolean {
    const nowMs = this.sources.monotonicMs();
    const passedMs = nowMs - this.measuredMs;
    if (passedMs >= intervalMs) this.measure(nowMs, passedMs);
    return this.wasHigh;
  }

  private measure(nowMs: number, passedMs: number): void {
    const active = this.sources.activeMs();
    const isActive = active - this.activeBefore >= activeMin * passedMs;
    this.wasHigh = isActive || this.lateMs >= lateMin * passedMs;
    this.activeBefore = active;
    this.measuredMs = nowMs;
    this.lateMs = 0;
  }
}
