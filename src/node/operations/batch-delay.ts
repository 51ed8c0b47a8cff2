/**
 * Extends group commit on a busy node: a batch waits briefly for more writes, as with
 * `commit_delay` in PostgreSQL.
 *
 * An entry costs the leader as much CPU time as a few dozen commands. Clients send their next
 * command when they get a reply, and each node's clients get theirs at a different time. Without a
 * delay, each node's writes would therefore keep getting their own entry. One delay merges them,
 * and from then on all clients get their replies together.
 */
import type { Clock } from '../../ports.js';

const delayMs = 2;
/** A batch stops waiting once it has this fraction of the expected commands. */
const enough = 0.9;
/**
 * If no command arrives during a delay, the other clients are too far away to wait for. This many
 * batches then skip the delay.
 */
const undelayedBatches = 20;

export interface BatchDelayOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'after' | 'isBusy'>;
  /** Called when the batch should be checked again. */
  readonly onEnd: () => void;
}

export class BatchDelay {
  /** The peak number of writes that have been in progress at once since the last batch ended. */
  private expected = 0;
  /** When the current delay began and how many commands the batch had then, or null. */
  private delay: { readonly sinceMs: number; readonly commands: number } | null = null;
  /** How many more batches skip the delay. */
  private undelayed = 0;
  private willCheck = false;

  constructor(private readonly options: BatchDelayOptions) {}

  /**
   * Returns true if a batch of `commands` must wait. `inFlight` is the number of commands in
   * earlier batches that are not applied yet.
   */
  holds(commands: number, inFlight: number): boolean {
    const inProgress = commands + inFlight;
    this.expected = Math.max(this.expected, inProgress);
    const isEnough = commands >= enough * this.expected;
    if (!isEnough && this.options.clock.isBusy && this.continues(commands)) return true;
    this.expected = inProgress;
    this.delay = null;
    return false;
  }

  /** Starts or continues a delay. Returns false if it is over or is being skipped. */
  private continues(commands: number): boolean {
    if (this.undelayed > 0) {
      this.undelayed--;
      return false;
    }
    const nowMs = this.options.clock.monotonicMs();
    this.delay ??= { sinceMs: nowMs, commands };
    const leftMs = this.delay.sinceMs + delayMs - nowMs;
    if (leftMs > 0) this.checkAfter(leftMs);
    else if (commands === this.delay.commands) this.undelayed = undelayedBatches;
    return leftMs > 0;
  }

  private checkAfter(ms: number): void {
    if (this.willCheck) return;
    this.willCheck = true;
    this.options.clock.after(ms, () => {
      this.willCheck = false;
      this.options.onEnd();
    });
  }
}
