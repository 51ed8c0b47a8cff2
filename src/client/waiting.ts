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
    const abort = () => reject(signal.reason);
    // In both cases a later rejection of the value is handled below.
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
    const end = () => signal.removeEventListener('abort', abort);
    value.then(resolve, reject).finally(end);
  });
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
