/**
 * Races staggered attempts, like Happy Eyeballs, so that one hung node can't hold up connecting.
 */
import { clearTimeout, setTimeout, type Timer } from '../timers.js';

/** Maximum pause in ms before a failed attempt is repeated. */
const retryMsMax = 1000;

/**
 * Resolves with the first success, and rejects once every attempt has failed. The next attempt
 * starts when one has failed or takes longer than `staggerMs`. Failed attempts are repeated while
 * others are still running, so one that hangs can't hold them up. Late results go to `discard`.
 */
export function race<T>(
  attempts: readonly (() => Promise<T>)[],
  staggerMs: number,
  discard: (late: T) => void,
): Promise<T> {
  return new Promise((resolve, reject) => {
    const errors = new Map<number, unknown>();
    const retries = new Map<number, Timer>();
    let started = 0;
    let isOver = false;
    let stagger: Timer | undefined;
    const end = (): void => {
      isOver = true;
      for (const timer of [stagger, ...retries.values()]) clearTimeout(timer);
    };
    const startNext = (): void => {
      clearTimeout(stagger);
      if (started === attempts.length) return;
      stagger = setTimeout(startNext, staggerMs);
      run(started++, staggerMs);
    };
    const run = (at: number, retryMs: number): void => {
      attempts[at]!().then(won, (error: unknown) => failed(at, retryMs, error));
    };
    const won = (value: T): void => {
      if (isOver) return discard(value);
      end();
      resolve(value);
    };
    const failed = (at: number, retryMs: number, error: unknown): void => {
      if (isOver) return;
      const isFirstFailure = !errors.has(at);
      if (errors.set(at, error).size === attempts.length) {
        end();
        return reject(new AggregateError(errors.values()));
      }
      const retry = () => run(at, Math.min(2 * retryMs, retryMsMax));
      retries.set(at, setTimeout(retry, retryMs).unref());
      if (isFirstFailure) startNext();
    };
    startNext();
  });
}
