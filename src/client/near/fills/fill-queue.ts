/**
 * Briefly holds back `backgroundStore` fills, so that they share one log entry and one disk sync.
 * They are sent at multiples of `gatherMs` on the wall clock, so that fills from all processes with
 * similar clocks arrive together.
 */
import { clearTimeout, setTimeout, type Timer } from '../../timers.js';

const gatherMs = 20;
/** Maximum number and size of the fills that wait or are in flight. */
export const fillQueueLimits = { fillsMax: 1000, bytesMax: 16 * 1024 * 1024 } as const;

export class FillQueue {
  private waiting: (() => void)[] = [];
  private readonly unanswered = new Set<Promise<unknown>>();
  private bytes = 0;
  private timer: Timer | undefined;

  /**
   * Queues a fill, and resolves when it has completed. `send` must not reject. Returns null if the
   * queue is full.
   */
  add(bytes: number, send: () => Promise<unknown>): Promise<unknown> | null {
    const { fillsMax, bytesMax } = fillQueueLimits;
    if (this.unanswered.size >= fillsMax || this.bytes + bytes > bytesMax) return null;
    const sent = new Promise((resolve) => this.waiting.push(() => resolve(send())));
    const answered = sent.then(() => {
      this.unanswered.delete(answered);
      this.bytes -= bytes;
    });
    this.unanswered.add(answered);
    this.bytes += bytes;
    this.timer ??= setTimeout(() => this.flush(), gatherMs - (Date.now() % gatherMs));
    return answered;
  }

  /** Sends the waiting fills now. */
  flush(): void {
    const { waiting } = this;
    clearTimeout(this.timer);
    this.timer = undefined;
    this.waiting = [];
    for (const send of waiting) send();
  }

  /** Resolves when all fills that are currently queued or in flight have completed. */
  ended(): Promise<unknown> {
    return Promise.all(this.unanswered);
  }
}
