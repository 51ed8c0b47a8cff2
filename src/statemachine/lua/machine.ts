/**
 * The runtime for compiled scripts, which implements Lua's operations and enforces the limits.
 * Those are counted in steps and bytes that only depend on the script, so every node stops a script
 * at the same point.
 */

import { Level, newestLevel } from '../../levels.js';
import { Budget, comparedBytesPerStep, copiedBytesPerStep } from '../bytes/budget.js';
import { compileChunk, type Site, shortListMax } from './compiler.js';
import { type Coroutine, isPaused } from './coroutine.js';
import { pow, quickPower, slowPower } from './elementary.js';
import { Filling } from './filling.js';
import type { LibraryMemory } from './library-memory.js';
import { numberOfText, textOfNumber } from './numbers.js';
import { isImmediate, Reachable } from './reachable.js';
import { sizeOfString, sizes } from './sizes.js';
import { Table } from './table.js';
import {
  all,
  Cell,
  type Frame,
  first,
  type Held,
  type Holder,
  LuaError,
  type LuaFunction,
  native,
  none,
  notEnoughMemory,
  type Paused,
  type Pausing,
  type Results,
  ScriptEnd,
  StackOverflow,
  typeName,
  type Value,
} from './value.js';

export interface Bounds {
  /** Maximum number of steps: loop iterations, calls, and parts of long strings. */
  readonly steps: number;
  /** Maximum total length of all strings that a script creates. */
  readonly bytes: number;
}

/** A position in a script's source, for error messages. */
interface SourceLocation extends Omit<Site, 'isStatement'> {
  readonly chunk: string;
}

/** Stands for a Site where there is none. An error then has no position in its message. */
export const noSite = -1;
/** V8 has a stack of 984 KB, and less in some environments. */
export const stackBytes = 400_000;
/** Stack space for the runtime's own calls between an operation and its metamethod. */
const metamethodBytes = 1000;
/** Maximum length of one string. */
const stringBytesMax = 512 * 1024 * 1024 - 1024;
const bytesPerStep = 64;
/** The steps charged for a concatenation, which takes this much longer than a simple operation. */
const concatenationSteps = 20;
/** Steps for a logarithm, power or trigonometric function of the math library (elementary.ts). */
export const elementarySteps = 500;
/** Steps for a `^` without a shortcut. An endless loop over one ends after two or three seconds. */
const slowPowerSteps = 32;
/** Steps for creating a table, allowing for long-lived tables costing more than temporary ones. */
const tableSteps = 3;
/** Steps for creating a function that can pause, which needs two functions in JavaScript. */
const pausableSteps = 10;
/** Maximum length of a chain of __index or __newindex tables. */
const metaMax = 100;
/** Comparing strings up to this length is included in the operation's single step. */
const shortComparisonMax = 1024;
/** Maximum number of values in a list of results. */
const valuesMax = 1_000_000;
const copiedValuesPerStep = 2;
/** Stack space per argument, each time that arguments are passed on to a JavaScript function. */
const passedBytes = 8;
/** A table's maximum number of elements and other keys, below V8's limits for arrays and Maps. */
const elementsMax = 2 ** 26;
const fieldsMax = 2 ** 24 - 1;

type Operations = Readonly<Record<string, unknown>>;

export class Machine {
  /** The steps that the script has left. It must end once this is negative. */
  steps = 0;
  /** Stack space that is left. */
  stackLeft = stackBytes;
  /** The number of the current call's Site (compiler.ts), or `noSite`. */
  site = noSite;
  /** The table with the methods of strings. */
  strings: Table | null = null;
  /** The function next(). Loops that use it can iterate over a table without calling it. */
  next: LuaFunction | null = null;
  /** The running coroutine, or null outside of coroutines. */
  running: Coroutine | null = null;
  /** True once the script has created a coroutine. Chunks compiled after that can pause. */
  hasCoroutines = false;
  /** The memory of the library that is being loaded or called, otherwise null. */
  library: LibraryMemory | null = null;
  /** Total length of the strings that the script can still create. */
  bytesLeft = 0;
  /** The frame of the running function. Whatever catches an error must restore it. */
  frame: Frame = [];
  /** Memory that counts until the script ends, whether or not it is still reachable. */
  private keptBytes = 0;
  /** Number of times that the memory was counted. */
  private counts = 0;
  /**
   * True once this script's memory has been counted. A count only includes the values that tables
   * hold at that moment. So from then on, overwriting a table entry is charged too, unless the new
   * value takes no memory of its own (isImmediate: nil, a boolean or a small integer).
   */
  private isCounted = false;
  private stepsMax = 0;
  /** Total number of steps that the script has been granted so far. */
  private stepsGiven = 0;
  private readonly locations: SourceLocation[] = [];
  /**
   * For each Site, whether it is a call whose results are discarded. This is a separate array for
   * speed, because calls read it, and the objects in `locations` are scattered in memory.
   */
  private readonly areStatements: boolean[] = [];
  private readonly operations: Operations;
  /**
   * True if functions with `...` also have the local variable `arg`, a table of these values with
   * their number in the field `n`, as in Lua 5.1 with LUA_COMPAT_VARARG.
   */
  private readonly hasArg: boolean;
  /** True if lists of values are counted, so that no limit of V8 is reached. */
  readonly isBounded: boolean;

  constructor(
    readonly level = newestLevel(),
    readonly budget = new Budget(),
  ) {
    this.hasArg = level >= Level.luaArgTable;
    this.isBounded = level >= Level.boundedLua;
    this.operations = operationsOf(this);
  }

  begin({ steps, bytes }: Bounds): void {
    this.steps = steps;
    this.stepsMax = steps;
    this.stepsGiven = steps;
    this.bytesLeft = bytes;
    this.stackLeft = stackBytes;
    this.site = noSite;
    this.running = null;
    this.hasCoroutines = false;
    this.keptBytes = 0;
    this.isCounted = false;
  }

  /** Counts memory that stays until the end of the script. */
  keep(bytes: number): void {
    this.budget.allocate(bytes);
    this.keptBytes += bytes;
  }

  /** Counts a value as reachable until `frame` is restored, as when a library function returns. */
  hold(held: Held): void {
    this.frame = [this.frame, held];
  }

  /** Like hold(), for everything that is allocated from now on, such as the parts of a result. */
  holdAllocations(): Allocations {
    const allocations = new Allocations(this.budget);
    this.hold(allocations);
    return allocations;
  }

  /** Counts what the script can reach from its frames and from `roots`. */
  countMemory(roots: readonly Held[]): Reachable {
    const { budget, library } = this;
    const found = new Reachable(++this.counts, library, budget.bytesMax, budget.stepsLeft);
    this.isCounted = true;
    found.bytes = this.keptBytes;
    found.count([this.frame, roots, library?.changed]);
    return found;
  }

  /** Counts a list of values that was just made, and returns it. */
  listed<List extends readonly Held[]>(values: List): List {
    if (values.length <= shortListMax || !this.isBounded) return values;
    const { frame, budget } = this;
    this.hold(values);
    budget.work(values.length / copiedValuesPerStep);
    budget.allocate(values.length * sizes.slot);
    this.frame = frame;
    return values;
  }

  /** Counts the frame of a function that has many slots. */
  entered(): void {
    if (!this.isBounded) return;
    this.budget.work(this.frame.length / shortListMax);
    this.budget.allocate(this.frame.length * sizes.slot);
  }

  /** Appends results to a new list of values. */
  joined(values: Value[], results: Results): readonly Value[] {
    const more = all(results);
    if (values.length + more.length > valuesMax && this.isBounded) {
      throw this.overflow(' (too many results)');
    }
    if (more.length > shortListMax) return this.listed(values.concat(more));
    for (const value of more) values.push(value);
    return this.listed(values);
  }

  /** Returns a call's results for use as arguments, after checking that they fit on the stack. */
  spread(results: Results, site: number): readonly Value[] {
    this.site = site;
    const values = all(results);
    if (values.length <= shortListMax || !this.isBounded) return values;
    this.budget.work(values.length / copiedValuesPerStep);
    // The callee's own check would be too late, because its arguments are on the stack by then.
    if (2 * passedBytes * values.length > this.stackLeft) this.end();
    return values;
  }

  /** Reserves stack space like takeRoom(), for a function that forwards its arguments. */
  passingOn({ length }: readonly Value[]): void {
    if (length > shortListMax && this.isBounded) this.takeRoom(passedBytes * length);
  }

  /** Number of steps since the script began. */
  get stepsTaken(): number {
    return this.stepsGiven - this.steps;
  }

  /**
   * Records the steps of a Redis command, which have a separate limit (scripts/call-costs.ts). It
   * also grants the script `more` steps, but never leaves it with more than it started with.
   */
  recordCommandSteps(steps: number, more: number): void {
    const given = Math.min(more, this.stepsMax - this.steps);
    this.steps += given;
    this.stepsGiven += given + steps;
  }

  /** Number of recorded positions in scripts, which error texts can refer to. */
  get locationCount(): number {
    return this.locations.length;
  }

  /** Drops all but the first `count` positions, because the later ones' chunks no longer exist. */
  keepLocations(count: number): void {
    if (this.locations.length === count) return;
    this.locations.length = count;
    this.areStatements.length = count;
  }

  /** @throws SyntaxFault */
  compile(
    source: string,
    chunk: string,
    globals: Table,
    kind: 'script' | 'library' = 'script',
    parserBytesLeft = Number.POSITIVE_INFINITY,
  ): LuaFunction {
    // Functions that can pause are slower, so they are only compiled for chunks that use
    // coroutines.
    const canPause = this.hasCoroutines || source.includes('coroutine');
    const { hasArg, isBounded } = this;
    const options = {
      firstSite: this.locations.length,
      canPause,
      hasArg,
      isBounded,
      isLibrary: kind === 'library',
      parserBytesLeft,
    };
    const { js, sites } = compileChunk(source, options);
    for (let at = 0; at < sites.length; at++) {
      const { line, names, isStatement } = sites[at]!;
      this.locations.push({ line, names, chunk });
      this.areStatements.push(isStatement);
    }
    const names = Object.keys(this.operations).join();
    const make = new Function('V', 'E', 'O', `'use strict';const {${names}}=O;${js}`);
    return make(this, globals, this.operations) as LuaFunction;
  }

  /** Throws the error for a script that has used up its steps or its stack space. */
  end(): never {
    if (this.steps < 0) throw new ScriptEnd('the script takes too many steps');
    throw this.overflow();
  }

  /**
   * Reserves stack space. To release it, restore the earlier value of `stackLeft`. An error also
   * does that.
   */
  takeRoom(bytes: number): void {
    this.stackLeft -= bytes;
    if (this.stackLeft < 0) this.end();
  }

  /** Charges these steps, and ends the script if it has none left. */
  took(steps: number): void {
    this.steps -= steps;
    if (this.steps < 0) this.end();
  }

  /** Counts the steps for reading or copying this number of bytes. */
  worked(bytes: number): void {
    this.steps -= Math.floor(bytes / bytesPerStep);
    if (this.steps < 0) this.end();
  }

  /** Call before creating a string of `bytes` characters. `size` is the memory to charge for it. */
  making(bytes: number, size = sizeOfString(bytes)): void {
    this.worked(bytes);
    this.bytesLeft -= bytes;
    if (bytes > stringBytesMax || this.bytesLeft < 0) throw this.outOfMemory();
    this.budget.allocate(size);
  }

  /** Like making(), for a part of a result. It counts the work, but charges no memory. */
  makingPart(bytes: number): void {
    this.making(bytes, 0);
  }

  /** Call while the parts of a string are collected, before V8 refuses to join them. */
  checkLength(length: number): void {
    if (length > stringBytesMax && this.isBounded) throw this.outOfMemory();
  }

  /** Counts the work of comparing a value with another one, or with the keys of a table. */
  comparing(value: Value): void {
    if (typeof value === 'string' && value.length > shortComparisonMax) {
      this.budget.work(value.length / copiedBytesPerStep);
    }
  }

  /** Does the same as numberOf(), and counts the work for a string. */
  toNumber(value: Value): number | null {
    if (typeof value === 'string') this.budget.work(value.length / comparedBytesPerStep);
    return numberOf(value);
  }

  /** Like Table.nextPosition(), but charges for the removed keys that it skips. */
  nextPosition(table: Table, from: number): number {
    const position = table.nextPosition(from);
    if (position === from) return position;
    const passed = (position < 0 ? table.positionCount : position) - from;
    if (passed > 0) this.budget.work(passed / comparedBytesPerStep);
    return position;
  }

  /** True if the current call is a statement, so that nothing keeps its results. */
  get discardsResults(): boolean {
    return this.site >= 0 && this.areStatements[this.site] === true;
  }

  /** Creates an error that begins with the position in the script, if there is one. */
  fault(text: string, site = this.site): LuaError {
    if (site >= 0) this.site = site;
    return new LuaError(`${this.locationText(site)}${text}`);
  }

  /** Like fault(), for a limit that Redis doesn't have. */
  limitFault(text: string): LuaError {
    this.budget.noteScriptLimit(`ERR ${text}`);
    return this.fault(text);
  }

  /** Creates a stack overflow error, which the caller throws. */
  overflow(detail = ''): StackOverflow {
    const text = `${this.locationText()}stack overflow${detail}`;
    this.budget.noteScriptLimit(`ERR ${text}`);
    return new StackOverflow(text);
  }

  private outOfMemory(): LuaError {
    this.budget.noteScriptLimit(`ERR ${notEnoughMemory}`);
    return new LuaError(notEnoughMemory);
  }

  locationText(site = this.site): string {
    const location = this.locations[site];
    return location === undefined ? '' : `${location.chunk}:${location.line}: `;
  }

  /**
   * Creates an error such as "attempt to index local 'x' (a nil value)". `operand` selects which of
   * the site's operands to name, and -1 names none.
   */
  misuse(what: string, value: Value, site: number, operand: number): LuaError {
    const name = this.locations[site]?.names[operand] ?? '';
    const type = typeName(value);
    const called = name === '' ? `a ${type} value` : `${name} (a ${type} value)`;
    return this.fault(`attempt to ${what} ${called}`, site);
  }

  metaOf(value: Value): Table | null {
    if (value instanceof Table) return value.meta;
    return typeof value === 'string' ? this.strings : null;
  }

  metamethod(value: Value, event: string): Value {
    return this.metaOf(value)?.get(event);
  }

  /** Returns the function that runs when the value is called. */
  callee(value: Value, site: number): LuaFunction {
    this.site = site;
    if (typeof value === 'function') return value as LuaFunction;
    const method = this.metamethod(value, '__call');
    if (typeof method !== 'function') throw this.misuse('call', value, site, 0);
    return native(
      (...given) => {
        const { stackLeft } = this;
        this.passingOn(given);
        const results = method(value, ...given);
        this.stackLeft = stackLeft;
        return results;
      },
      [method, value],
    );
  }

  /** Does the same as callee(), for a caller that can wait while the function is paused. */
  pausing(value: Value, site: number): Pausing {
    const called = this.callee(value, site);
    if (typeof value === 'function') return called.pausing ?? called;
    const { pausing } = this.metamethod(value, '__call') as LuaFunction;
    return pausing == null ? called : (...given) => pausing(value, ...given);
  }

  /**
   * Runs a call to completion for a caller that can't pause: a library function, a metamethod, or a
   * chunk that doesn't use coroutines. Yielding is an error there.
   */
  unpaused(given: Paused | Results): Results {
    if (!isPaused(given)) return given;
    const { done, value } = given.next(none);
    if (done === true) return value;
    throw new LuaError('attempt to yield across metamethod/C-call boundary');
  }

  /** Calls a function from a library. Such a call has no position in the script. */
  call(value: Value, ...given: readonly Value[]): Results {
    const { site, frame } = this;
    this.hold(given);
    const results = this.callee(value, -1)(...given);
    this.frame = frame;
    this.site = site;
    return results;
  }

  /** Calls a metamethod. */
  private answer(method: Value, ...given: readonly Value[]): Results {
    const { stackLeft, frame } = this;
    this.takeRoom(metamethodBytes);
    this.hold(given);
    const results = this.callee(method, this.site)(...given);
    this.frame = frame;
    this.stackLeft = stackLeft;
    return results;
  }

  /** The name by which the script called the running function. */
  get calledAs(): { readonly name: string; readonly isMethod: boolean } {
    const [, kind, name = '?'] =
      /^(\w+) '(.*)'$/s.exec(this.locations[this.site]?.names[0] ?? '') ?? [];
    return { name, isMethod: kind === 'method' };
  }

  index(table: Value, key: Value, site = this.site): Value {
    this.comparing(key);
    let from = table;
    for (let depth = 0; depth < metaMax; depth++) {
      if (from instanceof Table) {
        const value = from.get(key);
        if (value !== undefined || from.meta === null) return value;
      }
      const method = this.metamethod(from, '__index');
      if (method === undefined) {
        if (from instanceof Table) return undefined;
        throw this.misuse('index', from, site, depth === 0 ? 0 : -1);
      }
      if (typeof method === 'function') {
        this.site = site;
        return first(this.answer(method, from, key));
      }
      from = method;
    }
    throw this.fault('loop in gettable', site);
  }

  put(table: Value, key: Value, value: Value, site = this.site): void {
    let into = table;
    for (let depth = 0; depth < metaMax; depth++) {
      const method = this.metamethod(into, '__newindex');
      if (into instanceof Table && (method === undefined || into.get(key) !== undefined)) {
        return this.putRaw(into, key, value, site);
      }
      if (method === undefined) throw this.misuse('index', into, site, depth === 0 ? 0 : -1);
      if (typeof method === 'function') {
        this.site = site;
        return void this.answer(method, into, key, value);
      }
      into = method;
    }
    throw this.fault('loop in settable', site);
  }

  /**
   * Call before changing a fixed table. If it belongs to the running function library, it becomes
   * writable until the call ends. Otherwise, this throws.
   */
  release(table: Table, site = this.site): void {
    if (this.library?.releases(table) === true) return;
    throw this.fault('Attempt to modify a readonly table', site);
  }

  /** Writes to a table without calling its metamethods. */
  putRaw(table: Table, key: Value, value: Value, site = this.site): void {
    if (table.isFixed) this.release(table, site);
    if (key === undefined) throw this.fault('table index is nil', site);
    if (Number.isNaN(key)) throw this.fault('table index is NaN', site);
    this.comparing(key);
    const grown = table.set(key, value);
    if (grown === 0) {
      if (this.isCounted && !isImmediate(value)) this.budget.allocate(sizes.string);
      return;
    }
    this.budget.allocate(grown);
    const { length } = table.list;
    const isFull = length > elementsMax || table.positionCount - length > fieldsMax;
    if (isFull && this.isBounded) throw new ScriptEnd('a table of the script is too large');
  }

  arithmetic(
    event: string,
    a: Value,
    b: Value,
    site: number,
    compute: (a: number, b: number) => number,
  ): Value {
    const left = this.toNumber(a);
    const right = this.toNumber(b);
    if (left !== null && right !== null) return compute(left, right);
    const method = this.metamethod(a, event) ?? this.metamethod(b, event);
    if (method === undefined) {
      const at = left === null ? 0 : 1;
      throw this.misuse('perform arithmetic on', at === 0 ? a : b, site, at);
    }
    this.site = site;
    return first(this.answer(method, a, b));
  }

  isLess(a: Value, b: Value, site: number): boolean {
    const method = this.comparison('__lt', a, b);
    if (method === undefined) throw this.incomparable(a, b, site);
    this.site = site;
    return isTrue(first(this.answer(method, a, b)));
  }

  isLessOrEqual(a: Value, b: Value, site: number): boolean {
    const method = this.comparison('__le', a, b);
    if (method === undefined) {
      if (this.comparison('__lt', b, a) === undefined) throw this.incomparable(a, b, site);
      return !this.isLess(b, a, site);
    }
    this.site = site;
    return isTrue(first(this.answer(method, a, b)));
  }

  private comparison(event: string, a: Value, b: Value): Value {
    if (typeName(a) !== typeName(b)) return undefined;
    const method = this.metamethod(a, event);
    return method === this.metamethod(b, event) ? method : undefined;
  }

  private incomparable(a: Value, b: Value, site: number): LuaError {
    const left = typeName(a);
    const right = typeName(b);
    const what = left === right ? `two ${left} values` : `${left} with ${right}`;
    return this.fault(`attempt to compare ${what}`, site);
  }

  areEqual(a: Value, b: Value): boolean {
    if (!(a instanceof Table && b instanceof Table)) return false;
    const method = a.meta?.get('__eq');
    if (method === undefined || method !== b.meta?.get('__eq')) return false;
    return isTrue(first(this.answer(method, a, b)));
  }

  /** Concatenates from right to left, as Lua does. The order only matters for metamethods. */
  concatenate(values: readonly Value[], site: number): Value {
    let text = values.at(-1);
    // V8 links the parts instead of copying them, so only the final length is charged.
    let counted = 0;
    for (let at = values.length - 2; at >= 0; at--) {
      const before = values[at];
      const left = textOf(before);
      const right = textOf(text);
      if (left !== null && right !== null) {
        this.took(concatenationSteps);
        const length = left.length + right.length;
        const size = sizeOfString(length);
        const { counts } = this;
        this.making(length, size - counted);
        // The partial result isn't in any frame, so a memory count has just missed it.
        if (this.counts !== counts) this.budget.allocate(counted);
        if (size > 0) counted = length;
        text = left + right;
        continue;
      }
      const method = this.metamethod(before, '__concat') ?? this.metamethod(text, '__concat');
      if (method === undefined) {
        const wrong = left === null ? at : at + 1;
        throw this.misuse('concatenate', left === null ? before : text, site, wrong);
      }
      this.site = site;
      text = first(this.answer(method, before, text));
      counted = 0;
    }
    return text;
  }

  lengthOf(value: Value, site: number): number {
    if (typeof value === 'string') return value.length;
    if (value instanceof Table) return value.length;
    throw this.misuse('get length of', value, site, 0);
  }

  /** Returns the iterator of a generic for loop. */
  walk([step, state, control]: readonly Value[], site: number): Walk {
    if (step === this.next && state instanceof Table && control === undefined) {
      return new TableWalk(this, state);
    }
    return new CallingWalk(this, this.callee(step, site), state, control);
  }
}

/** Stands in for everything allocated since its creation, so that memory counts include it. */
class Allocations implements Holder {
  private readonly bytesBefore: number;

  constructor(private readonly budget: Budget) {
    this.bytesBefore = budget.allocatedBytes;
  }

  get ownBytes(): number {
    return this.budget.allocatedBytes - this.bytesBefore;
  }
}

/** A generic for loop's iterator. next() returns the next values, or null at the end. */
interface Walk extends Holder {
  next(): readonly Value[] | null;
}

class TableWalk implements Walk {
  private position = 0;

  constructor(
    private readonly machine: Machine,
    private readonly table: Table,
  ) {}

  get held(): readonly Held[] {
    return [this.table];
  }

  next(): readonly Value[] | null {
    const position = this.machine.nextPosition(this.table, this.position);
    if (position < 0) return null;
    this.position = position + 1;
    return [this.table.keyAt(position), this.table.valueAt(position)];
  }
}

class CallingWalk implements Walk {
  private readonly site: number;

  constructor(
    private readonly machine: Machine,
    private readonly step: LuaFunction,
    private readonly state: Value,
    private control: Value,
  ) {
    this.site = machine.site;
  }

  get held(): readonly Held[] {
    return [this.step, this.state, this.control];
  }

  next(): readonly Value[] | null {
    // The body of the loop may have changed the position by its calls.
    this.machine.site = this.site;
    const values = all(this.step(this.state, this.control));
    this.control = values[0];
    return this.control === undefined ? null : values;
  }
}

export function isTrue(value: Value): boolean {
  return value !== undefined && value !== false;
}

/** Converts a number or a numeric string to a number. Returns null for anything else. */
export function numberOf(value: Value): number | null {
  if (typeof value === 'number') return value;
  return typeof value === 'string' ? numberOfText(value) : null;
}

/** Returns null if the value is neither a string nor a number. */
export function textOf(value: Value): string | null {
  if (typeof value === 'string') return value;
  return typeof value === 'number' ? textOfNumber(value) : null;
}

function modulo(a: number, b: number): number {
  return a - Math.floor(a / b) * b;
}

/** Creates a closure from its captured variables, which are null for a chunk's main function. */
type Maker = (captured: readonly Held[] | null) => LuaFunction;

/** Checks the stack space wherever V8 may have to parse a deeply nested function. */
function deepMaker(V: Machine, make: Maker, parserBytes: number): Maker {
  const checked =
    <Result>(run: (...given: Value[]) => Result) =>
    (...given: Value[]) => {
      const { stackLeft } = V;
      V.takeRoom(metamethodBytes + 3 * passedBytes * given.length);
      if (V.stackLeft < parserBytes) V.end();
      const results = run(...given);
      V.stackLeft = stackLeft;
      return results;
    };
  return (captured) => {
    // Skip the check for a chunk's main function. V8 has just parsed that, perhaps while no script
    // was running.
    if (captured !== null && V.stackLeft < parserBytes) V.end();
    const made = make(captured);
    const run: LuaFunction = checked(made);
    if (made.pausing !== undefined) run.pausing = checked(made.pausing);
    return run;
  };
}

/** The operations with which scripts call functions. */
function callsOf(V: Machine): Operations {
  return {
    callee: (value: Value, site: number) => {
      V.site = site;
      return typeof value === 'function' ? value : V.callee(value, site);
    },
    isPaused,
    pausing: (value: Value, site: number) => V.pausing(value, site),
    closure: (make: Maker, captured: readonly Held[]) => {
      const run = make(captured);
      const size = run.pausing === undefined ? sizes.function : sizes.routine;
      V.budget.allocate(size + captured.length * sizes.filledSlot);
      if (captured.length > 0) run.held = captured;
      return run;
    },
    deep: (make: Maker, parserBytes: number) => deepMaker(V, make, parserBytes),
    cell: (value: Value) => new Cell(value, V.library?.isLoaded === false),
    assigning: (cell: Cell) => V.library?.assigning(cell),
    listed: (values: readonly Held[]) => V.listed(values),
    joined: (values: Value[], results: Results) => V.joined(values, results),
    spread: (results: Results, site: number) => V.spread(results, site),
    wipe: () => 0,
    pausable: (pausing: Pausing) => {
      V.steps -= pausableSteps;
      const run: LuaFunction = (...given) => V.unpaused(pausing(...given));
      run.pausing = pausing;
      return run;
    },
    at: (site: number, value: Results) => {
      V.site = site;
      return value;
    },
  };
}

function chargedPower(machine: Machine, base: number, exponent: number): number {
  const quick = quickPower(base, exponent);
  if (quick !== null) return quick;
  machine.took(slowPowerSteps);
  return slowPower(base, exponent);
}

/** Below `Level.evenPowerCosts`, all integer powers of integers are free, however slow they are. */
function legacyPower(machine: Machine, base: number, exponent: number): number {
  const isFree =
    exponent === 2 || exponent === 0.5 || (Number.isInteger(exponent) && Number.isInteger(base));
  if (!isFree) machine.took(elementarySteps);
  return pow(base, exponent);
}

/**
 * The arithmetic operations are written out one by one. If one helper created them all, V8 would
 * optimize them as a single function, instead of specializing each.
 */
function arithmeticOf(V: Machine): Operations {
  const power = (a: number, b: number) =>
    V.level >= Level.evenPowerCosts ? chargedPower(V, a, b) : legacyPower(V, a, b);
  return {
    add: (a: Value, b: Value, site: number): Value =>
      typeof a === 'number' && typeof b === 'number'
        ? a + b
        : V.arithmetic('__add', a, b, site, (x, y) => x + y),
    sub: (a: Value, b: Value, site: number): Value =>
      typeof a === 'number' && typeof b === 'number'
        ? a - b
        : V.arithmetic('__sub', a, b, site, (x, y) => x - y),
    mul: (a: Value, b: Value, site: number): Value =>
      typeof a === 'number' && typeof b === 'number'
        ? a * b
        : V.arithmetic('__mul', a, b, site, (x, y) => x * y),
    div: (a: Value, b: Value, site: number): Value =>
      typeof a === 'number' && typeof b === 'number'
        ? a / b
        : V.arithmetic('__div', a, b, site, (x, y) => x / y),
    mod: (a: Value, b: Value, site: number): Value =>
      typeof a === 'number' && typeof b === 'number'
        ? modulo(a, b)
        : V.arithmetic('__mod', a, b, site, modulo),
    pow: (a: Value, b: Value, site: number): Value => V.arithmetic('__pow', a, b, site, power),
    minus: (a: Value, site: number): Value =>
      typeof a === 'number' ? -a : V.arithmetic('__unm', a, a, site, (value) => -value),
  };
}

function comparisonsOf(V: Machine): Operations {
  const lt = (a: Value, b: Value, site: number): boolean => {
    if (typeof a === 'number' && typeof b === 'number') return a < b;
    if (typeof a !== 'string' || typeof b !== 'string') return V.isLess(a, b, site);
    V.comparing(a.length < b.length ? a : b);
    return a < b;
  };
  const le = (a: Value, b: Value, site: number): boolean => {
    if (typeof a === 'number' && typeof b === 'number') return a <= b;
    if (typeof a !== 'string' || typeof b !== 'string') return V.isLessOrEqual(a, b, site);
    return !lt(b, a, site);
  };
  return {
    eq: (a: Value, b: Value) => {
      if (typeof a === 'string' && typeof b === 'string' && a.length === b.length) V.comparing(a);
      return a === b || (typeof a === 'object' && V.areEqual(a, b));
    },
    lt,
    le,
    gt: (a: Value, b: Value, site: number) => lt(b, a, site),
    ge: (a: Value, b: Value, site: number) => le(b, a, site),
  };
}

/** The operations by the names that the compiler uses. */
function operationsOf(V: Machine): Operations {
  return {
    none,
    all,
    first,
    isTrue,
    ...arithmeticOf(V),
    ...comparisonsOf(V),
    concat: (values: readonly Value[], site: number) => V.concatenate(values, site),
    length: (value: Value, site: number) => V.lengthOf(value, site),
    index: (table: Value, key: Value, site: number) => V.index(table, key, site),
    put: (table: Value, key: Value, value: Value, site: number) => V.put(table, key, value, site),
    ...callsOf(V),
    walk: (given: readonly Value[], site: number) => V.walk(given, site),
    bound: (value: Value, what: string, site: number) => {
      const number = V.toNumber(value);
      if (number !== null) return number;
      const called = what === 'initial' ? 'initial value' : what;
      throw V.fault(`'for' ${called} must be a number`, site);
    },
    filling: () => new Filling(V),
    table: (list: readonly Value[], pairs: Value[], site: number) => {
      V.steps -= tableSteps;
      V.budget.allocate(sizes.table + (list.length + pairs.length / 2) * sizes.filledSlot);
      const table = new Table(list.length === 0 ? [] : list.slice());
      V.library?.created(table);
      if (list.length > shortListMax && V.isBounded) {
        V.budget.work(list.length / copiedValuesPerStep);
      }
      if (pairs.length === 0 || table.adopt(pairs)) return table;
      const { frame } = V;
      V.hold(table);
      V.listed(pairs);
      for (let at = 0; at < pairs.length; at += 2) {
        V.putRaw(table, pairs[at], pairs[at + 1], site);
      }
      V.frame = frame;
      return table;
    },
  };
}
