/**
 * The library's timers. They run on the global ones, so a test with fake timers can drive them.
 * Such a test discards its pending timers when it ends, which would stop a feed or a timeout for
 * good. So a timer that was started on a fake clock moves to the real one once the fake is gone.
 */
import * as nodeTimers from 'node:timers';
import { noRequest } from './no-request.js';

/** Jest doesn't replace this module, and other tools replace it only after this file is loaded. */
const { setTimeout: realTimeout, setInterval: realInterval, clearInterval: realClear } = nodeTimers;
const realClears = {
  clearTimeout: realClear,
  clearInterval: realClear,
  clearImmediate: nodeTimers.clearImmediate,
};
const real = {
  setTimeout: realTimeout,
  setInterval: realInterval,
  setImmediate: nodeTimers.setImmediate,
  nextTick: process.nextTick,
};

/**
 * tgcache's own tests run the library in virtual time, and mark their `setTimeout` with this
 * symbol. Their leftover timers must be dropped when the test ends, and not move to the real clock.
 */
const isSimulated = Symbol.for('tgcache.isSimulated');
const clearedBy = {
  setTimeout: 'clearTimeout',
  setInterval: 'clearInterval',
  setImmediate: 'clearImmediate',
} as const;
/** How often to check whether a fake clock has been removed. */
const watchEveryMs = 100;

type Kind = keyof typeof real;
/** The fake timers of some test environments return numbers. */
type Handle = Partial<Pick<NodeJS.Timeout, 'ref' | 'unref'>> | undefined;
/** A function that starts a timer, such as a real or fake `setTimeout`. */
type Start = (run: () => void, ms?: number) => Handle;

/** The pending timers that are on a fake clock. */
const faked = new Set<Timer>();
let watcher: NodeJS.Timeout | null = null;

function currentStart(kind: Kind): Start {
  return (kind === 'nextTick' ? process.nextTick : globalThis[kind]) as Start;
}

export function areTimersFaked(kind: Kind = 'setTimeout'): boolean {
  const { setTimeout } = globalThis;
  return (
    (setTimeout !== realTimeout || currentStart(kind) !== real[kind]) &&
    !(isSimulated in setTimeout)
  );
}

function watch(): void {
  for (const timer of [...faked]) timer.followClock();
  if (faked.size > 0 || watcher === null) return;
  realClear(watcher);
  watcher = null;
}

export class Timer {
  private startedBy!: Start;
  /** The function that belongs to `startedBy`, which may no longer be the global one. */
  private clear: ((handle: never) => void) | null = null;
  private handle: Handle;
  private keepsProcess = true;
  /** The callback of the latest start, until the timer has fired or been cancelled. */
  private pending: (() => void) | null = null;

  constructor(
    private readonly kind: Kind,
    private readonly run: () => void,
    private readonly ms?: number,
  ) {
    this.start(currentStart(kind), globalThis);
    if (!areTimersFaked(kind)) return;
    faked.add(this);
    watcher ??= noRequest.runInAsyncScope(() => realInterval(watch, watchEveryMs).unref());
  }

  ref(): this {
    this.keepsProcess = true;
    this.handle?.ref?.();
    return this;
  }

  unref(): this {
    this.keepsProcess = false;
    this.handle?.unref?.();
    return this;
  }

  cancel(): void {
    const { clear, handle, kind } = this;
    const isAbandoned = faked.has(this) && currentStart(kind) !== this.startedBy;
    this.end();
    // Clearing a timer on a discarded fake clock can corrupt that clock for the next test. So an
    // abandoned timer goes to the real clear function instead, in case the replaced function was
    // only a wrapper that started a real timer.
    if (!isAbandoned) clear?.(handle as never);
    else if (kind !== 'setImmediate' && typeof handle === 'object') realClear(handle as never);
  }

  /** Moves the timer to the real clock if the function that started it has been replaced. */
  followClock(): void {
    if (currentStart(this.kind) === this.startedBy) return;
    this.cancel();
    this.start(real[this.kind] as Start, realClears);
  }

  private start(start: Start, clears: typeof realClears): void {
    const { kind, ms } = this;
    // A timer that couldn't be cleared must not fire in place of its successor.
    const fire = () => {
      if (this.pending !== fire) return;
      if (kind !== 'setInterval') this.end();
      this.run();
    };
    this.pending = fire;
    this.startedBy = start;
    this.clear = kind === 'nextTick' ? null : clears[clearedBy[kind]];
    this.handle = start(fire, ms);
    if (!this.keepsProcess) this.unref();
  }

  private end(): void {
    this.pending = null;
    if (faked.size > 0) faked.delete(this);
  }
}

export const setTimeout = (run: () => void, ms: number): Timer => new Timer('setTimeout', run, ms);
/** An interval outlives the request that happens to start it, so it doesn't keep its context. */
export const setInterval = (run: () => void, ms: number): Timer =>
  noRequest.runInAsyncScope(() => new Timer('setInterval', run, ms));
export const setImmediate = (run: () => void): Timer => new Timer('setImmediate', run);
export const nextTick = (run: () => void): Timer => new Timer('nextTick', run);
export const clearTimeout = (timer: Timer | undefined): void => timer?.cancel();
export const clearInterval = clearTimeout;
