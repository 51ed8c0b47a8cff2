/**
 * A Lua coroutine. The compiler turns functions that may yield into JavaScript generators, and this
 * class drives the outermost one, and keeps the paused frames reachable for memory counts.
 */
import { sizes } from './sizes.js';
import type { Frame, Held, Holder, LuaFunction, Paused, Results, Value } from './value.js';

type Status = 'suspended' | 'running' | 'normal' | 'dead';

export class Coroutine implements Holder {
  /**
   * The status in Lua. It is `normal` while the coroutine waits for another one that it resumed.
   */
  status: Status = 'suspended';
  /** Stack space of the functions that are paused. */
  heldBytes = 0;
  /** See `Reachable.mark`. */
  mark = 0;
  /** The frame below the coroutine's own: the resumer's frame, this object and its arguments. */
  private readonly base: Frame = [undefined, this, undefined];
  /** The frame of the function that is paused. */
  private top: Frame | undefined;
  private paused: Paused | null = null;

  constructor(private readonly main: LuaFunction) {}

  get typeName(): string {
    return 'thread';
  }

  get held(): readonly Held[] {
    return [this.main, this.top];
  }

  get ownBytes(): number {
    return sizes.routine + this.heldBytes;
  }

  /** Runs until the function yields or returns. Afterward, `status` tells which happened. */
  resume(given: readonly Value[], stack: { frame: Frame }): Results {
    const { main, base } = this;
    const { frame } = stack;
    base[0] = frame;
    base[2] ??= given;
    stack.frame = this.top ?? base;
    this.top = undefined;
    try {
      const paused = this.paused ?? (main.pausing ?? main)(...given);
      if (!isPaused(paused)) return paused;
      this.paused = paused;
      const { done, value } = paused.next(given);
      if (done !== true) this.top = stack.frame;
      return value;
    } finally {
      stack.frame = frame;
      base[0] = undefined;
      if (this.top === undefined) this.end();
      else this.status = 'suspended';
    }
  }

  private end(): void {
    this.status = 'dead';
    this.paused = null;
    this.base[2] = undefined;
  }
}

/** Returns true if a call returned a generator, which must be run to get its results. */
export function isPaused(given: Results | Paused): given is Paused {
  return typeof given === 'object' && (given as Partial<Paused>).next !== undefined;
}
