/** Pauses, and limits on how long a caller waits for a promise. */

/**
 * The longest delay of a timer, nearly 25 days. Node.js takes a longer one as 1 ms, so a duration
 * that the application has chosen must not reach a timer unchecked.
 */
export const timerMsMax = 2 ** 31 - 1;

/** Resolves after `ms` milliseconds. */
export function pause(ms: number, keepsProcess = true): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, ms);
    if (!keepsProcess) timer.unref();
  });
}

/** Resolves as `value` does, or rejects with the reason of the signal if it is aborted first. */
export function orAborted<T>(value: Promise<T>, signal: AbortSignal | null): Promise<T> {
  if (signal === null) return value;
  return new Promise((resolve, reject) => {
    // In both cases a later rejection of the value is handled below.
    const waiters = signal.aborted ? null : waitersOf(signal).add(reject);
    if (waiters === null) reject(signal.reason);
    value.then(
      (result) => {
        waiters?.delete(reject);
        resolve(result);
      },
      (error: unknown) => {
        waiters?.delete(reject);
        reject(error);
      },
    );
  });
}

/**
 * All waits for a signal share one listener. Node.js warns of many listeners, and adding one takes
 * time for each of the others.
 */
class Waiters {
  private readonly rejects = new Set<(reason: unknown) => void>();

  constructor(private readonly signal: AbortSignal) {}

  add(reject: (reason: unknown) => void): this {
    if (this.rejects.size === 0) this.signal.addEventListener('abort', this, { once: true });
    this.rejects.add(reject);
    return this;
  }

  delete(reject: (reason: unknown) => void): void {
    this.rejects.delete(reject);
    if (this.rejects.size === 0) this.signal.removeEventListener('abort', this);
  }

  handleEvent(): void {
    for (const reject of this.rejects) reject(this.signal.reason);
  }
}

const waitersBySignal = new WeakMap<AbortSignal, Waiters>();

function waitersOf(signal: AbortSignal): Waiters {
  if (!waitersBySignal.has(signal)) waitersBySignal.set(signal, new Waiters(signal));
  return waitersBySignal.get(signal)!;
}

/**
 * A wait is counted in at least this many steps. In a process that was busy or paused, timers are
 * due before it reads the answers that arrived meanwhile, but then only one step is due.
 */
const stepsMin = 5;

/**
 * Resolves as `value` does, or with `other` after `ms` milliseconds in which the process could have
 * received the value. By default the timer does not keep the process alive.
 */
export function orAfter<T, U>(
  value: Promise<T>,
  ms: number,
  other: U,
  keepsProcess = false,
): Promise<T | U> {
  return new Promise((resolve, reject) => {
    const steps = Math.max(stepsMin, Math.ceil(ms / timerMsMax));
    let step = 0;
    const timer = setInterval(() => {
      if (++step < steps) return;
      clearInterval(timer);
      resolve(other);
    }, ms / steps);
    if (!keepsProcess) timer.unref();
    value.then(resolve, reject).finally(() => clearInterval(timer));
  });
}
