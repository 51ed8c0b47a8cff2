/**
 * Runs scripts on a Lua machine that has all the libraries and globals they can use. Whatever a
 * script changes in that machine is reset before the next one. Otherwise, a node that started from
 * a snapshot, which doesn't contain those changes, would get different results.
 */

import { agreedLimits } from '../../agreed-limits.js';
import { isFailedAllocation } from '../../errors.js';
import { Level } from '../../levels.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Budget } from '../bytes/budget.js';
import { CapacityError } from '../bytes/capacity-error.js';
import { type Environment, environmentOf } from '../lua/library/environment.js';
import { define } from '../lua/library/library.js';
import { Machine } from '../lua/machine.js';
import { listOf, Table } from '../lua/table.js';
import {
  LuaError,
  type LuaFunction,
  notEnoughMemory,
  ScriptEnd,
  StackOverflow,
  textOfError,
  type Value,
} from '../lua/value.js';
import { borrowedBytes } from '../specs/reply-limit.js';
import { type FindCommand, ScriptCommands } from './call.js';
import { replyValue } from './lua-reply.js';
import { osLibrary } from './os-library.js';
import { CommandFault, plainErrors, RedisLibrary } from './redis-library.js';
import { measureResult } from './result-size.js';
import type { Given } from './script-args.js';
import type { ScriptRun } from './script-run.js';
import { keepWrites, rollbackCause, undoWrites } from './script-writes.js';

/** An error that ended a script, with its position. */
export interface Failure {
  /** Begins with the error code. */
  readonly text: string;
}

/** What a script used of its limits. */
export interface Cost {
  readonly steps: number;
  /** The total length of the strings that it created. */
  readonly bytes: number;
  readonly memoryBytes: number;
}

const faultText = 'ERR internal error in a script; see the log of the node';
/** Approximate memory of an operation in compiled code, with its position for error messages. */
const locationBytes = 130;
/**
 * Approximate memory per source byte, for its copies as a string, as bytes and in compiled code.
 */
const sourceCopies = 4;
/** Approximate memory of the shortest compiled script. */
const chunkBytes = 4000;

const noBytes = (): number => 0;

export class Engine {
  readonly machine: Machine;
  readonly globals: Table;
  readonly redis: RedisLibrary;
  private readonly environment: Environment;
  private running: ScriptRun | null = null;
  /** Approximate memory of sources and loaded libraries. */
  keptBytes = 0;
  /** The memory that the last run has counted. */
  private memoryBytes = 0;
  private readonly borrowedBytes = () => borrowedBytes(this.running!.context.keyspace);
  private readonly countMemory = () =>
    this.machine.countMemory([this.globals.get('KEYS'), this.globals.get('ARGV')]);

  constructor(
    find: FindCommand,
    private readonly level: number,
    private readonly budget: Budget,
    private readonly onFault: (error: unknown) => void,
  ) {
    const machine = new Machine(level, budget);
    this.machine = machine;
    this.environment = environmentOf(machine, level >= Level.cjsonArrayMetatables);
    this.redis = new RedisLibrary({
      machine,
      commands: new ScriptCommands(find, level),
      run: () => this.running,
    });
    const { globals } = this.environment;
    this.globals = globals;
    this.nameApi(globals, this.redis.table);
    const running = () => this.running;
    if (level >= Level.osClockInScripts) globals.set('os', osLibrary(machine, running));
    globals.set('pcall', plainErrors(globals.get('pcall')));
    this.guard(globals);
    // The order of the globals must not depend on whether a script has run.
    this.releaseArguments();
    for (const table of [...this.environment.readOnlyTables, this.redis.table])
      table.isFixed = true;
  }

  /** Exposes the API table as the global `redis`, and at newer levels also as `server`. */
  nameApi(globals: Table, api: Table): void {
    globals.set('redis', api);
    if (this.level >= Level.serverAliasInScripts) globals.set('server', api);
  }

  /** Makes the table read-only, and makes reading a missing name an error. */
  guard(table: Table): void {
    const { machine } = this;
    table.meta = new Table();
    define(machine, table.meta, {
      __index: (given) => {
        const name = nameOf(given.values[1]);
        const what = `Script attempted to access nonexistent global variable '${name}'`;
        throw machine.fault(what);
      },
    });
    table.meta.isFixed = true;
    table.isFixed = true;
  }

  /** Approximate memory of everything that was compiled here. */
  get usedBytes(): number {
    return this.machine.locationCount * locationBytes + this.keptBytes;
  }

  compile(...[source, ...others]: Parameters<Machine['compile']>): LuaFunction {
    this.keptBytes += chunkBytes + source.length * sourceCopies;
    return this.machine.compile(source, ...others);
  }

  /** Returns the cost of the last run. */
  costOfRun(): Cost {
    const { steps, bytesLeft } = this.machine;
    return {
      steps: agreedLimits.scriptStepsMax - steps,
      bytes: agreedLimits.scriptMadeBytesMax - bytesLeft,
      memoryBytes: this.memoryBytes,
    };
  }

  /** Runs `work` within the limits for scripts, and returns its first value or the error. */
  run(name: string, running: ScriptRun | null, work: () => Value): Value | Failure {
    const { machine, redis, environment, budget } = this;
    machine.begin({ steps: agreedLimits.scriptStepsMax, bytes: agreedLimits.scriptMadeBytesMax });
    environment.begin(running?.context.random() ?? 0);
    redis.begin();
    this.running = running;
    const locationCount = machine.locationCount;
    const database = running?.context.database ?? 0;
    let replyBytes = 0;
    const { frame } = machine;
    const borrows = this.level >= Level.realCosts && budget.isCommandAlone;
    const spareBytes = borrows ? this.borrowedBytes : noBytes;
    // While a function library is being loaded, every table that it creates stays in memory, so
    // there is no point in measuring what is still reachable.
    budget.beginScript(running !== null && this.level >= Level.realCosts ? this.countMemory : null);
    try {
      const value = work();
      if (running !== null && budget.isLimited)
        replyBytes = measureResult(value, machine, spareBytes);
      const cause = running && rollbackCause(running);
      if (cause !== null) throw new CapacityError(cause);
      redis.end(value);
      this.keep(running);
      return value;
    } catch (thrown) {
      // After an ordinary error, the script's writes stay, so they get the same check.
      const cause = thrown instanceof LuaError && running !== null ? rollbackCause(running) : null;
      const error = cause === null ? thrown : new CapacityError(cause);
      redis.end(error instanceof LuaError ? error.value : undefined);
      if (!(error instanceof LuaError || isLimit(error))) return this.fail(error, name, running);
      const what = this.textOf(error as Error);
      const isUndone = running !== null && this.level >= Level.scriptUndo && isLimit(error);
      if (isLimit(error) || error instanceof StackOverflow) budget.noteLimit(what);
      if (isUndone) undoWrites(running);
      else this.keep(running);
      return {
        text: `${isUndone ? this.undoneText(what) : what}${this.locationSuffix(name)}`,
      };
    } finally {
      this.running = null;
      // Nodes load libraries at different times, so that must not affect a transaction.
      if (running === null) budget.scriptLimit = null;
      machine.frame = frame;
      this.memoryBytes = budget.bytes;
      if (running !== null && running.writes !== null) budget.tallyScript(machine.stepsTaken);
      budget.endScript(machine.stepsTaken);
      // An enclosing transaction keeps the reply in memory until it ends.
      budget.replied(replyBytes);
      // Chunks that the script compiled with load() are gone, so drop their source positions.
      machine.keepLocations(locationCount);
      // Don't let this script affect how later ones are compiled.
      if (this.level >= Level.isolatedScripts) machine.hasCoroutines = false;
      // SELECT only applies until the end of the script.
      if (running !== null) running.context.database = database;
    }
  }

  /** Call first in a run. It charges for the arguments, which stay in memory throughout. */
  countArguments({ keys, values, bytes }: Given): void {
    this.budget.allocate(bytes);
    this.machine.hold([keys, values]);
  }

  /** Sets the globals KEYS and ARGV for EVAL. Functions, which have none, pass null. */
  setArguments(given: Given | null): void {
    if (given === null && this.level < Level.isolatedScripts) return;
    this.globals.set('KEYS', given === null ? undefined : listOf(given.keys));
    this.globals.set('ARGV', given === null ? undefined : listOf(given.values));
  }

  /** Empties KEYS and ARGV, except at old levels, where later functions can still see them. */
  releaseArguments(): void {
    if (this.level >= Level.isolatedScripts) this.setArguments({ keys: [], values: [], bytes: 0 });
  }

  /** Writes the result of run(). */
  reply(value: Value | Failure, reply: ReplySink): void {
    if (isFailure(value)) reply.error(value.text);
    else replyValue(value, this.redis.protocol, reply);
  }

  /**
   * Handles an exception that no script should be able to cause. If it is a deterministic bug, all
   * nodes hit it, and they must not all exit. But it may also affect only this node, so the reply
   * doesn't promise that nothing was changed.
   */
  private fail(error: unknown, name: string, running: ScriptRun | null): Failure {
    const isOfCommand = error instanceof CommandFault;
    const cause = isOfCommand ? error.cause : error;
    const isUndone = this.level >= Level.scriptUndoAfterException;
    if (isFailedAllocation(cause) || (isOfCommand && !isUndone)) throw cause;
    this.onFault(cause);
    if (!isUndone) this.keep(running);
    else if (running !== null) undoWrites(running);
    return {
      text: isUndone ? faultText : `ERR unexpected: ${String(cause)}${this.locationSuffix(name)}`,
    };
  }

  /** Makes the effects of a script final. */
  private keep(running: ScriptRun | null): void {
    if (running === null) return;
    const { effects, host, outbox } = running;
    keepWrites(running);
    for (const message of effects.messages) {
      if (outbox === null) host.published(message);
      else outbox.push(message);
    }
    if (outbox !== null) this.budget.holdInTransaction(effects.heldBytes);
  }

  private undoneText(cause: string): string {
    const text = this.level < Level.wholeScripts ? cause : cause.replace(/\.$/, '');
    return `${text}; nothing was changed`;
  }

  /** Returns the suffix for an error text that says where in the script the error occurred. */
  private locationSuffix(name: string): string {
    const location = /^(.*):(\d+): $/.exec(this.machine.locationText());
    return location === null ? '' : ` script: ${name}, on @${location[1]}:${location[2]}.`;
  }

  private textOf(error: Error): string {
    if (error instanceof ScriptEnd) return `ERR ${error.message}`;
    if (!(error instanceof LuaError)) return error.message;
    const { value } = error;
    if (!(value instanceof Table)) return `ERR ${textOfError(value)}`;
    const text = value.get('err');
    return typeof text === 'string' ? text : 'ERR unknown error';
  }
}

/** Removes this engine's entries from a cache of compiled code. */
export function forget<Key>(engine: Engine, compiled: Map<Key, { readonly engine: Engine }>): void {
  for (const [key, { engine: owner }] of compiled) if (owner === engine) compiled.delete(key);
}

/** Formats a key for an error. A function's JavaScript source differs between nodes, so hide it. */
function nameOf(key: Value): string {
  return typeof key === 'function' ? 'function' : String(key);
}

/** Returns true if the error means that the script has reached one of its limits. */
function isLimit(error: unknown): boolean {
  if (error instanceof ScriptEnd || error instanceof CapacityError) return true;
  return error instanceof LuaError && error.value === notEnoughMemory;
}

export function isFailure(value: Value | Failure): value is Failure {
  return typeof value === 'object' && !(value instanceof Table) && 'text' in value;
}
