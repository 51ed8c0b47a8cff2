/** The `redis` table through which scripts call commands, and Redis's version of Lua's pcall(). */

import { agreedLimits } from '../../agreed-limits.js';
import { Level } from '../../levels.js';
import { textOfFraction } from '../../resp/double-text.js';
import { comparedBytesPerStep } from '../bytes/budget.js';
import { CapacityError } from '../bytes/capacity-error.js';
import { textOfInteger } from '../bytes/numbers.js';
import { sha1Hex } from '../bytes/sha1.js';
import type { Arguments } from '../lua/library/arguments.js';
import { define } from '../lua/library/library.js';
import { type Machine, textOf } from '../lua/machine.js';
import { textOfNumber } from '../lua/numbers.js';
import { sizeOfString, sizes } from '../lua/sizes.js';
import { Table } from '../lua/table.js';
import {
  all,
  LuaError,
  type LuaFunction,
  native,
  none,
  type Results,
  ScriptEnd,
  type Value,
} from '../lua/value.js';
import { callCommand, callOther, type ScriptCommand, type ScriptCommands } from './call.js';
import { CallCosts } from './call-costs.js';
import { LuaSink, tableWith } from './lua-reply.js';
import type { ScriptRun } from './script-run.js';
import { limitAfterEffects } from './script-writes.js';

const workPerHashedByte = 16;

/** The Redis version that scripts see, before and since `Level.redisVersionInScripts`. */
const earlierVersion = { REDIS_VERSION: '7.2.4', REDIS_VERSION_NUM: 0x00070204 };
const version = { REDIS_VERSION: '7.4.0', REDIS_VERSION_NUM: 0x00070400 };
/** Stack space that a command may need. */
const commandStackBytes = 100_000;
/**
 * Steps that every call costs below `Level.scriptUndo`, for finding the command and converting its
 * arguments and reply.
 */
const callSteps = 20;
/** Below `Level.scriptUndo`, a reply also costs steps per value and for its length. */
const valueSteps = 10;
const replyBytesPerStep = 4;
/** Redis up to 7.0 formats numbers with %.17g. */
const argumentDigits = 17;
/**
 * Lines are written to the node's log synchronously, so the cost is high enough that a script
 * cannot block a node with them.
 */
const logSteps = 500;
/** LOG_MAX_LEN of Redis. */
const logLengthMax = 1024;

/** Wraps an unexpected exception from a command. Scripts can't catch it. */
export class CommandFault extends Error {}

export interface RedisLibraryParts {
  readonly machine: Machine;
  readonly commands: ScriptCommands;
  /** Returns the running script, or null if there is none. */
  readonly run: () => ScriptRun | null;
}

export class RedisLibrary {
  readonly table = new Table();
  /** The protocol set by redis.setresp(). */
  protocol: 2 | 3 = 2;
  /** Null below `Level.scriptUndo`. */
  private readonly costs: CallCosts | null;
  /** One sink is enough, because the commands of a script are not nested. */
  private readonly sink: LuaSink;
  /**
   * The last error from a command. It is held back from `ScriptHost.caught` until we know that the
   * script doesn't return it as its reply.
   */
  private lastError: { readonly table: Table; readonly text: string } | null = null;

  constructor(private readonly parts: RedisLibraryParts) {
    const { commands, machine } = parts;
    this.costs = commands.level >= Level.scriptUndo ? new CallCosts(machine, commands.level) : null;
    this.sink = new LuaSink(machine.budget);
    define(machine, this.table, {
      call: (given) => this.call(given, true),
      pcall: (given) => this.call(given, false),
      error_reply: (given) => this.errorReply(given),
      status_reply: (given) => this.statusReply(given),
      sha1hex: (given) => {
        if (given.count !== 1) throw this.failure('wrong number of arguments');
        // Other types count as an empty string.
        const text = textOf(given.values[0]) ?? '';
        machine.worked(text.length * workPerHashedByte);
        const sha = sha1Hex(text);
        machine.budget.allocate(sizeOfString(sha.length));
        return sha;
      },
      log: (given) => this.log(given),
      setresp: (given) => this.setProtocol(given),
      set_repl: (given) => this.setReplication(given),
      replicate_commands: () => true,
      acl_check_cmd: (given) => this.checkCommand(given),
      // There is no debugger, so this does nothing.
      breakpoint: () => false,
      debug: () => none,
    });
    const constants = {
      LOG_DEBUG: 0,
      LOG_VERBOSE: 1,
      LOG_NOTICE: 2,
      LOG_WARNING: 3,
      REPL_NONE: 0,
      REPL_AOF: 1,
      REPL_SLAVE: 2,
      REPL_REPLICA: 2,
      REPL_ALL: 3,
      ...(commands.level >= Level.redisVersionInScripts ? version : earlierVersion),
    };
    for (const [name, value] of Object.entries(constants)) this.table.set(name, value);
  }

  /** Call before a script runs. */
  begin(): void {
    this.protocol = 2;
    this.costs?.begin();
  }

  /** Call with the value that a script has returned or raised. */
  end(result: Value): void {
    if (this.lastError?.table !== result) this.reportError();
    this.lastError = null;
  }

  private reportError(): void {
    if (this.lastError === null) return;
    const { host, context } = this.parts.run()!;
    host.caught(this.lastError.text, context.isApplied);
  }

  private noteError(table: Table): void {
    this.reportError();
    this.lastError = { table, text: table.get('err') as string };
  }

  /** Creates an error in Redis's form, which is a table with an `err` field. */
  failure(text: string): LuaError {
    return new LuaError(tableWith('err', `ERR ${text}`));
  }

  private words({ values }: Arguments): readonly string[] {
    if (values.length === 0) {
      throw this.failure('Please specify at least one argument for this redis lib call');
    }
    // Most calls pass only strings, and need no second array.
    let words = values;
    for (let at = 0; at < values.length; at++) {
      const value = values[at];
      if (typeof value === 'string') continue;
      if (words === values) words = values.slice();
      (words as Value[])[at] = this.wordOf(value);
    }
    return words as readonly string[];
  }

  private wordOf(value: Value): string {
    if (typeof value !== 'number') {
      throw this.failure('Lua redis lib command arguments must be strings or integers');
    }
    const { machine, commands } = this.parts;
    machine.steps--;
    // Redis 8 writes all digits of such integers, and -0 as 0.
    const isWhole = Number.isInteger(value) && Math.abs(value) <= 2 ** 62;
    if (isWhole && commands.level >= Level.wholeNumbersFromScripts) {
      return Number.isSafeInteger(value) ? textOfInteger(value) : String(BigInt(value));
    }
    const isFraction = Number.isFinite(value) && !Number.isInteger(value);
    const isShort = isFraction && commands.level >= Level.shortFractionsFromScripts;
    return isShort ? textOfFraction(value) : textOfNumber(value, argumentDigits);
  }

  /** Implements redis.call(), which raises errors, and redis.pcall(), which returns them. */
  private call(given: Arguments, raises: boolean): Results {
    const { machine, commands, run } = this.parts;
    const running = run();
    if (running === null) {
      throw this.failure('redis.call/pcall can only be called inside a script invocation');
    }
    const { costs, sink } = this;
    const { site, budget } = machine;
    let reply: Value;
    let isError = true;
    try {
      const words = this.words(given);
      const length = lengthOf(words);
      if (costs === null) {
        machine.steps -= callSteps;
        if (commands.level >= Level.stepsForArguments) machine.worked(length);
      }
      const command = commands.resolve(words);
      costs?.calling(command === null ? null : command.cost, words, length);
      // A command must not be interrupted by a stack overflow, so the space is checked before.
      if (machine.stackLeft < commandStackBytes) throw machine.overflow();
      budget.need(length);
      sink.begin(this.protocol, costs === null ? Number.POSITIVE_INFINITY : costs.stepsLeft);
      const refusal = this.execute(running, command, words);
      const value = sink.take();
      budget.need(sink.memoryBytes);
      budget.noteGarbage(length + sink.memoryBytes);
      budget.called(undoMemoryOf(running));
      const limit = limitAfterEffects(running);
      if (limit !== null) throw new CapacityError(limit);
      if (costs !== null) {
        if (running.effects.hasWritten) checkChanges(running);
        costs.called(sink, length);
      }
      const isKept = sink.memoryBytes > 0 && !machine.discardsResults;
      machine.making(sink.bytes, isKept ? sink.memoryBytes : 0);
      if (costs === null) {
        machine.took(valueSteps * sink.values + Math.floor(sink.bytes / replyBytesPerStep));
      }
      reply = refusal === null ? value : tableWith('err', refusal);
      isError = refusal !== null || sink.isError;
      if (isError) this.noteError(reply as Table);
    } catch (error) {
      // redis.pcall also returns errors in its arguments instead of raising them.
      if (!(error instanceof LuaError && error.value instanceof Table)) throw error;
      reply = error.value;
    }
    machine.site = site;
    if (isError && raises) throw new LuaError(reply);
    return reply;
  }

  /** Runs a command. Unexpected exceptions become a CommandFault, for the engine to handle. */
  private execute(
    running: ScriptRun,
    command: ScriptCommand | null,
    words: readonly string[],
  ): string | null {
    const { sink } = this;
    try {
      if (command !== null) return callCommand(running, command, words, sink);
      return callOther(running, this.parts.commands, words, sink);
    } catch (error) {
      sink.take();
      if (error instanceof CapacityError) throw error;
      throw new CommandFault('a command failed within a script', { cause: error });
    }
  }

  private errorReply(given: Arguments): Results {
    const [text] = given.values;
    if (given.count !== 1 || typeof text !== 'string') {
      return this.failure('wrong number or type of arguments').value;
    }
    given.machine.budget.allocate(sizes.table + sizes.filledSlot + sizeOfString(text.length));
    return tableWith('err', withCode(text));
  }

  private statusReply(given: Arguments): Results {
    const [text] = given.values;
    given.machine.budget.allocate(sizes.table + sizes.filledSlot);
    if (given.count === 1 && typeof text === 'string') return tableWith('ok', text);
    return this.failure('wrong number or type of arguments').value;
  }

  private log(given: Arguments): Results {
    if (given.count < 2) throw this.failure('redis.log() requires two arguments or more.');
    const [level] = given.values;
    if (typeof level !== 'number') {
      throw this.failure('First argument must be a number (log level).');
    }
    if (level < 0 || level > 3) throw this.failure('Invalid debug level.');
    const { machine, run } = this.parts;
    machine.took(logSteps);
    const running = run();
    if (running === null) return none;
    const words = given.values
      .slice(1)
      .flatMap((value) => textOf(value)?.slice(0, logLengthMax) ?? []);
    const text = words.join(' ').slice(0, logLengthMax);
    running.host.logged(Math.trunc(level), text, running.context.isApplied);
    return none;
  }

  private setProtocol(given: Arguments): Results {
    if (given.count !== 1) throw this.failure('redis.setresp() requires one argument.');
    const [wanted] = given.values;
    if (wanted !== 2 && wanted !== 3) throw this.failure('RESP version must be 2 or 3.');
    this.protocol = wanted;
    return none;
  }

  /** Scripts themselves are replicated, so the choice has no effect. */
  private setReplication(given: Arguments): Results {
    if (given.count !== 1) throw this.failure('redis.set_repl() requires two arguments.');
    const flags = given.integer(1);
    if (flags >= 0 && flags <= 3) return none;
    const hint = 'Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.';
    throw this.failure(`Invalid replication flags. ${hint}`);
  }

  private checkCommand(given: Arguments): Results {
    const { commands, run } = this.parts;
    const words = this.words(given);
    given.machine.budget.need(lengthOf(words));
    given.machine.budget.work(lengthOf(words) / comparedBytesPerStep);
    const name = commands.nameOf(words);
    if (name === null) throw this.failure('Invalid command passed to redis.acl_check_cmd()');
    if (commands.level >= Level.redis8Replies && commands.hasWrongCount(words)) {
      throw this.failure('Wrong number of args for redis.acl_check_cmd()');
    }
    const running = run();
    return running?.rights?.allows(name, running.args.of(words)) ?? true;
  }
}

function lengthOf(words: readonly string[]): number {
  let length = 0;
  for (let at = 0; at < words.length; at++) length += words[at]!.length;
  return length;
}

/** Returns the memory of the effects that are held back until the script has ended. */
function undoMemoryOf({ writes, effects }: ScriptRun): number {
  return (
    effects.heldBytes +
    (writes?.keyspace.savepoints.isUndoable ? writes.keyspace.savepoints.undoExcessBytes : 0)
  );
}

/** @throws ScriptEnd if the script has changed so much that undoing it needs too much memory. */
function checkChanges({ writes }: ScriptRun): void {
  if (writes!.keyspace.savepoints.undoBytes <= agreedLimits.scriptUndoBytesMax) return;
  throw new ScriptEnd('the script changes too much data');
}

/**
 * Prefixes ERR unless the text starts with an error code, which is the first of several words. As
 * in C, the text ends at a zero byte.
 */
function withCode(given: string): string {
  const text = given.split('\0', 1)[0]!.replace(/^-/, '');
  const space = text.indexOf(' ');
  const message = text.slice(space + 1).replace(/^[\r\n]+|(?<![\r\n])[\r\n]+$/g, '');
  return `${space < 0 ? 'ERR' : text.slice(0, space)} ${message}`;
}

/**
 * Wraps pcall() as Redis does, so that an error table is returned as the text in its `err` field.
 */
export function plainErrors(pcall: Value): LuaFunction {
  return native((...given) => {
    const results = all((pcall as LuaFunction)(...given));
    const [isDone, error] = results;
    if (isDone !== false || !(error instanceof Table)) return results;
    const text = error.get('err');
    return textOf(text) === null ? [false, error, text] : [false, text];
  });
}
