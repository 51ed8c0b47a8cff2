/**
 * Turns SIGTERM and SIGINT into a request for a graceful shutdown. A later signal calls `onSecond`,
 * so that the caller can exit immediately. Signals in quick succession count as one, because npm
 * and the terminal may both deliver the same Ctrl-C.
 */
export class StopSignals {
  /** Resolves with the first signal. */
  readonly promise: Promise<undefined>;
  /** Called for each signal after the first one. */
  onSecond: () => void = () => {};
  private resolve: () => void = () => {};
  private askedAt = Number.NaN;

  /** Two signals within `sameSignalMs` count as one. */
  constructor(
    private readonly sameSignalMs = 500,
    private readonly onFirst: (why: string) => void = () => {},
  ) {
    this.promise = new Promise((resolve) => {
      this.resolve = () => resolve(undefined);
    });
    for (const signal of ['SIGTERM', 'SIGINT'] as const) process.on(signal, () => this.ask(signal));
  }

  /**
   * Also stops on SIGHUP, when the terminal is closed. SIGHUP never counts as a second signal,
   * because both the terminal and its shell may send it.
   */
  stopOnHangup(): void {
    process.on('SIGHUP', () => this.askFirst('SIGHUP'));
  }

  /** True once a stop has been requested. */
  get isAsked(): boolean {
    return !Number.isNaN(this.askedAt);
  }

  /** Requests a stop, just as a signal does. `why` names the cause, such as SIGTERM. */
  ask(why: string): void {
    if (performance.now() - this.askedAt > this.sameSignalMs) this.onSecond();
    else this.askFirst(why);
  }

  private askFirst(why: string): void {
    if (this.isAsked) return;
    this.askedAt = performance.now();
    this.onFirst(why);
    this.resolve();
  }
}
