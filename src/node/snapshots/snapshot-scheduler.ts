/**
 * Staggers the members' snapshots, which all become due at about the same log position. If members
 * share a disk or CPUs, simultaneous snapshots would slow down clients, and no member could write
 * its log quickly. So each member waits for as long as the members ahead of it are likely to need.
 * They don't have to agree on the order, because an overlap only costs time.
 *
 * Replaying the log can take half of a node's startup time. So a snapshot is also taken when the
 * log has hardly grown for a few minutes, or when the state has shrunk.
 */

import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import { nodeLimits } from '../limits.js';

/** On a quiet node, a snapshot is worthwhile once the log reaches this fraction of the due size. */
const quietShare = 1 / 8;

export interface SnapshotSchedulerOptions {
  readonly clock: Clock;
  /** Returns the size of the log since the last snapshot. */
  readonly logBytes: () => number;
  /** Returns the size of the log at which a snapshot is due. */
  readonly due: () => number;
  readonly membersAhead: () => number;
  readonly stateBytes: () => number;
  readonly hasShrunk: () => boolean;
  /** `isOverdue` is true if the log was too long before this node had even begun to wait. */
  readonly begin: (isOverdue: boolean) => void;
}

export class SnapshotScheduler {
  private stopWaiting: (() => void) | null = null;
  private readonly stopChecking: () => void;
  private bytesAtCheck = 0;
  private quietMs = 0;

  constructor(private readonly options: SnapshotSchedulerOptions) {
    const check = () => this.checkQuiet();
    this.stopChecking = options.clock.every(nodeLimits.quietCheckMs, check);
  }

  /** Call it for each entry. */
  logGrew(): void {
    const bytes = this.options.logBytes();
    const due = this.options.due();
    if (bytes < due) return;
    if (bytes >= due + this.graceBytes) this.take(this.stopWaiting === null);
    else if (this.stopWaiting === null) this.wait();
  }

  /** How far the log may grow while a snapshot waits for other members or pauses for clients. */
  get graceBytes(): number {
    return Math.max(this.options.due(), this.options.stateBytes()) / 2;
  }

  /** Cancels a snapshot that is waiting to start. */
  stop(): void {
    this.stopChecking();
    this.stopWaiting?.();
  }

  /**
   * Schedules an early snapshot if the node is quiet or the state has shrunk. A larger state must
   * be quiet for longer, which limits the average rate at which these snapshots write.
   */
  private checkQuiet(): void {
    const { logBytes, due, stateBytes, hasShrunk } = this.options;
    const bytes = logBytes();
    const worthwhile = due() * quietShare;
    const grown = bytes - this.bytesAtCheck;
    this.bytesAtCheck = bytes;
    // The log is shorter than before if a snapshot was taken.
    const isQuiet = grown >= 0 && grown < worthwhile;
    this.quietMs = isQuiet ? this.quietMs + nodeLimits.quietCheckMs : 0;
    const isLongEnough = this.quietMs >= stateBytes() / nodeLimits.quietSnapshotBytesPerMs;
    const isDue = (isQuiet && isLongEnough && bytes >= worthwhile) || (bytes > 0 && hasShrunk());
    // Also check the normal threshold. It may have been reached while the last snapshot was being
    // written, with no entry since then to trigger logGrew().
    if ((isDue || bytes >= due()) && this.stopWaiting === null) this.wait();
  }

  private wait(): void {
    const { clock, membersAhead, stateBytes } = this.options;
    const delayMs = Math.ceil((membersAhead() * stateBytes()) / limits.snapshotTurnBytesPerMs);
    if (delayMs === 0) return this.take();
    this.stopWaiting = clock.after(delayMs, () => this.take());
  }

  private take(isOverdue = false): void {
    this.stopWaiting?.();
    this.stopWaiting = null;
    this.options.begin(isOverdue);
  }
}
