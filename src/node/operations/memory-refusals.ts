/**
 * Refusals of a follower for lack of memory or of a level. They count only if its state contains
 * everything that was acknowledged before the command. So the client waits, and tries again.
 */

import type { Operations, Origin, Refusal } from '../../group/group.js';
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

  /** Returns the answer to a write. `refusal` is that of the state as it is now. */
  judge(origin: Origin, refusal: Refusal | null): Refusal | null {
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
    // The client may have given up. A later write needs a newer state.
    if (wait.isCurrent) clock.after(retryMsMax, forget);
    else forget();
    signal.changed();
  }
}
