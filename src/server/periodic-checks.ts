/**
 * Runs the server's periodic checks. They run less often while there are no clients, so that an
 * idle node rarely wakes up.
 */
import type { Clock } from '../ports.js';

/** Interval of the checks while there are clients. */
export const checkIntervalMs = 100;
/** Interval of the checks while there are no clients. */
const idleCheckIntervalMs = 1000;

export class PeriodicChecks {
  private checks: readonly (() => void)[] = [];
  private cancel: () => void = () => {};
  private ranAtMs = Number.NEGATIVE_INFINITY;
  /** True while the checks run at the long interval, because there are no clients. */
  private isSlow = true;

  constructor(
    private readonly clock: Pick<Clock, 'after' | 'monotonicMs'>,
    private readonly clients: { readonly size: number },
  ) {}

  /** `checks` run in this order. */
  start(checks: readonly (() => void)[]): void {
    this.checks = checks;
    this.schedule();
  }

  /**
   * Switches to the short interval when the first client connects. An application that opens a
   * connection per web page may trigger this constantly, so the checks only run if they are due.
   */
  speedUp(): void {
    if (!this.isSlow) return;
    const passedMs = this.clock.monotonicMs() - this.ranAtMs;
    if (passedMs >= checkIntervalMs) this.runNow();
    else this.schedule(Math.floor(passedMs));
  }

  private runNow(): void {
    this.ranAtMs = this.clock.monotonicMs();
    for (const check of this.checks) check();
    this.schedule();
  }

  stop(): void {
    this.cancel();
  }

  private schedule(passedMs = 0): void {
    this.cancel();
    this.isSlow = this.clients.size === 0;
    const ms = this.isSlow ? idleCheckIntervalMs : checkIntervalMs;
    this.cancel = this.clock.after(ms - passedMs, () => this.runNow());
  }
}
