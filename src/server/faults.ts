/**
 * Reports exceptions in work that only reads, such as a key scan or a measurement. They are bugs,
 * but the replicated state and the disk are not affected. So only that work ends, not the node.
 */
import type { Clock } from '../ports.js';

/** The message in the log of the node. */
export const faultLogText = 'internal error, after which the node continues: please report it';
/** What clients get to know. */
export const internalError = 'internal error; see the log of the node';

/** Minimum time between two reports about the same periodic work. */
const repeatMs = 60_000;

export interface FaultsParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  /** Writes an exception into the log. `what` names the work that has ended. */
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
