/** Lets a caller such as WAIT sleep until a peer responds, instead of polling for its progress. */
export class PeerAnswers {
  private readonly waiters: (() => void)[] = [];

  /** Resolves when the core has handled the next Raft message from any peer. */
  next(): Promise<void> {
    return new Promise((resolve) => {
      this.waiters.push(resolve);
    });
  }

  notify(): void {
    if (this.waiters.length === 0) return;
    for (const resolve of this.waiters.splice(0)) resolve();
  }
}
