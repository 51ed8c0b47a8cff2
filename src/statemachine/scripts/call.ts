/**
 * Looks up, checks and executes a command that a script calls with redis.call() or redis.pcall().
 */

import { firstLevel, Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { intern } from '../lua/reachable.js';
import { fullName, type KeyspaceSpec } from '../specs/command-spec.js';
import { whyLacking } from '../specs/lacking-types.js';
import { slotRefusalInScript } from '../specs/slot-guard.js';
import { type CommandCost, costOf } from './call-costs.js';
import type { Rights, ScriptMessage } from './host.js';
import { noPush, noSuchSample, replySamples } from './reply-samples.js';
import type { ScriptRun } from './script-run.js';
import { applyInScript, firstWriteRefusal } from './script-writes.js';

export type FindCommand = (name: string) => KeyspaceSpec | null;

/** Redis's connection and server commands, which scripts must not call. */
const neverAllowed: ReadonlySet<string> = new Set(
  (
    'acl asking auth bgrewriteaof bgsave client cluster command config debug discard eval ' +
    'evalsha eval_ro evalsha_ro exec failover fcall fcall_ro function hello info lastsave ' +
    'latency lolwut memory migrate monitor module multi psubscribe psync pubsub punsubscribe ' +
    'quit readonly readwrite replconf replicaof reset role save script sentinel shutdown ' +
    'slaveof slowlog ssubscribe subscribe sunsubscribe sync tgcache unsubscribe unwatch wait ' +
    'waitaof watch'
  ).split(' '),
);

/** Scripts may call these since `Level.blockingCommands`. As in Redis 7.2, they never block. */
const laterAllowed: ReadonlySet<string> = new Set(
  'blmove blmpop blpop brpop brpoplpush bzmpop bzpopmax bzpopmin'.split(' '),
);

/** Maximum number of cached command lookups. */
const knownMax = 1000;
/** Approximate memory of a published message in addition to its texts. */
const messageBytes = 200;

/** Runs a command that needs no keyspace. Returns an error text if it didn't run, or null. */
type Simple = (run: ScriptRun, words: readonly string[], reply: ReplySink) => string | null;

/** These commands give the same replies as in Redis. */
const simple: Readonly<Record<string, Simple>> = {
  ping: (_run, words, reply) => {
    if (words.length > 2) return wrongCount;
    if (words.length === 2) reply.text(words[1]!);
    else reply.simple('PONG');
    return null;
  },
  echo: (_run, words, reply) => {
    if (words.length !== 2) return wrongCount;
    reply.text(words[1]!);
    return null;
  },
  time: ({ context }, words, reply) => {
    if (words.length !== 1) return wrongCount;
    const nowMs = context.clockMs + context.keyspace.wallAheadMs;
    reply.array(2);
    reply.text(String(Math.floor(nowMs / 1000)));
    reply.text(String(Math.floor(nowMs % 1000) * 1000));
    return null;
  },
  select: ({ context, writes }, words, reply) => {
    if (words.length !== 2) return wrongCount;
    const database = /^\d{1,4}$/.test(words[1]!) ? Number(words[1]) : -1;
    if (database < 0 || database >= (writes?.databaseCount ?? 16)) {
      reply.error('ERR DB index is out of range');
    } else {
      context.database = database;
      reply.ok();
    }
    return null;
  },
  publish: publish('channel'),
  spublish: publish('shard'),
};

/** The arities of the `simple` commands that have a fixed one, including the command's name. */
const simpleArities: ReadonlyMap<string, number> = new Map(
  Object.entries({ echo: 2, time: 1, select: 2, publish: 3, spublish: 3 }),
);

/** DEBUG PROTOCOL, to test how scripts convert replies. */
const sample: Simple = (_run, words, reply) => {
  const name = words[2]!.toLowerCase();
  const write = replySamples.get(name);
  if (write !== undefined) write(reply);
  else reply.error(name === 'push' ? noPush : noSuchSample);
  return null;
};

/** Returns null if the command needs the keyspace or is not available to scripts. */
function simpleOf(name: string, words: readonly string[], level: number): Simple | null {
  if (Object.hasOwn(simple, name)) return simple[name]!;
  const isSample = name === 'debug' && words.length === 3 && words[1]!.toLowerCase() === 'protocol';
  return isSample && level >= Level.debugProtocolInScripts ? sample : null;
}

/**
 * Reports a command to MONITOR. Call it before the command runs, which may change its arguments.
 */
function show(run: ScriptRun, name: string, args: Args): void {
  run.host.called(name, args, run.context.database, run.context.isApplied, run);
}

/** A command of the keyspace, with what each call needs to know about it. */
export interface ScriptCommand {
  readonly spec: KeyspaceSpec;
  readonly cost: CommandCost;
  readonly isAllowed: boolean;
  readonly needsMemory: boolean;
}

function describe(spec: KeyspaceSpec): ScriptCommand {
  const isAllowed = !spec.flags.includes('noscript');
  return { spec, cost: costOf(spec), isAllowed, needsMemory: spec.flags.includes('denyoom') };
}

/** Finds the commands that scripts send, at one level of the cluster. */
export class ScriptCommands {
  /**
   * Caches the results of resolve() by the first word, except for subcommands, which also depend on
   * the second. A lookup would take a third of a short command's time. Nodes differ in what they
   * have cached, so the cache must never change a result.
   */
  private readonly known = new Map<string, ScriptCommand>();

  constructor(
    private readonly find: FindCommand,
    readonly level: number,
  ) {}

  /** Returns the full name of a command, or null if it does not exist for scripts. */
  nameOf(words: readonly string[]): string | null {
    const name = words[0]!.toLowerCase();
    if (isOutside(name, this.level)) return name;
    const command = this.lookUp(words);
    return command === null ? null : fullName(command.spec);
  }

  /** Returns the keyspace command that a script is charged for, or null if there is none. */
  resolve(words: readonly string[]): ScriptCommand | null {
    const word = words[0]!;
    const known = this.known.get(word);
    if (known !== undefined) return known;
    const name = word.toLowerCase();
    if (isOutside(name, this.level)) {
      // A forbidden command that is a keyspace command too, such as EVAL, is charged as one.
      const isRefused = simpleOf(name, words, this.level) === null;
      return isRefused && this.find(name) !== null ? this.lookUp(words) : null;
    }
    const command = this.lookUp(words);
    // A script can spell one name in many mixes of case, so the cache needs a bound.
    if (command !== null && fullName(command.spec) === name && this.known.size < knownMax)
      this.known.set(intern(word), command);
    return command;
  }

  /** Returns true if scripts can send this command, but not with this number of arguments. */
  hasWrongCount(words: readonly string[]): boolean {
    const name = words[0]!.toLowerCase();
    const arity = isOutside(name, this.level)
      ? simpleArities.get(name)
      : this.lookUp(words)?.spec.arity;
    return arity !== undefined && !fitsArity(arity, words.length);
  }

  /** Returns null if there is no such command, or not all members know it. */
  lookUp(words: readonly string[]): ScriptCommand | null {
    const name = words[0]!.toLowerCase();
    const sub = () => (words.length > 1 ? this.find(`${name}|${words[1]!.toLowerCase()}`) : null);
    const spec = this.find(name) ?? sub();
    return spec === null || (spec.level ?? firstLevel) > this.level ? null : describe(spec);
  }
}

/** Returns true if scripts may not send the command, or if it does not need the keyspace. */
function isOutside(name: string, level: number): boolean {
  return Object.hasOwn(simple, name) || isForbidden(name, level);
}

function isForbidden(name: string, level: number): boolean {
  return neverAllowed.has(name) || (level < Level.blockingCommands && laterAllowed.has(name));
}

function refusalOf(rights: Rights, name: string, args: Args): string | null {
  const refusal = rights.refusal(name, args);
  return refusal === null ? null : `ERR The user executing the script ${refusal}`;
}

const unknown = 'ERR Unknown Redis command called from script';
const notAllowed = 'ERR This Redis command is not allowed from script';
const wrongCount = 'ERR Wrong number of args calling Redis command from script';
const writesNothing = 'ERR Write commands are not allowed from read-only scripts.';

/** The subscribers differ from node to node, so the reply to a script is always 0. */
function publish(kind: ScriptMessage['kind']): Simple {
  return ({ effects, writes, args }, words, reply) => {
    if (words.length !== 3) return wrongCount;
    if (writes === null) return writesNothing;
    // Copy the strings, because they may be slices that keep far longer ones alive.
    const copy = args.of(words);
    effects.messages.push({ kind, channel: copy.text(1), payload: copy.text(2) });
    effects.heldBytes += messageBytes + words[1]!.length + words[2]!.length;
    reply.integer(0);
    return null;
  };
}

function fitsArity(arity: number, count: number): boolean {
  return arity >= 0 ? count === arity : count >= -arity;
}

/**
 * Executes a command for which resolve() returned null, and writes its reply. Returns an error text
 * if the command was not executed.
 */
export function callOther(
  run: ScriptRun,
  commands: ScriptCommands,
  words: readonly string[],
  reply: ReplySink,
): string | null {
  const name = words[0]!.toLowerCase();
  const answer = simpleOf(name, words, commands.level);
  if (answer !== null) {
    const refusal = run.rights && refusalOf(run.rights, name, run.args.of(words));
    if (refusal !== null) return refusal;
    if (run.host.isWatched) show(run, name, run.args.of(words));
    return answer(run, words, reply);
  }
  const command = commands.lookUp(words);
  if (command !== null) return callCommand(run, command, words, reply);
  const why =
    commands.level >= Level.reasonsForMissingCommands ? whyLacking(name, commands.level) : null;
  // The search commands exist outside scripts, so they are "not allowed" rather than unknown.
  const isOfServer = commands.level >= Level.searchIndexes && name.startsWith('ft.');
  if (why !== null) return `${isOfServer ? notAllowed : unknown}: ${why}`;
  // XREAD only gets here while the cluster's level is too low for streams. It is then reported as
  // not allowed rather than unknown.
  return isForbidden(name, commands.level) || name === 'xread' ? notAllowed : unknown;
}

/** Executes a keyspace command, and writes its reply. Returns an error text if it didn't run. */
export function callCommand(
  run: ScriptRun,
  { spec, isAllowed, needsMemory }: ScriptCommand,
  words: readonly string[],
  reply: ReplySink,
): string | null {
  if (!fitsArity(spec.arity, words.length)) return wrongCount;
  if (!isAllowed) return notAllowed;
  const args = run.args.of(words);
  const denial = run.rights && refusalOf(run.rights, fullName(spec), args);
  const refusal = denial ?? slotRefusalInScript(run.context.keyspace, spec, args);
  if (refusal !== null) return refusal;
  if (spec.kind === 'read') {
    if (run.host.isWatched) show(run, fullName(spec), args);
    spec.read(run.context, args, reply);
    run.host.read(spec, args);
    return null;
  }
  const { writes } = run;
  if (writes === null) return writesNothing;
  const isChecked = needsMemory && !run.effects.hasWritten && !run.allowsFull;
  const full = isChecked ? firstWriteRefusal(writes, spec, args) : null;
  if (full !== null) return full;
  if (run.host.isWatched) show(run, fullName(spec), args);
  applyInScript(run, writes, spec, args, reply);
  return null;
}
