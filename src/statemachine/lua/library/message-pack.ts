/** The library `cmsgpack`, which encodes values as MessagePack. */
import type { Machine } from '../machine.js';
import { sizes } from '../sizes.js';
import { Table } from '../table.js';
import type { Results, Value } from '../value.js';
import type { Arguments } from './arguments.js';
import { floatAt, floatBytes, integerAt, integerBytes } from './binary.js';
import { GrowingText } from './growing-text.js';
import type { Functions } from './library.js';

const depthMax = 16;
/** Maximum depth of nested tables when reading. Packed values are never that deep. */
const readDepthMax = 200;

const byte = (code: number) => String.fromCharCode(code);

/**
 * Returns the header for a string, array or map of this length, in its shortest form. Each form
 * gives its maximum length, its type byte, and how many bytes the length takes.
 */
function headed(
  length: number,
  forms: readonly (readonly [most: number, head: number, bytes: number])[],
) {
  const [, head, bytes] = forms.find(([most]) => length <= most)!;
  return bytes === 0 ? byte(head | length) : byte(head) + integerBytes(length, bytes);
}

function packedNumber(value: number): string {
  if (!Number.isInteger(value) || Math.abs(value) >= 2 ** 63) {
    return Math.fround(value) === value
      ? byte(0xca) + floatBytes(value, 4)
      : byte(0xcb) + floatBytes(value, 8);
  }
  if (value >= 0) {
    if (value <= 0x7f) return byte(value);
    if (value <= 0xff) return byte(0xcc) + integerBytes(value, 1);
    if (value <= 0xffff) return byte(0xcd) + integerBytes(value, 2);
    return value <= 0xffffffff
      ? byte(0xce) + integerBytes(value, 4)
      : byte(0xcf) + integerBytes(value, 8);
  }
  if (value >= -32) return byte(0x100 + value);
  if (value >= -0x80) return byte(0xd0) + integerBytes(value, 1);
  if (value >= -0x8000) return byte(0xd1) + integerBytes(value, 2);
  return value >= -0x80000000
    ? byte(0xd2) + integerBytes(value, 4)
    : byte(0xd3) + integerBytes(value, 8);
}

function isList(table: Table): boolean {
  let count = 0;
  let highestKey = 0;
  for (
    let position = table.nextPosition(0);
    position >= 0;
    position = table.nextPosition(position + 1)
  ) {
    const key = table.keyAt(position);
    if (typeof key !== 'number' || key <= 0 || !Number.isInteger(key)) return false;
    highestKey = Math.max(highestKey, key);
    count++;
  }
  return highestKey === count;
}

function packed(machine: Machine, growing: GrowingText, value: Value, depth: number): string {
  if (--machine.steps < 0) machine.end();
  if (typeof value === 'boolean') return byte(value ? 0xc3 : 0xc2);
  if (typeof value === 'number') return growing.add(packedNumber(value));
  if (typeof value === 'string') {
    const head = headed(value.length, [
      [31, 0xa0, 0],
      [0xff, 0xd9, 1],
      [0xffff, 0xda, 2],
      [0xffffffff, 0xdb, 4],
    ]);
    return growing.add(head + value);
  }
  // Values without an encoding, and tables that are nested too deeply, become nil.
  if (!(value instanceof Table) || depth === depthMax) return byte(0xc0);
  const parts: string[] = [];
  machine.budget.work(value.positionCount);
  const list = isList(value);
  let count = 0;
  for (
    let position = value.nextPosition(0);
    position >= 0;
    position = value.nextPosition(position + 1)
  ) {
    if (!list) parts.push(packed(machine, growing, value.keyAt(position), depth + 1));
    parts.push(packed(machine, growing, value.valueAt(position), depth + 1));
    count++;
  }
  const [short, head] = list ? [0x90, 0xdc] : [0x80, 0xde];
  const forms = [
    [15, short, 0],
    [0xffff, head, 2],
    [0xffffffff, head + 1, 4],
  ] as const;
  return growing.add(headed(count, forms)) + parts.join('');
}

class Unpacker {
  constructor(
    private readonly machine: Machine,
    private readonly text: string,
    public at: number,
  ) {}

  /** Consumes this many bytes and returns where they start. Throws if the input is too short. */
  private need(bytes: number): number {
    const { at } = this;
    if (at + bytes > this.text.length) throw this.machine.fault('Missing bytes in input.');
    this.at += bytes;
    return at;
  }

  private integer(bytes: number, isSigned = false): number {
    return integerAt(this.text, this.need(bytes), bytes, isSigned);
  }

  private string(length: number): string {
    const from = this.need(length);
    this.machine.making(length);
    return this.text.slice(from, from + length);
  }

  value(depth = 0): Value {
    const { machine } = this;
    if (--machine.steps < 0) machine.end();
    if (depth > readDepthMax) throw machine.limitFault('Bad data format in input.');
    const head = this.text.charCodeAt(this.need(1));
    if (head <= 0x7f) return head;
    if (head >= 0xe0) return head - 0x100;
    if (head <= 0x8f) return this.map(head & 0x0f, depth);
    if (head <= 0x9f) return this.list(head & 0x0f, depth);
    if (head <= 0xbf) return this.string(head & 0x1f);
    return this.longValue(head, depth);
  }

  private longValue(head: number, depth: number): Value {
    const size = 1 << (head & 3);
    if (head === 0xc0) return undefined;
    if (head === 0xc2 || head === 0xc3) return head === 0xc3;
    if (head === 0xca) return floatAt(this.text, this.need(4), 4);
    if (head === 0xcb) return floatAt(this.text, this.need(8), 8);
    if (head >= 0xcc && head <= 0xcf) return this.integer(size);
    if (head >= 0xd0 && head <= 0xd3) return this.integer(size, true);
    if (head >= 0xc4 && head <= 0xc6) return this.string(this.integer(size));
    if (head >= 0xd9 && head <= 0xdb) return this.string(this.integer(1 << (head - 0xd9)));
    if (head === 0xdc || head === 0xdd)
      return this.list(this.integer(head === 0xdc ? 2 : 4), depth);
    if (head === 0xde || head === 0xdf) return this.map(this.integer(head === 0xde ? 2 : 4), depth);
    throw this.machine.fault('Bad data format in input.');
  }

  /** Reads an array. */
  private list(length: number, depth: number): Table {
    this.machine.budget.allocate(sizes.table);
    const table = new Table();
    for (let at = 0; at < length; at++) {
      this.machine.budget.allocate(table.append(this.value(depth + 1)));
    }
    return table;
  }

  private map(length: number, depth: number): Table {
    this.machine.budget.allocate(sizes.table);
    const table = new Table();
    for (let left = length; left > 0; left--) {
      const key = this.value(depth + 1);
      this.machine.putRaw(table, key, this.value(depth + 1));
    }
    return table;
  }
}

/** Returns all values, or at most `limit` values from `offset` on, preceded by the next offset. */
function unpacked(given: Arguments, limit: number | null, offset: number): Results {
  const text = given.string(1);
  if (offset < 0 || limit === 0) {
    const what = `Invalid request to unpack with offset of ${offset} and limit of ${limit ?? 0}.`;
    throw given.machine.fault(what);
  }
  if (offset > text.length) {
    throw given.machine.fault(`Start offset ${offset} greater than input length ${text.length}.`);
  }
  given.machine.holdAllocations();
  const reader = new Unpacker(given.machine, text, offset);
  const values: Value[] = [];
  while (reader.at < text.length && (limit === null || values.length < limit)) {
    values.push(reader.value());
    given.machine.budget.need(values.length * sizes.filledSlot);
  }
  if (limit === null) return values;
  return [reader.at >= text.length ? -1 : reader.at, ...values];
}

export const packFunctions: Functions = {
  pack: (given) => {
    if (given.count === 0) throw given.fault(0, 'MessagePack pack needs input.');
    const growing = new GrowingText(given.machine);
    const text = given.values.map((value) => packed(given.machine, growing, value, 0)).join('');
    given.machine.making(text.length);
    return text;
  },
  unpack: (given) => unpacked(given, null, 0),
  unpack_one: (given) => unpacked(given, 1, given.integer(2, 0)),
  unpack_limit: (given) => unpacked(given, given.integer(2), given.integer(3, 0)),
};

export const packConstants = {
  _NAME: 'cmsgpack',
  _VERSION: 'lua-cmsgpack 0.4.0',
  _DESCRIPTION: 'MessagePack C implementation for Lua',
};
