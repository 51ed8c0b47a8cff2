/**
 * Reports exceptions in read-only work, such as a key scan or a measurement. They are bugs, but
 * they can't affect the replicated state or the disk, so only that work is aborted and the node
 * keeps running.
 */
import type { Clock } from '../ports.js';

/** The message for the node's log. */
export const faultLogText = 'internal error, after which the node continues: please report it';
/** The error text that a client receives after an unexpected exception. */
export const internalError = 'internal error; see the log of the node';

/** Minimum time between two reports about the same periodic work. */
const repeatMs = 60_000;

export interface FaultsParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Logs an exception. `what` describes the work that was aborted. */
  readonly onFault: (what: string, error: unknown) => void;
}

export class Faults {
  private readonly reportedMs = new Map<string, number>();

  constructor(private readonly parts: FaultsParts) {}

  report(what: string, error: unknown): void {
    this.parts.onFault(what, error);
  }

  /** Reports an exception in periodic work, which may fail again each time. */
  reportPeriodic(what: string, error: unknown): void {
    const nowMs = this.parts.clock.monotonicMs();
    if (nowMs - (this.reportedMs.get(what) ?? Number.NEGATIVE_INFINITY) < repeatMs) return;
    this.reportedMs.set(what, nowMs);
    this.report(what, error);
  }

  /** Returns a function that runs periodic work and reports its exceptions. */
  guarded(what: string, run: () => void | Promise<void>): () => void {
    const report = (error: unknown) => this.reportPeriodic(what, error);
    return () => {
      try {
        run()?.catch(report);
      } catch (error) {
        report(error);
      }
    };
  }
}
