/**
 * Wraps library functions written in TypeScript as Lua functions that count their steps and stack.
 */
import type { Machine } from '../machine.js';
import { Table } from '../table.js';
import { native, type Results, type Value } from '../value.js';
import { Arguments } from './arguments.js';

/** Steps that each call costs, because it takes as long as several operations. */
const callSteps = 10;
/** Stack space for the function and what it may call. Lua limits the depth of such calls too. */
const callBytes = 1500;
/** Stack space for each argument, which is passed through several functions. */
const argumentBytes = 32;
/** Maximum number of results, because all of them may become arguments of the next call. */
const resultsMax = 8000;

export type Functions = Readonly<Record<string, (given: Arguments) => Results>>;

/** Adds the functions to a table by their names. */
export function define(machine: Machine, into: Table, functions: Functions): void {
  for (const [name, run] of Object.entries(functions)) {
    const called = native((...values) => {
      machine.took(callSteps);
      const { stackLeft, frame } = machine;
      machine.takeRoom(callBytes + argumentBytes * values.length);
      const results = run(new Arguments(machine, values));
      machine.stackLeft = stackLeft;
      // Skip the store if possible: V8's write barrier is slow, and few functions change the frame.
      if (machine.frame !== frame) machine.frame = frame;
      if (!Array.isArray(results)) return results;
      if (results.length > resultsMax) throw machine.overflow(' (too many results)');
      return machine.listed(results);
    });
    into.set(name, called);
  }
}

export function libraryOf(
  machine: Machine,
  functions: Functions,
  constants: Readonly<Record<string, Value>> = {},
): Table {
  const table = new Table();
  define(machine, table, functions);
  for (const [name, value] of Object.entries(constants)) table.set(name, value);
  return table;
}
