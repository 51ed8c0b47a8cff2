/**
 * Loads and runs function libraries (FUNCTION, FCALL). The log contains their source. A library
 * can't keep state outside the keyspace, because nodes that start from a snapshot wouldn't have it.
 * So each call finds the library as it was right after loading (LibraryMemory), and is also charged
 * for the loading, whether or not this node had to repeat it.
 */

import type { ReplySink } from '../../resp/reply-sink.js';
import type { Budget } from '../bytes/budget.js';
import { machineLimits } from '../limits.js';
import { SyntaxFault } from '../lua/lexer.js';
import type { Arguments } from '../lua/library/arguments.js';
import { define } from '../lua/library/library.js';
import { LibraryMemory } from '../lua/library-memory.js';
import { listOf, Table } from '../lua/table.js';
import {
  first,
  type LuaFunction,
  none,
  type Results,
  textOfError,
  type Value,
} from '../lua/value.js';
import { type Cost, type Engine, forget, isFailure } from './engine.js';
import { isFlag, type ScriptFlag } from './first-line.js';
import { FunctionIndex, type FunctionInfo } from './function-index.js';
import type { Given } from './script-args.js';
import type { ScriptRun } from './script-run.js';
import type { Library, ScriptStore } from './script-store.js';
import { sourceRefusal } from './source-size.js';

interface Registered extends Omit<FunctionInfo, 'library'> {
  readonly callback: Value;
}

/** A compiled library. It belongs to one engine. */
interface Compiled {
  readonly engine: Engine;
  readonly main: LuaFunction;
  /** Null if the library must be loaded before its next call. */
  loaded: Loaded | null;
}

interface Loaded {
  readonly functions: ReadonlyMap<string, Registered>;
  readonly memory: LibraryMemory;
  readonly cost: Cost;
}

/** A valid library that is not stored yet. */
export interface ReadLibrary {
  readonly library: Library;
  readonly compiled: Compiled;
}

const names = /^[A-Za-z0-9_]+$/;
const chunkName = 'user_function';
/** The error text of Redis, which it uses for libraries and functions. */
const nameRule =
  'Library names can only contain letters, numbers, or underscores(_) and must be at least one ' +
  'character long';
const constantNames = [
  'LOG_DEBUG',
  'LOG_VERBOSE',
  'LOG_NOTICE',
  'LOG_WARNING',
  'REDIS_VERSION',
  'REDIS_VERSION_NUM',
];

export class Functions {
  /** The index of all functions, or null if it must be rebuilt from the stored libraries. */
  private known: FunctionIndex | null = null;
  private readonly compiled = new Map<string, Compiled>();
  /** The globals of libraries in each engine. */
  private readonly globals = new WeakMap<Engine, Table>();
  /** Collects the functions that a library registers while it is being loaded; otherwise null. */
  private registering: Map<string, Registered> | null = null;

  constructor(
    private readonly store: ScriptStore,
    private readonly budget: Budget,
    private readonly engineNow: () => Engine,
  ) {}

  private globalsOf(engine: Engine): Table {
    const cachedGlobals = this.globals.get(engine);
    if (cachedGlobals !== undefined) return cachedGlobals;
    const { machine, redis } = engine;
    const forLoading = new Table();
    define(machine, forLoading, { register_function: (given) => this.register(engine, given) });
    for (const name of ['log', ...constantNames]) forLoading.set(name, redis.table.get(name));
    engine.guard(forLoading);
    const loading = new Table();
    engine.nameApi(loading, forLoading);
    engine.guard(loading);
    // Globals resolve to a minimal API during loading, and to the full one while a function runs.
    const globals = new Table();
    globals.meta = new Table();
    const { index } = machine;
    globals.meta.set('__index', (_table, name) =>
      index.call(machine, this.registering === null ? engine.globals : loading, name),
    );
    globals.meta.isFixed = true;
    globals.isFixed = true;
    this.globals.set(engine, globals);
    return globals;
  }

  /** The functions of all stored libraries. */
  get index(): FunctionIndex {
    if (this.known !== null) return this.known;
    const index = new FunctionIndex();
    for (const library of this.store.allLibraries) {
      const read = this.reload(library);
      if (typeof read !== 'string') this.addTo(index, read);
    }
    this.known = index;
    return index;
  }

  private addTo(index: FunctionIndex, { library, compiled }: ReadLibrary): void {
    const registered = [...compiled.loaded!.functions.values()];
    index.add(
      library,
      registered.map(({ callback: _, ...info }) => ({ ...info, library })),
    );
    this.compiled.set(library.name, compiled);
    releaseChanged(compiled);
  }

  find(name: string): FunctionInfo | null {
    return this.index.find(name);
  }

  /**
   * Compiles a library for FUNCTION LOAD without storing it. Returns an error text if it is
   * invalid, or if another library in `others` already has one of its function names.
   */
  read(source: string, others = this.index): ReadLibrary | string {
    const named = nameIn(source);
    if (typeof named === 'string') return named;
    const refusal = sourceRefusal(this.budget, source.length, () => source);
    if (refusal !== null) return refusal;
    const read = this.load({ name: named.name, source });
    if (typeof read === 'string') return read;
    const { functions } = read.compiled.loaded!;
    if (functions.size === 0) return 'ERR No functions registered';
    for (const name of functions.keys()) {
      const other = others.find(name);
      if (other !== null && other.library.name !== named.name) {
        return `ERR Function ${name} already exists`;
      }
    }
    return read;
  }

  /** Stores a library. It replaces one with the same name. */
  add(read: ReadLibrary): void {
    this.addTo(this.index, read);
    this.store.setLibrary(read.library);
  }

  /** Returns false if there is no such library. */
  remove(name: string): boolean {
    this.index.remove(name);
    this.compiled.delete(name);
    return this.store.removeLibrary(name);
  }

  flush(): void {
    this.known = new FunctionIndex();
    this.compiled.clear();
    this.store.flushLibraries();
  }

  /**
   * Drops all compiled libraries, after the cluster's level changed or a transaction was undone.
   */
  forgetAll(): void {
    this.known = null;
    this.compiled.clear();
  }

  /** Called when the engine is released. */
  forget(engine: Engine): void {
    forget(engine, this.compiled);
  }

  run({ name, library }: FunctionInfo, given: Given, running: ScriptRun, reply: ReplySink): void {
    let compiled = this.compiled.get(library.name);
    if (compiled?.loaded == null) {
      const read = this.reload(library, compiled);
      if (typeof read === 'string') return reply.error(read);
      compiled = read.compiled;
      this.compiled.set(library.name, compiled);
    }
    const { engine } = compiled;
    const { functions, memory, cost } = compiled.loaded!;
    const { machine } = engine;
    engine.setArguments(null);
    machine.library = memory;
    const value = engine.run(name, running, () => {
      machine.bytesLeft -= cost.bytes;
      machine.took(cost.steps);
      machine.keep(cost.memoryBytes);
      engine.countArguments(given);
      const { callback } = functions.get(name)!;
      return first(machine.call(callback, listOf(given.keys), listOf(given.values)));
    });
    // Reply before restoring the library's memory, because the result may be one of its tables.
    engine.reply(value, reply);
    machine.library = null;
    memory.restore();
    releaseChanged(compiled);
  }

  /** Loads a stored library, which must succeed even if the limits have been lowered since. */
  private reload(library: Library, precompiled?: Compiled): ReadLibrary | string {
    return this.budget.withoutLimits(() => this.load(library, precompiled));
  }

  /**
   * Runs a library's top level, compiling it if necessary. Returns an error text if it is invalid.
   */
  private load(library: Library, precompiled?: Compiled): ReadLibrary | string {
    const engine = precompiled?.engine ?? this.engineNow();
    const { machine } = engine;
    const functions = new Map<string, Registered>();
    const memory = new LibraryMemory();
    try {
      const source = bodyOf(library.source);
      const main =
        precompiled?.main ?? engine.compile(source, chunkName, this.globalsOf(engine), 'library');
      this.registering = functions;
      machine.library = memory;
      const ended = engine.run(library.name, null, () => first(main()));
      if (!isFailure(ended)) {
        const cost = engine.costOfRun();
        engine.keptBytes += cost.memoryBytes;
        memory.loaded();
        return { library, compiled: { engine, main, loaded: { functions, memory, cost } } };
      }
      if (machine.steps < 0) return 'ERR FUNCTION LOAD timeout';
      return `ERR Error registering functions: ${ended.text.replace(/ script: .*$/, '')}`;
    } catch (error) {
      if (!(error instanceof SyntaxFault)) throw error;
      const where = `${chunkName}:${error.line}: ${error.message}`;
      return `ERR Error compiling function: ${where}`;
    } finally {
      this.registering = null;
      machine.library = null;
    }
  }

  private register({ redis }: Engine, given: Arguments): Results {
    const { registering } = this;
    // A function of the library may have kept register_function and call it later.
    if (registering === null) {
      throw redis.failure('redis.register_function can only be called on FUNCTION LOAD command');
    }
    if (given.count < 1 || given.count > 2) {
      throw redis.failure('wrong number of arguments to redis.register_function');
    }
    const registered = given.count === 1 ? namedArguments(given) : twoArguments(given);
    if (typeof registered === 'string') throw redis.failure(registered);
    if (!names.test(registered.name)) throw redis.failure(nameRule);
    if (registering.has(registered.name)) {
      throw redis.failure('Function already exists in the library');
    }
    registering.set(registered.name, registered);
    return none;
  }
}

/** Unloads a library if it can't be reset for the next call, or takes too much memory to keep. */
function releaseChanged(compiled: Compiled): void {
  const { memory, cost } = compiled.loaded!;
  if (memory.isIntact && cost.memoryBytes <= machineLimits.loadedLibraryBytesMax) return;
  compiled.engine.keptBytes -= cost.memoryBytes;
  compiled.loaded = null;
}

function twoArguments({ values: [name, callback] }: Arguments): Registered | string {
  const where = 'argument to redis.register_function must be a';
  if (typeof name !== 'string') return `first ${where} string`;
  if (typeof callback !== 'function') return `second ${where} function`;
  return { name, description: null, flags: [], callback };
}

function namedArguments({ values: [named] }: Arguments): Registered | string {
  if (!(named instanceof Table)) {
    return (
      'calling redis.register_function with a single argument is only applicable to Lua table ' +
      '(representing named arguments).'
    );
  }
  const found = { name: '', description: null as string | null, callback: undefined as Value };
  let flags: readonly ScriptFlag[] = [];
  for (
    let position = named.nextPosition(0);
    position >= 0;
    position = named.nextPosition(position + 1)
  ) {
    const [key, value] = [named.keyAt(position), named.valueAt(position)];
    if (typeof key !== 'string') {
      return 'named argument key given to redis.register_function is not a string';
    }
    const word = key.toLowerCase();
    const here = 'redis.register_function';
    const must = `${word} argument given to ${here} must be a`;
    if (word === 'function_name' || word === 'description') {
      if (typeof value !== 'string') return `${must} string`;
      if (word === 'description') found.description = value;
      else found.name = value;
    } else if (word === 'callback') {
      if (typeof value !== 'function') return `${must} function`;
      found.callback = value;
    } else if (word === 'flags') {
      if (!(value instanceof Table)) {
        return `${word} argument to ${here} must be a table representing function flags`;
      }
      const given = value.list.map(textOfError);
      if (!given.every(isFlag)) return 'unknown flag given';
      flags = given.filter(isFlag);
    } else return 'unknown argument given to redis.register_function';
  }
  if (found.name === '') return 'redis.register_function must get a function name argument';
  if (found.callback === undefined) return 'redis.register_function must get a callback argument';
  return { ...found, flags };
}

/** Replaces the first line by an empty one, so that the line numbers stay the same. */
function bodyOf(source: string): string {
  return source.slice(source.indexOf('\n'));
}

/** Returns null if the source does not contain a name. */
export function libraryNameIn(source: string): string | null {
  const named = nameIn(source);
  return typeof named === 'string' ? null : named.name;
}

/** Parses `#!lua name=mylib`. Returns an error text if it is invalid. */
function nameIn(source: string): { readonly name: string } | string {
  if (!source.startsWith('#!')) return 'ERR Missing library metadata';
  const end = source.indexOf('\n');
  if (end < 0) return 'ERR Invalid library metadata';
  const [engine = '', ...options] = source.slice(2, end).trimEnd().split(/\s+/);
  let name: string | null = null;
  for (const option of options) {
    if (!/^name=/i.test(option)) return `ERR Invalid metadata value given: ${option}`;
    if (name !== null) {
      return 'ERR Invalid metadata value, name argument was given multiple times';
    }
    name = option.slice('name='.length).replace(/^"(.*)"$/, '$1');
  }
  if (name === null) return 'ERR Library name was not given';
  if (!names.test(name)) return `ERR ${nameRule}`;
  return engine.toLowerCase() === 'lua' ? { name } : `ERR Engine '${engine}' not found`;
}
