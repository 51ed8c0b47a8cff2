/** Tracks a blocking command's timeout, so that it keeps running if the command is resent. */
import type { CommandArguments } from './connection.js';

export class BlockTime {
  /** The time left until the timeout. It is negative once that has passed. */
  leftMs: number;
  private wasRunning = false;

  private constructor(
    private readonly args: CommandArguments,
    /** The index of the timeout argument. */
    private readonly at: number,
    /** The unit of that argument: 1 for milliseconds, or 1000 for seconds. */
    private readonly unitMs: number,
    /** How long after the timeout the command fails if there is still no reply. */
    private readonly graceMs: number,
  ) {
    this.leftMs = this.wholeMs;
  }

  /** Returns null if the command blocks indefinitely, or if its timeout is invalid. */
  static of(name: string, args: CommandArguments, graceMs: number): BlockTime | null {
    const at = timeoutIndexIn(name, args);
    if (at === null) return null;
    const time = new BlockTime(args, at, /^(xread|wait)/.test(name) ? 1 : 1000, graceMs);
    return time.leftMs > 0 ? time : null;
  }

  /**
   * Deducts the `ms` since the last call, if the timeout was running at both calls. `isRunning` is
   * false while the node has yet to answer earlier commands, because the timeout only starts after
   * those.
   */
  count(ms: number, isRunning: boolean): void {
    if (isRunning && this.wasRunning) this.leftMs -= ms;
    this.wasRunning = isRunning;
  }

  get isOver(): boolean {
    return this.leftMs <= -this.graceMs;
  }

  /** The command with its remaining timeout. That is never 0, which would mean no limit. */
  get command(): CommandArguments {
    if (this.leftMs >= this.wholeMs) return this.args;
    const left = String(Math.max(1, Math.ceil(this.leftMs)) / this.unitMs);
    return this.args.map((word, at) => (at === this.at ? left : word));
  }

  private get wholeMs(): number {
    return Number(String(this.args[this.at])) * this.unitMs;
  }
}

/** The commands whose timeout isn't their last argument. */
const timeoutIndexes: ReadonlyMap<string, number> = new Map(
  Object.entries({ blmpop: 1, bzmpop: 1, bzmove: 4, blmovem: 5 }),
);

/** Returns the index of a blocking command's timeout, or null if it has none. */
export function timeoutIndexIn(name: string, args: CommandArguments): number | null {
  if (name.startsWith('xread')) return blockOptionIn(args);
  return timeoutIndexes.get(name) ?? args.length - 1;
}

/** Returns the index of the value of BLOCK in XREAD or XREADGROUP, or null if there is none. */
export function blockOptionIn(args: CommandArguments): number | null {
  for (let at = 1; at < args.length; at++) {
    const word = String(args[at]).toLowerCase();
    if (word === 'streams') break;
    if (word === 'block') return at + 1;
    if (word === 'group') at += 2;
  }
  return null;
}
