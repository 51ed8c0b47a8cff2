/**
 * Decides how long loads wait for the cluster. A loader works without it, so in an outage the first
 * calls wait only a short time, and later ones do not wait at all.
 */

/** A wait is counted in steps, so that the time in which the process was busy does not count. */
const stepMs = 100;
const stepsPerCheck = 5;

interface Wait {
  readonly giveUp: (reply: null) => void;
  steps: number;
  /** The number of all answers at its last check. */
  answers: number;
}

export class Patience {
  /** True if the cluster is unreachable and a call has already waited for it in vain. */
  private hasGivenUp = false;
  /** Counts the answers of the cluster. While there are any it is slow, but not unreachable. */
  private answers = 0;
  private readonly waits = new Set<Wait>();
  private timer: NodeJS.Timeout | undefined;

  constructor(
    private readonly cluster: { readonly isLost: boolean; onError(error: Error): void },
  ) {}

  /** Returns null if there is no answer, or an error, which is reported as an event. */
  ask<Result>(send: () => Promise<Result>): Promise<Result | null> {
    const { cluster, waits } = this;
    if (this.hasGivenUp && cluster.isLost) return Promise.resolve(null);
    this.hasGivenUp = false;
    this.timer ??= setInterval(() => this.step(), stepMs).unref();
    return new Promise((resolve) => {
      const wait = { giveUp: resolve, steps: 0, answers: this.answers };
      send().then(
        (reply) => {
          waits.delete(wait);
          this.answers++;
          this.hasGivenUp = false;
          resolve(reply);
        },
        (error: Error) => {
          waits.delete(wait);
          cluster.onError(error);
          resolve(null);
        },
      );
      waits.add(wait);
    });
  }

  private step(): void {
    for (const wait of this.waits) {
      if (++wait.steps % stepsPerCheck !== 0) continue;
      this.hasGivenUp = this.cluster.isLost && this.answers === wait.answers;
      wait.answers = this.answers;
      if (!this.hasGivenUp) continue;
      this.waits.delete(wait);
      wait.giveUp(null);
    }
    if (this.waits.size > 0) return;
    clearInterval(this.timer);
    this.timer = undefined;
  }
}
