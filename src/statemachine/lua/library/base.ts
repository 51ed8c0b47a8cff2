/** Lua's global functions, such as pcall(), pairs(), tostring() and load(). */
import { Level } from '../../../levels.js';
import { SyntaxFault } from '../lexer.js';
import { type Machine, textOf } from '../machine.js';
import { sizeOfSource, sizeOfString, sizes } from '../sizes.js';
import { Table } from '../table.js';
import {
  all,
  first,
  LuaError,
  native,
  none,
  Opaque,
  type Results,
  typeName,
  type Value,
} from '../value.js';
import { Arguments } from './arguments.js';
import type { Functions } from './library.js';

const loadStepsPerByte = 10;
const workBytesPerValue = 8;

/**
 * Makes up the addresses that tostring() shows for tables and functions. They are numbered in the
 * order in which the script asks for them, so they are the same on every node.
 */
export class Names {
  private known = new WeakMap<object, string>();
  private count = 0;

  begin(): void {
    if (this.count > 0) this.known = new WeakMap();
    this.count = 0;
  }

  of(value: object): string {
    // Multiples of 32 look like aligned addresses.
    const name = this.known.get(value) ?? `0x${(++this.count * 32).toString(16).padStart(8, '0')}`;
    this.known.set(value, name);
    return name;
  }
}

function select(given: Arguments): Results {
  const { values } = given;
  if (values[0] === '#') return values.length - 1;
  const at = given.int32(1);
  if (at === 0 || at < -(values.length - 1)) throw given.fault(1, 'index out of range');
  // A negative index counts from the end, in Lua as in slice().
  return values.slice(at);
}

/** Steps for compiling the shortest chunk. */
const loadSteps = 5000;
/** Stack space for compiling a chunk with the maximum number of nested levels. */
const loadBytes = 200_000;
/**
 * The stack space that V8 can always use to parse the JavaScript for a chunk from load(). Our own
 * compiler has finished by then, so its `loadBytes` are free again. The rest comes from the margin
 * beyond the 400 KB that scripts may use. At startup, checkStack() makes sure that this margin is
 * at least 200 KB.
 */
const parserBytesMin = loadBytes + 150_000;
/** Steps for throwing and catching an error. */
const caughtSteps = 200;
/** How often xpcall() calls a handler that keeps failing. Lua gives up at about the same depth. */
const handlerCallsMax = 200;
/** The most values that unpack() may return. */
const unpackedMax = 8000;
/** The maximum length of a chunk's name in runtime errors and in syntax errors. */
const nameBytes = { running: 60, compiling: 80 } as const;

export function unpack(given: Arguments): Results {
  const table = given.table(1);
  const from = given.int32(2, 1);
  const to = given.int32(3, table.length);
  if (to - from >= unpackedMax) throw given.machine.fault('too many results to unpack');
  const values: Value[] = [];
  for (let at = from; at <= to; at++) values.push(table.get(at));
  given.machine.worked(values.length * workBytesPerValue);
  return values;
}

const digitValues = '0123456789abcdefghijklmnopqrstuvwxyz';
const wholeNumeral = /^[ \t\n\v\f\r]*([+-]?)([0-9a-z]*)[ \t\n\v\f\r]*(.?)/s;
const wordMax = 2n ** 64n - 1n;

function toNumber(given: Arguments): Results {
  const base = given.int32(2, 10);
  if (base === 10) return given.machine.toNumber(given.any(1)) ?? undefined;
  const text = given.string(1).toLowerCase();
  given.machine.budget.work(text.length);
  if (base < 2 || base > 36) throw given.fault(2, 'base out of range');
  const [, sign, written, rest] = wholeNumeral.exec(text.split('\0', 1)[0]!)!;
  const digits = base === 16 ? written!.replace(/^0x(?=[0-9a-f])/, '') : written!;
  if (digits === '' || rest !== '') return undefined;
  let value = 0n;
  for (const char of digits) {
    const digit = digitValues.indexOf(char);
    if (digit < 0 || digit >= base) return undefined;
    value = value * BigInt(base) + BigInt(digit);
    if (value > wordMax) value = wordMax + 1n;
  }
  // Does the same as strtoul(): the result has 64 bits without a sign, even for negative input.
  if (value > wordMax) return Number(wordMax);
  return Number(sign === '-' ? BigInt.asUintN(64, -value) : value);
}

function setMeta(given: Arguments): Results {
  const table = given.table(1);
  const meta = given.values[1];
  if (given.count < 2 || (meta !== undefined && !(meta instanceof Table))) {
    throw given.fault(2, 'nil or table expected');
  }
  if (table.isFixed) given.machine.release(table);
  if (table.meta?.get('__metatable') !== undefined) {
    throw given.machine.fault('cannot change a protected metatable');
  }
  table.meta = (meta as Table | undefined) ?? null;
  return table;
}

/**
 * Runs a function like pcall(). It only catches Lua errors, so the exception for exceeding a limit
 * (ScriptEnd) still stops the script.
 */
export function guarded(
  machine: Machine,
  run: () => Results,
  caught: (value: Value) => Results,
): Results {
  const { stackLeft, site, frame } = machine;
  try {
    return machine.joined([true], run());
  } catch (error) {
    if (!(error instanceof LuaError)) throw error;
    machine.steps -= caughtSteps;
    const { value } = error;
    machine.frame = frame;
    machine.hold(value);
    machine.budget.allocate(typeof value === 'string' ? sizeOfString(value.length) : sizes.table);
    machine.stackLeft = stackLeft;
    machine.site = site;
    return machine.joined([false], caught(value));
  }
}

/** Calls xpcall()'s handler. As in Lua, an error in the handler is passed to the handler again. */
function handleError(machine: Machine, handler: Value, error: Value): Results {
  if (machine.level < Level.guardedErrorHandlers) return machine.call(handler, error);
  let newest = error;
  for (let calls = 0; calls < handlerCallsMax; calls++) {
    const call = () => machine.call(handler, newest);
    const [isDone, result] = all(guarded(machine, call, (value) => value));
    if (isDone === true) return result;
    newest = result;
  }
  return 'error in error handling';
}

/** Returns a chunk's name as Lua's error messages show it, truncated to Lua's buffer size. */
function chunkName(given: string, bytes: number): string {
  if (given.startsWith('=')) return given.slice(1, bytes);
  if (given.startsWith('@')) {
    const file = given.slice(1);
    const fileBytesMax = bytes - " '...' ".length - 1;
    return file.length > fileBytesMax ? `...${file.slice(-fileBytesMax)}` : file;
  }
  const line = given.split(/[\r\n]/, 1)[0]!.slice(0, bytes - ' [string "..."] '.length - 1);
  return `[string "${line}${line === given ? '' : '...'}"]`;
}

/** Functions that throw and catch errors. */
function errorFunctions(machine: Machine): Functions {
  return {
    assert: (given) => {
      const value = given.any(1);
      if (value !== undefined && value !== false) return given.values;
      throw machine.fault(given.string(2, 'assertion failed!').split('\0', 1)[0]!);
    },
    error: (given) => {
      const [value] = given.values;
      const level = given.int32(2, 1);
      const text = textOf(value);
      if (text === null || level <= 0) throw new LuaError(value);
      // There is no list of callers, so only the position of this call is known.
      throw new LuaError(level === 1 ? machine.locationText() + text : text);
    },
    pcall: (given) => {
      const run = given.any(1);
      const call = () => machine.call(run, ...given.values.slice(1));
      return guarded(machine, call, (value) => value);
    },
    xpcall: (given) => {
      const handler = given.any(2);
      const call = () => machine.call(given.any(1));
      return guarded(machine, call, (value) => handleError(machine, handler, value));
    },
  };
}

/** Functions that access tables without their metamethods, and those for metatables. */
function rawFunctions(machine: Machine): Functions {
  return {
    rawget: (given) => {
      machine.comparing(given.values[1]);
      return given.table(1).get(given.any(2));
    },
    rawequal: (given) => {
      machine.comparing(given.values[1]);
      return given.any(1) === given.any(2);
    },
    rawset: (given) => {
      machine.putRaw(given.table(1), given.any(2), given.any(3));
      return given.values[0];
    },
    getmetatable: (given) => {
      const meta = machine.metaOf(given.any(1));
      return meta?.get('__metatable') ?? meta ?? undefined;
    },
    setmetatable: setMeta,
  };
}

/** Defines next(), and returns pairs() and ipairs(). */
function walkFunctions(machine: Machine, globals: Table): Functions {
  const next = native((...values) => {
    const table = new Arguments(machine, values).table(1);
    const from = table.positionAfter(values[1]);
    if (from < 0) throw machine.fault("invalid key to 'next'");
    const position = machine.nextPosition(table, from);
    return position < 0 ? undefined : [table.keyAt(position), table.valueAt(position)];
  });
  machine.next = next;
  globals.set('next', next);
  const listStep = native((table, before) => {
    let index = before as number;
    // A script may call this function itself, with any arguments.
    if (machine.isBounded && !(table instanceof Table && Number.isInteger(before))) {
      const given = new Arguments(machine, [table, before]);
      index = given.integer(2);
      given.table(1);
    }
    const at = index + 1;
    const value = (table as Table).get(at);
    return value === undefined ? none : [at, value];
  });
  return {
    pairs: (given) => [next, given.table(1), undefined],
    ipairs: (given) => [listStep, given.table(1), 0],
  };
}

function loadText(machine: Machine, globals: Table, source: string, name: string): Results {
  const named = name.split('\0', 1)[0]!;
  const chunk = chunkName(named, nameBytes.running);
  machine.took(loadSteps + loadStepsPerByte * source.length);
  machine.takeRoom(loadBytes);
  machine.keep(sizeOfSource(source));
  if (source.startsWith('\x1b')) return [undefined, `${chunk}: bad header in precompiled chunk`];
  try {
    return machine.compile(source, chunk, globals, 'script', parserBytesMin + machine.stackLeft);
  } catch (error) {
    if (!(error instanceof SyntaxFault)) throw error;
    const where = `${chunkName(named, nameBytes.compiling)}:${error.line}`;
    return [undefined, `${where}: ${error.message}`];
  }
}

/**
 * Implements load(), which compiles the pieces that a function returns until it returns nil. An
 * error in that function is returned as the second result, like a syntax error.
 */
function load(given: Arguments, globals: Table): Results {
  const { machine } = given;
  const read = given.function(1);
  const name = given.string(2, '=(load)');
  const [isRead, source] = all(
    guarded(
      machine,
      () => {
        const pieces: string[] = [];
        machine.hold(pieces);
        for (let length = 0; ; ) {
          const piece = first(machine.call(read));
          const text = piece === undefined ? '' : textOf(piece);
          if (text === '') return pieces.join('');
          if (text === null) throw machine.fault('reader function must return a string');
          machine.making(text.length);
          length += text.length;
          machine.checkLength(length);
          pieces.push(text);
        }
      },
      (value) => value,
    ),
  );
  return isRead === true ? loadText(machine, globals, source as string, name) : [undefined, source];
}

export function baseFunctions(machine: Machine, globals: Table, names: Names): Functions {
  const text = (value: Value): Value => {
    const method = machine.metamethod(value, '__tostring');
    if (method !== undefined) return all(machine.call(method, value))[0];
    const plain = textOf(value);
    if (plain !== null) return plain;
    if (value instanceof Opaque) return 'userdata: (nil)';
    if (typeof value === 'object') return `${typeName(value)}: ${names.of(value)}`;
    return typeof value === 'function' ? `function: ${names.of(value)}` : String(value ?? 'nil');
  };
  return {
    ...errorFunctions(machine),
    ...rawFunctions(machine),
    ...walkFunctions(machine, globals),
    type: (given) => typeName(given.any(1)),
    tostring: (given) => text(given.any(1)),
    tonumber: toNumber,
    select,
    unpack,
    load: (given) => load(given, globals),
    loadstring: (given) => {
      const source = given.string(1);
      return loadText(machine, globals, source, given.string(2, source));
    },
    collectgarbage: () => 0,
    gcinfo: () => [0, 0],
  };
}
