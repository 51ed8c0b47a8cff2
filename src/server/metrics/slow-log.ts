/**
 * Implements SLOWLOG: keeps the newest commands that exceeded the time limit (Redis: slowlog.c).
 */
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import { Args } from '../../resp/args.js';
import type { User } from '../acl/user.js';
import { maySeeArguments, seesEverything } from '../acl/visible-arguments.js';
import type { CommandTable } from '../command-table.js';
import { serverLimits } from '../limits.js';
import type { LiveSettings } from '../live-settings.js';
import { logBytesMax } from './redacted-arguments.js';
import type { SlowCause } from './slow-cause.js';

export interface SlowCommand {
  readonly id: number;
  readonly atSeconds: number;
  readonly microseconds: number;
  readonly args: readonly string[];
  readonly address: string;
  readonly clientName: string;
  /** This describes the whole command, even if `args` was shortened. */
  readonly cause: SlowCause;
}

export class SlowLog {
  /** Oldest first. */
  private entries: SlowCommand[] = [];
  private nextId = 0;

  constructor(private readonly live: Pick<LiveSettings, 'slowlogMax'>) {}

  get length(): number {
    return this.entries.length;
  }

  add(command: Omit<SlowCommand, 'id'>): void {
    this.entries.push({ id: this.nextId++, ...command });
    const over = this.entries.length - this.live.slowlogMax;
    if (over > 0) this.entries.splice(0, over);
  }

  /** Returns the newest `count` commands, newest first. */
  newest(count: number): readonly SlowCommand[] {
    return count === 0 ? [] : this.entries.slice(-count).reverse();
  }

  reset(): void {
    this.entries = [];
  }
}

/**
 * Returns the arguments that the slow log contains. If some were omitted, the last one is only a
 * note about them.
 */
export function wordsOf({ args, cause }: SlowCommand): readonly string[] {
  return cause.argumentCount > args.length ? args.slice(0, -1) : args;
}

/**
 * Returns whether a user may see the arguments of a command. That is denied if some of them were
 * shortened, because they cannot be checked.
 */
export function maySeeWords(
  { table }: { readonly table: CommandTable },
  user: User,
  command: SlowCommand,
): boolean {
  if (seesEverything(user)) return true;
  const { argumentCount, longestArgumentBytes, command: name } = command.cause;
  const words = wordsOf(command);
  const spec = table.named(name);
  if (spec === null || words.length < argumentCount || longestArgumentBytes > logBytesMax) {
    return false;
  }
  const args = new Args();
  args.reset(Buffer.from(words.join(''), 'latin1'));
  let at = 0;
  for (const { length } of words) {
    args.push(at, at + length);
    at += length;
  }
  return maySeeArguments(user, spec, args);
}

const hourSeconds = 3600;

export type SlowOrder = 'newest' | 'slowest';

export interface SlowCommands {
  /** `slowlog-log-slower-than` in microseconds; a negative value means that nothing is recorded. */
  readonly slowerThanUs: number;
  /** Number of recorded commands, and of those in the last hour. */
  readonly total: number;
  readonly lately: number;
  readonly commands: readonly SlowCommand[];
}

interface SlowCommandsParts {
  readonly slowLog: SlowLog;
  readonly live: Pick<LiveSettings, 'slowlogUs'>;
  readonly clock: Pick<Clock, 'wallMs'>;
}

/**
 * Answers another node's `slow-commands` request. It leaves out the commands that the web console
 * sends, because those only occur while someone is viewing the console.
 */
export function slowCommandsFor(
  { slowLog, live, clock }: SlowCommandsParts,
  details: unknown,
): SlowCommands | undefined {
  const { count, order } = Object(details) as { count?: unknown; order?: unknown };
  if (!Number.isInteger(count) || Number(count) > limits.slowCommandsShownMax) return undefined;
  const seen = slowLog
    .newest(serverLimits.slowCommandsSeenMax)
    .filter(({ cause }) => !cause.isOfConsole);
  const since = clock.wallMs() / 1000 - hourSeconds;
  const lately = seen.filter(({ atSeconds }) => atSeconds >= since).length;
  if (order === 'slowest') seen.sort((a, b) => b.microseconds - a.microseconds);
  const commands = seen.slice(0, Number(count));
  return { slowerThanUs: live.slowlogUs, total: seen.length, lately, commands };
}
