/** The library `table`. */
import { type Machine, noSite, textOf } from '../machine.js';
import { sizes } from '../sizes.js';
import type { Table } from '../table.js';
import { first, none, type Results, typeName, type Value } from '../value.js';
import type { Arguments } from './arguments.js';
import type { Functions } from './library.js';

function concat(given: Arguments): Results {
  const table = given.table(1);
  const between = given.string(2, '');
  const [from, to] = [given.int32(3, 1), given.int32(4, table.length)];
  const parts: string[] = [];
  let bytes = 0;
  for (let at = from; at <= to; at++) {
    if (--given.machine.steps < 0) given.machine.end();
    const value = table.get(at);
    const text = textOf(value);
    if (text === null) {
      const what = `invalid value (${typeName(value)}) at index ${at} in table for 'concat'`;
      throw given.machine.fault(what);
    }
    parts.push(text);
    bytes += text.length + between.length;
  }
  given.machine.making(bytes);
  return parts.join(between);
}

/**
 * Implements table.insert(). Here and in remove(), shifting an element counts as copying 8 bytes.
 */
function insert(given: Arguments): Results {
  const { machine } = given;
  const table = given.table(1);
  let end = table.length + 1;
  if (given.count === 2) machine.putRaw(table, end, given.values[1]);
  else if (given.count === 3) {
    const at = given.int32(2);
    end = Math.max(end, at);
    machine.worked(Math.max(0, end - at) * 8);
    for (let position = end; position > at; position--) {
      machine.putRaw(table, position, table.get(position - 1));
    }
    machine.putRaw(table, at, given.values[2]);
  } else throw machine.fault("wrong number of arguments to 'insert'");
  return none;
}

function remove(given: Arguments): Results {
  const { machine } = given;
  const table = given.table(1);
  const end = table.length;
  const at = given.int32(2, end);
  if (at < 1 || at > end) return none;
  const removed = table.get(at);
  machine.worked((end - at) * 8);
  for (let position = at; position < end; position++)
    machine.putRaw(table, position, table.get(position + 1));
  machine.putRaw(table, end, undefined);
  return removed;
}

/** The stack space for each level of recursion in merged(). */
const halvingBytes = 400;

/**
 * Merge sort, which makes the same comparisons on every node, even if the function does not define
 * an order.
 */
function merged(values: readonly Value[], isLess: (a: Value, b: Value) => boolean): Value[] {
  if (values.length < 2) return [...values];
  const middle = values.length >>> 1;
  const left = merged(values.slice(0, middle), isLess);
  const right = merged(values.slice(middle), isLess);
  const all: Value[] = [];
  let [l, r] = [0, 0];
  while (l < left.length && r < right.length) {
    all.push(isLess(right[r], left[l]) ? right[r++] : left[l++]);
  }
  while (l < left.length) all.push(left[l++]);
  while (r < right.length) all.push(right[r++]);
  return all;
}

function sort(given: Arguments): Results {
  const { machine } = given;
  const table = given.table(1);
  const by = given.values[1] === undefined ? null : given.function(2);
  const isLess = (a: Value, b: Value) => {
    if (--machine.steps < 0) machine.end();
    if (by !== null) {
      const answer = first(by(a, b));
      return answer !== undefined && answer !== false;
    }
    const [left, right] = [typeof a, typeof b];
    const isPlain = left === right && (left === 'number' || left === 'string');
    machine.comparing(a);
    return isPlain ? (a as number) < (b as number) : machine.isLess(a, b, noSite);
  };
  machine.takeRoom(halvingBytes * Math.ceil(Math.log2(table.length + 1)));
  machine.budget.need(table.length * sizes.filledSlot);
  const values = Array.from({ length: table.length }, (_, at) => table.get(at + 1));
  // The script's comparison function may empty the table or start another sort, so this copy of the
  // values has to count toward the script's memory by itself.
  machine.hold(machine.listed(values));
  for (const [at, value] of merged(values, isLess).entries()) machine.putRaw(table, at + 1, value);
  return none;
}

/** Calls the function for each element until it returns a value. */
function forEach(machine: Machine, table: Table, run: Value, onlyList: boolean): Results {
  const last = onlyList ? table.length : Number.POSITIVE_INFINITY;
  for (let position = machine.nextPosition(table, 0); position >= 0 && position < last; ) {
    const answer = first(machine.call(run, table.keyAt(position), table.valueAt(position)));
    if (answer !== undefined) return answer;
    position = machine.nextPosition(table, position + 1);
  }
  return none;
}

/** Implements table.maxn(), which returns the highest positive numeric key, or 0. */
function greatest(machine: Machine, table: Table): number {
  machine.budget.work(table.positionCount);
  let highestKey = 0;
  for (
    let position = table.nextPosition(0);
    position >= 0;
    position = table.nextPosition(position + 1)
  ) {
    const key = table.keyAt(position);
    if (typeof key === 'number') highestKey = Math.max(highestKey, key);
  }
  return highestKey;
}

export function tableFunctions(machine: Machine): Functions {
  return {
    concat,
    insert,
    remove,
    sort,
    maxn: (given) => greatest(machine, given.table(1)),
    getn: (given) => given.table(1).length,
    foreach: (given) => forEach(machine, given.table(1), given.function(2), false),
    foreachi: (given) => forEach(machine, given.table(1), given.function(2), true),
    setn: () => {
      throw machine.fault("'setn' is obsolete");
    },
  };
}
