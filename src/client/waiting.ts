/** Pauses, and limits on how long a caller waits for a promise. */
import { clearInterval, setInterval, setTimeout, type Timer } from './timers.js';

/**
 * The longest delay of a timer, nearly 25 days. Node.js takes a longer one as 1 ms, so a duration
 * that the application has chosen must not reach a timer unchecked.
 */
export const timerMsMax = 2 ** 31 - 1;

/** Resolves after `ms` milliseconds. */
export function pause(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms));
}

/** Like pause(), but the timer doesn't keep the process alive. */
export function pauseInBackground(ms: number): Promise<void> {
  return new Promise((resolve) => void setTimeout(resolve, ms).unref());
}

type Reject = (reason: unknown) => void;

/**
 * A cheaper AbortController. An AbortSignal and its listeners are expensive, so the signal is only
 * created when it is needed, such as to pass it to the application.
 */
export class Stop {
  aborted = false;
  /** These functions are called with the reason when the work is stopped. */
  readonly waiters = new Set<Reject>();
  private controller: AbortController | null = null;
  private givenReason: unknown;

  get signal(): AbortSignal {
    this.controller ??= new AbortController();
    if (this.aborted && !this.controller.signal.aborted) this.controller.abort(this.givenReason);
    return this.controller.signal;
  }

  /** The default reason is an error with a stack, so it is made only when it is needed. */
  get reason(): unknown {
    return this.aborted ? this.signal.reason : undefined;
  }

  stop(reason: unknown): void {
    if (this.aborted) return;
    this.aborted = true;
    this.givenReason = reason;
    this.controller?.abort(reason);
    for (const reject of this.waiters) reject(this.reason);
  }

  throwIfStopped(): void {
    if (this.aborted) throw this.reason;
  }
}

/**
 * Lets all waits on a signal share one listener. Node.js warns when there are many listeners, and
 * adding one takes time in proportion to their number.
 */
class Waiters {
  private readonly rejects = new Set<Reject>();

  constructor(private readonly signal: AbortSignal) {}

  add(reject: Reject): this {
    if (this.rejects.size === 0) this.signal.addEventListener('abort', this, { once: true });
    this.rejects.add(reject);
    return this;
  }

  delete(reject: Reject): void {
    this.rejects.delete(reject);
    if (this.rejects.size === 0) this.signal.removeEventListener('abort', this);
  }

  handleEvent(): void {
    for (const reject of this.rejects) reject(this.signal.reason);
  }
}

const waitersBySignal = new WeakMap<AbortSignal, Waiters>();

function waitersOf(signal: AbortSignal | Stop): Waiters | Set<Reject> {
  if (signal instanceof Stop) return signal.waiters;
  if (!waitersBySignal.has(signal)) waitersBySignal.set(signal, new Waiters(signal));
  return waitersBySignal.get(signal)!;
}

/**
 * A timeout is split into at least this many timer steps. After the process was busy or paused,
 * timers fire before it reads the replies that arrived meanwhile. With steps, such a stall only
 * uses up one of them instead of the whole timeout.
 */
const stepsMin = 5;

export const timedOut: unique symbol = Symbol('timed out');

interface Bounds {
  /** The wait rejects with the reason of this signal when it is aborted. */
  readonly signal?: AbortSignal | Stop | null;
  /** The wait resolves to `timedOut` after this long, not counting stalls of the process. */
  readonly ms?: number;
  /** By default the timer does not keep the process alive. */
  readonly keepsProcess?: boolean;
}

/** Settles as `value` does, unless a bound comes first. A later rejection counts as handled. */
export function bounded<T>(value: Promise<T>, bounds: Bounds & { ms?: never }): Promise<T>;
export function bounded<T>(value: Promise<T>, bounds: Bounds): Promise<T | typeof timedOut>;
export function bounded<T>(
  value: Promise<T>,
  { signal = null, ms, keepsProcess = false }: Bounds,
): Promise<T | typeof timedOut> {
  if (signal === null && ms === undefined) return value;
  return new Promise((resolve, reject) => {
    const succeed = (result: T | typeof timedOut) => {
      end();
      resolve(result);
    };
    const fail = (reason: unknown) => {
      end();
      reject(reason);
    };
    const end = () => {
      if (timer !== null) clearInterval(timer);
      waiters?.delete(fail);
    };
    const waiters = signal === null ? null : waitersOf(signal).add(fail);
    const timer = ms === undefined ? null : afterSteps(ms, () => succeed(timedOut));
    if (!keepsProcess) timer?.unref();
    value.then(succeed, fail);
    if (signal?.aborted) fail(signal.reason);
  });
}

function afterSteps(ms: number, onEnd: () => void): Timer {
  const steps = Math.max(stepsMin, Math.ceil(ms / timerMsMax));
  let step = 0;
  return setInterval(() => ++step === steps && onEnd(), ms / steps);
}
