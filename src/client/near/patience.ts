/**
 * Decides how long loads wait for the cluster. A loader works without it, so in an outage the first
 * calls wait only a short time, and later ones do not wait at all.
 */
import { orAfter } from '../waiting.js';

const checkEveryMs = 500;
const noAnswer = Symbol('no answer');

export class Patience {
  /** True if the cluster is unreachable and a call has already waited for it in vain. */
  private hasGivenUp = false;
  /** Counts the answers of the cluster. While there are any it is slow, but not unreachable. */
  private answers = 0;

  constructor(
    private readonly cluster: { readonly isLost: boolean; trouble(error: Error): void },
  ) {}

  /** Returns null if there is no answer, or an error, which is reported as an event. */
  async ask<Result>(send: () => Promise<Result>): Promise<Result | null> {
    const { cluster } = this;
    if (this.hasGivenUp && cluster.isLost) return null;
    this.hasGivenUp = false;
    const answer = send().then(
      (reply) => {
        this.answers++;
        this.hasGivenUp = false;
        return reply;
      },
      (error: Error) => {
        cluster.trouble(error);
        return null;
      },
    );
    for (;;) {
      const { answers } = this;
      const reply = await orAfter(answer, checkEveryMs, noAnswer);
      if (reply !== noAnswer) return reply;
      this.hasGivenUp = cluster.isLost && this.answers === answers;
      if (this.hasGivenUp) return null;
    }
  }
}
