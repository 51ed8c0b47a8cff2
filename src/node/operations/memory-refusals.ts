/**
 * Keeps a follower from refusing a write based on stale state. The cache may look full, or the
 * cluster's level too low, only because this node lags. So the client first waits until everything
 * that was acknowledged before its command is applied here, and is only refused if its retry fails
 * the check too.
 */

import type { Operations, Refusal } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import type { Clock } from '../../ports.js';
import type { ChangeSignal } from '../consensus/change-signal.js';

export interface MemoryRefusalsOptions {
  readonly clock: Pick<Clock, 'after'>;
  readonly group: Pick<Operations, 'catchUp'>;
  /** Notified when clients should try again. */
  readonly signal: Pick<ChangeSignal, 'changed'>;
}

/** Clients that wait try again within this time. */
const retryMsMax = 100;

export class MemoryRefusals {
  /** The clients that wait, and whether the state is up to date for them. */
  private readonly waiting = new Map<Origin, { isCurrent: boolean }>();

  constructor(private readonly options: MemoryRefusalsOptions) {}

  /**
   * Takes a write's `refusal` under the current state, and returns it if it can be trusted.
   * Otherwise, returns 'catching-up', which makes the client wait and retry.
   */
  confirmRefusal(origin: Origin, refusal: Refusal | null): Refusal | null {
    if (refusal === null && this.waiting.size === 0) return null;
    const wait = this.waiting.get(origin);
    if (refusal === null || wait?.isCurrent === true) {
      this.waiting.delete(origin);
      return refusal;
    }
    if (wait === undefined) void this.catchUp(origin);
    return 'catching-up';
  }

  private async catchUp(origin: Origin): Promise<void> {
    const { clock, group, signal } = this.options;
    const wait = { isCurrent: false };
    this.waiting.set(origin, wait);
    wait.isCurrent = await group.catchUp();
    const forget = () => {
      if (this.waiting.get(origin) === wait) this.waiting.delete(origin);
    };
    // Expire the result, because the client may have given up, and a later write needs newer state.
    if (wait.isCurrent) clock.after(retryMsMax, forget);
    else forget();
    signal.changed();
  }
}
