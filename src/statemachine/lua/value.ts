/**
 * Represents Lua values in JavaScript. Nil is undefined, and a string has one char per byte. An
 * array is not a Lua value.
 */

export type Value = undefined | boolean | number | string | LuaFunction | LuaObject;

/** A Table, a Coroutine or an Opaque. */
export interface LuaObject {
  readonly typeName: string;
}

/** What a function returns: one value, or an array of none or several. */
export type Results = Value | readonly Value[];

export interface LuaFunction {
  (...args: Value[]): Results;
  /** The same function for callers that can wait while coroutine.yield() pauses it. */
  pausing?: Pausing;
  /** Set for functions of the libraries, which cannot be the main function of a coroutine. */
  isNative?: true;
  /** All that the function keeps alive. */
  held?: readonly Held[];
  /** See `Reachable.mark`. */
  mark?: number;
}

/** A variable that closures share, and that is assigned after its declaration. */
export class Cell {
  /** See `Reachable.mark`. */
  mark = 0;

  /**
   * `isFixed` is true if the cell belongs to a function library (FUNCTION LOAD). Its value must
   * then be saved before the next assignment, so that it can be restored after the call.
   */
  constructor(
    public value: Value,
    public isFixed: boolean,
  ) {}
}

/** An object of the runtime that keeps values alive, or takes memory of its own. */
export interface Holder {
  readonly held?: readonly Held[];
  readonly ownBytes?: number;
}

export type Held = Value | Cell | Holder | readonly Held[];

/** The frame of the caller, followed by the variables and intermediate values of a call. */
export type Frame = Held[];

/** Marks a function as part of a standard library. `held` lists the values that it keeps alive. */
export function native(run: LuaFunction, held?: readonly Held[]): LuaFunction {
  run.isNative = true;
  if (held !== undefined) run.held = held;
  return run;
}

export type Pausing = (...args: Value[]) => Paused | Results;

/** Yields the arguments of coroutine.yield() and continues with those of coroutine.resume(). */
export type Paused = Generator<readonly Value[], Results, readonly Value[]>;

/** A value that scripts can neither inspect nor create, such as cjson.null. */
export class Opaque implements LuaObject {
  constructor(readonly name: string) {}

  get typeName(): string {
    return 'userdata';
  }
}

/** The results of a function that returns no values. */
export const none: readonly Value[] = [];

export function first(results: Results): Value {
  return Array.isArray(results) ? results[0] : (results as Value);
}

export function all(results: Results): readonly Value[] {
  return Array.isArray(results) ? results : [results as Value];
}

export function typeName(value: Value): string {
  if (value === undefined) return 'nil';
  if (typeof value !== 'object') return typeof value;
  return value.typeName;
}

/** Returns the text of an error value. */
export function textOfError(value: Value): string {
  const hasText = typeof value !== 'object' && typeof value !== 'function';
  return hasText ? String(value ?? 'nil') : typeName(value);
}

/**
 * Thrown by scripts and the functions that they call. `value` is the result of pcall(). This is not
 * a subclass of Error, because a script may throw a million errors, and recording their stack
 * traces would take longer than everything else.
 */
export class LuaError {
  constructor(readonly value: Value) {}
}

/** Scripts can catch this error, as in Redis. But Redis's stack is larger, so it is a limit. */
export class StackOverflow extends LuaError {}

/** The error for a string that is too long, or for too many strings. Scripts can catch it. */
export const notEnoughMemory = 'not enough memory';

/** Ends the script. It cannot be caught by the script, because a limit was reached. */
export class ScriptEnd extends Error {}
