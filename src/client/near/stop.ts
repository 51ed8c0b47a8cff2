/**
 * Aborts a load and all that waits for it. An AbortSignal and its listeners are costly, so there is
 * only a signal if a loader gets it.
 */
export class Stop {
  isStopped = false;
  reason: unknown;
  private controller: AbortController | null = null;
  private readonly listeners = new Set<(reason: unknown) => void>();

  get signal(): AbortSignal {
    this.controller ??= new AbortController();
    return this.controller.signal;
  }

  stop(reason: unknown): void {
    if (this.isStopped) return;
    const { signal } = this;
    this.isStopped = true;
    this.controller!.abort(reason);
    this.reason = signal.reason;
    for (const listener of this.listeners) listener(this.reason);
  }

  throwIfStopped(): void {
    if (this.isStopped) throw this.reason;
  }

  onStop(listener: (reason: unknown) => void): void {
    if (this.isStopped) listener(this.reason);
    else this.listeners.add(listener);
  }

  /** Settles as `value` does, or rejects with the reason if the load is stopped first. */
  race<T>(value: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      this.onStop(reject);
      value.then((result) => {
        this.listeners.delete(reject);
        resolve(result);
      }, reject);
    });
  }
}
