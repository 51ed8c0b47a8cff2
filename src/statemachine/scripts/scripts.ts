/**
 * Compiles, caches and runs scripts and functions for commands such as EVAL and FCALL. A script
 * either is a single logged command, which every node executes identically, or runs as a read on
 * one node.
 */
import { assert } from '../../errors.js';
import { firstLevel, Level } from '../../levels.js';
import type { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import type { Budget } from '../bytes/budget.js';
import { equalBytes } from '../bytes/byte-ranges.js';
import { latin1Bytes } from '../bytes/latin1.js';
import { sha1Hex } from '../bytes/sha1.js';
import { machineLimits } from '../limits.js';
import { SyntaxFault } from '../lua/lexer.js';
import { first, type LuaFunction } from '../lua/value.js';
import type { ApplyContext, KnownScripts, ReadContext } from '../specs/command-spec.js';
import type { FindCommand } from './call.js';
import { Engine, forget } from './engine.js';
import { firstLineOf, type ScriptFlag } from './first-line.js';
import { Functions } from './functions.js';
import { noHost, type Rights, type ScriptMessage } from './host.js';
import { isQuickScript } from './quick-scripts.js';
import { type Given, ScriptArgs } from './script-args.js';
import { levelOfScript } from './script-level.js';
import type { ScriptRun } from './script-run.js';
import { type Library, ScriptStore } from './script-store.js';
import { startRefusal } from './script-writes.js';
import { sourceRefusal } from './source-size.js';

/** A compiled script. It belongs to one engine. */
export interface Script {
  readonly sha: string;
  readonly shaBytes: Uint8Array;
  readonly engine: Engine;
  readonly main: LuaFunction;
  readonly flags: readonly ScriptFlag[] | null;
  readonly source: string;
  readonly bytes: Uint8Array;
  readonly isQuick: boolean;
}

const shaLength = 40;
const chunkName = 'user_script';
/** Compiled scripts are spread over this many engines, and evicted one engine at a time. */
const enginesMax = 10;
/**
 * After a script has run, larger arguments are released immediately. Smaller ones stay in the
 * engine until its next script replaces them.
 */
const keptArgumentBytes = 64 * 1024;
/**
 * A node has about three times one command's memory limit as headroom (node/memory/plan.ts). The
 * running command may take one third, and compiled scripts share the other two with garbage.
 * fitInto() allows a fixed amount for that garbage, twice this size, however small the node is. So
 * with a limit of this size or less, nothing is spare, and scripts only get their minimum.
 */
const tightCommandBytes = 64 * 1024 * 1024;

export class Scripts implements KnownScripts {
  readonly store = new ScriptStore();
  readonly functions: Functions;
  /** Permissions of the user whose command is running. Null if everything is allowed. */
  rights: Rights | null = null;
  /** Receives the effects of scripts on this node. */
  host = noHost;
  /** Called with an unexpected exception that has ended a script. */
  onFault: ((error: unknown) => void) | null = null;
  isRunning = false;
  /** Messages published by finished scripts, held back while their transaction may be undone. */
  private outbox: ScriptMessage[] | null = null;
  private readonly args = new ScriptArgs();
  /** The Lua machines, oldest first. */
  private readonly engines: Engine[] = [];
  private readonly compiled = new Map<string, Script>();
  /** The same scripts by source. Computing the SHA-1 costs more than running a short script. */
  private readonly bySource = new Map<string, Script>();
  /**
   * The last script of each length, so that its source can be compared as bytes. Even converting
   * the source to a string costs more than running a short script.
   */
  private readonly byLength = new Map<number, Script>();
  /** The scripts by the first digits of their SHA-1, which saves converting that to a string. */
  private readonly byDigits = new Map<number, Script>();
  private readonly libraryLevels = new WeakMap<Library, number>();
  private clusterLevel = firstLevel;
  /** The memory that compiled scripts may take on this node, as computed by fitInto(). */
  private plannedBytes = Number.POSITIVE_INFINITY;

  constructor(
    private readonly findCommand: FindCommand,
    private readonly budget: Budget,
  ) {
    this.functions = new Functions(this.store, budget, () => this.engine);
  }

  /**
   * Sets the level of the cluster (levels.ts). Scripts are compiled again, because their meaning
   * may depend on it.
   */
  set level(level: number) {
    this.clusterLevel = level;
    while (this.engines.length > 0) this.releaseOldest();
    this.functions.forgetAll();
  }

  /**
   * Keeps fewer compiled scripts on small nodes. `commandBytes` is the memory that is planned for
   * one command, or 0 if that is not known. Scripts get twice the amount by which it exceeds
   * `tightCommandBytes`, but at least a quarter of `commandBytes` and at most all of it.
   */
  fitInto(commandBytes: number): void {
    const spareBytes = Math.min(commandBytes, 2 * (commandBytes - tightCommandBytes));
    this.plannedBytes = Math.max(commandBytes / 4, spareBytes) || Number.POSITIVE_INFINITY;
  }

  /** The engine for the next script that is compiled. */
  private get engine(): Engine {
    const { engines } = this;
    const newest = engines.at(-1);
    const bytesMax = Math.min(machineLimits.compiledBytesMax, this.plannedBytes);
    const share = bytesMax / enginesMax;
    if (newest !== undefined && newest.usedBytes < share) return newest;
    const used = () => engines.reduce((sum, { usedBytes }) => sum + usedBytes, 0);
    while (used() > bytesMax - share) this.releaseOldest();
    const engine = new Engine(this.findCommand, this.clusterLevel, this.budget, (error) =>
      this.onFault?.(error),
    );
    engines.push(engine);
    return engine;
  }

  /** Releases the oldest engine with everything that it has compiled. */
  private releaseOldest(): void {
    const oldest = this.engines.shift()!;
    forget(oldest, this.compiled);
    forget(oldest, this.bySource);
    forget(oldest, this.byLength);
    forget(oldest, this.byDigits);
    this.functions.forget(oldest);
  }

  beginEntry(): void {
    this.args.reuse();
  }

  endEntry(): void {
    this.args.release();
  }

  beginUndoable(): void {
    this.store.beginUndoable();
    this.outbox = [];
  }

  keepChanges(): void {
    this.store.keepChanges(this.budget.bytesMax);
    for (const message of this.outbox!) this.host.published(message);
    this.outbox = null;
  }

  /** Rolls back the stored scripts. If that changes the libraries, they must be loaded again. */
  undoChanges(): void {
    if (this.store.undoChanges()) this.functions.forgetAll();
    this.outbox = null;
  }

  /** Implements SCRIPT FLUSH. */
  flush(): void {
    this.store.flush();
    while (this.engines.length > 0) this.releaseOldest();
  }

  /**
   * Compiles the source in argument `at`, or returns an error text if it is invalid. A `local`
   * script stays on this node. EVALSHA finds the others on all nodes from now on, whether EVAL has
   * `cached` them or SCRIPT LOAD has `loaded` them.
   */
  load(args: Args, at: number, storage: 'local' | 'cached' | 'loaded'): Script | string {
    const refusal = sourceRefusal(this.budget, args.length(at), () => args.text(at));
    if (refusal !== null) return refusal;
    const script = this.sentBefore(args, at) ?? this.compile(args.text(at));
    if (typeof script === 'string') return script;
    this.byLength.set(script.source.length, script);
    const isCached = storage === 'cached' && this.clusterLevel >= Level.evalScriptMarks;
    if (storage !== 'local')
      this.store.add(script.sha, script.source, this.budget.bytesMax, isCached);
    return script;
  }

  /** Returns the last script of the same length if its source equals this argument, or null. */
  private sentBefore(args: Args, at: number): Script | null {
    const length = args.length(at);
    const script = this.byLength.get(length);
    if (script === undefined) return null;
    return equalBytes(script.bytes, 0, args.bytes, args.start(at), length) ? script : null;
  }

  private compile(source: string): Script | string {
    const cachedScript = this.bySource.get(source);
    if (cachedScript !== undefined) return cachedScript;
    const line = firstLineOf(source);
    if (typeof line === 'string') return line;
    const { engine } = this;
    try {
      const main = engine.compile(line.body, chunkName, engine.globals);
      const bytes = latin1Bytes(source);
      const isQuick = isQuickScript(line.body, this.findCommand);
      const sha = sha1Hex(source);
      const shaBytes = latin1Bytes(sha);
      const script = { sha, shaBytes, source, bytes, isQuick, engine, main, flags: line.flags };
      this.compiled.set(sha, script);
      this.byDigits.set(digitsAt(shaBytes, 0), script);
      this.bySource.set(source, script);
      return script;
    } catch (error) {
      if (!(error instanceof SyntaxFault)) throw error;
      const where = `${chunkName}:${error.line}: ${error.message}`;
      return `ERR Error compiling script (new function): ${where}`;
    }
  }

  /** Returns the SHA-1 in argument `at`, in lower case. */
  shaAt(args: Args, at: number): string {
    const start = args.start(at);
    const script =
      args.length(at) === shaLength ? this.byDigits.get(digitsAt(args.bytes, start)) : undefined;
    const isSame =
      script !== undefined && equalBytes(script.shaBytes, 0, args.bytes, start, shaLength);
    return isSame ? script.sha : args.text(at).toLowerCase();
  }

  /**
   * Returns an error text if no client has sent the script, or if it was removed to limit the
   * memory.
   */
  find(sha: string, isLocal: boolean): Script | string {
    const source = this.store.find(sha);
    if (source !== null) return this.compile(source);
    const script = isLocal ? this.compiled.get(sha) : undefined;
    return script ?? 'NOSCRIPT No matching script. Please use EVAL.';
  }

  /** Returns true if the script named by EVAL, EVALSHA or FCALL has the flag `no-writes`. */
  onlyReads(command: string, named: string): boolean {
    return saysNoWrites(this.flagsOf(command, named));
  }

  /**
   * Returns true if such a script has the flag `no-writes` or `allow-oom`. That is also true of an
   * unknown script, which can only fail, with an error that tells the client to send its source.
   */
  runsWhenFull(command: string, named: string): boolean {
    const flags = this.flagsOf(command, named);
    return flags === undefined || saysNoWrites(flags) || flags?.includes('allow-oom') === true;
  }

  /** Returns null for a script without a valid shebang line, and undefined for an unknown one. */
  private flagsOf(command: string, named: string): readonly ScriptFlag[] | null | undefined {
    if (command === 'fcall') return this.functions.find(named)?.flags;
    const source = command === 'evalsha' ? this.store.find(named.toLowerCase()) : named;
    if (source === null) return undefined;
    const line = firstLineOf(source);
    return typeof line === 'string' ? null : line.flags;
  }

  levelOf(command: string, named: string): number {
    if (command === 'fcall') return this.levelOfLibrary(this.functions.find(named)?.library);
    const source = command === 'evalsha' ? this.store.find(named.toLowerCase()) : named;
    return levelOfScript(source ?? '', this.findCommand);
  }

  private levelOfLibrary(library: Library | undefined): number {
    if (library === undefined) return firstLevel;
    const cachedLevel = this.libraryLevels.get(library);
    const level = cachedLevel ?? levelOfScript(library.source, this.findCommand);
    if (cachedLevel === undefined) this.libraryLevels.set(library, level);
    return level;
  }

  /** This is only known after the script has run on this node (quick-scripts.ts). */
  isQuick(args: Args, at: number): boolean {
    return (this.sentBefore(args, at) ?? this.bySource.get(args.text(at)))?.isQuick ?? false;
  }

  isQuickSha(args: Args, at: number): boolean {
    return this.compiled.get(this.shaAt(args, at))?.isQuick ?? false;
  }

  /** Runs a script for EVAL. */
  run(
    { sha, engine, main, flags }: Script,
    given: Given,
    context: ReadContext,
    writes: ApplyContext | null,
    reply: ReplySink,
  ): void {
    const running = this.prepare(sha, given, context, writes, flags);
    if (typeof running === 'string') return reply.error(running);
    engine.setArguments(given);
    this.isRunning = true;
    const value = engine.run(sha, running, () => {
      engine.countArguments(given);
      return first(main());
    });
    this.isRunning = false;
    engine.reply(value, reply);
    if (given.bytes > keptArgumentBytes) engine.releaseArguments();
  }

  /** Runs a function for FCALL. */
  call(
    name: string,
    given: Given,
    context: ReadContext,
    writes: ApplyContext | null,
    reply: ReplySink,
  ): void {
    const found = this.functions.find(name);
    if (found === null) return reply.error('ERR Function not found');
    const running = this.prepare(name, given, context, writes, found.flags);
    if (typeof running === 'string') return reply.error(running);
    this.isRunning = true;
    this.functions.run(found, given, running, reply);
    this.isRunning = false;
  }

  /** Returns an error text if the flags of the script do not allow this call. */
  private prepare(
    name: string,
    { keys }: Given,
    context: ReadContext,
    writes: ApplyContext | null,
    flags: readonly ScriptFlag[] | null,
  ): ScriptRun | string {
    const onlyReads = saysNoWrites(flags);
    const allowsFull = onlyReads || (flags?.includes('allow-oom') ?? false);
    if (flags !== null && !onlyReads && writes === null) {
      return 'ERR Can not execute a script with write flag using *_ro command.';
    }
    const refusal = flags === null || allowsFull || writes === null ? null : startRefusal(writes);
    if (refusal !== null) return refusal;
    const { rights, host, args, outbox } = this;
    const allowed = onlyReads ? null : writes;
    const effects = {
      hasWritten: false,
      hasRemoved: false,
      excessBefore: 0,
      messages: [],
      heldBytes: 0,
    };
    return {
      name,
      keys,
      context,
      writes: allowed,
      rights,
      host,
      args,
      allowsFull,
      effects,
      outbox,
    };
  }
}

/** Returns the scripts of the state on which a command runs. */
export function scriptsOf({ scripts }: ReadContext): Scripts {
  assert(scripts instanceof Scripts, 'the state runs scripts');
  return scripts;
}

/** Packs the first four digits of a SHA-1 into a small integer. */
function digitsAt(bytes: Uint8Array, at: number): number {
  return bytes[at]! | (bytes[at + 1]! << 7) | (bytes[at + 2]! << 14) | (bytes[at + 3]! << 21);
}

function saysNoWrites(flags: readonly ScriptFlag[] | null | undefined): boolean {
  return flags?.includes('no-writes') ?? false;
}
