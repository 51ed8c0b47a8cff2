/**
 * The waits for one key, oldest first. An idle worker joins and leaves the list of each of its
 * keys at every timeout, so both must be cheap: a wait that has left is only marked, and is dropped
 * together with others later.
 */

export interface ListedWait {
  /** The monotonic time at which the client began to wait. */
  readonly sinceMs: number;
  /** Set it before calling removed() on the wait's lists. */
  readonly hasLeft: boolean;
}

export class WaitList<Wait extends ListedWait> {
  size = 0;
  private waits: Wait[] = [];
  /** All waits before this position have left. */
  private first = 0;
  private isSorted = true;
  private newestMs = Number.NEGATIVE_INFINITY;

  /** Returns false if the wait was just added, because its command names the key twice. */
  add(wait: Wait): boolean {
    if (this.waits[this.waits.length - 1] === wait) return false;
    this.waits.push(wait);
    this.size++;
    // Each node reports its own waits, so they arrive out of order.
    if (wait.sinceMs < this.newestMs) this.isSorted = false;
    else this.newestMs = wait.sinceMs;
    return true;
  }

  /** Records that one of the waits has left. */
  removed(): void {
    if (--this.size * 2 < this.waits.length) this.compact();
  }

  *[Symbol.iterator](): Generator<Wait> {
    if (!this.isSorted) {
      this.compact();
      this.waits.sort((one, other) => one.sinceMs - other.sinceMs);
      this.isSorted = true;
    }
    const { waits } = this;
    while (waits[this.first]?.hasLeft) this.first++;
    for (let at = this.first; at < waits.length; at++) if (!waits[at]!.hasLeft) yield waits[at]!;
  }

  private compact(): void {
    this.waits = this.waits.filter(({ hasLeft }) => !hasLeft);
    this.first = 0;
  }
}
