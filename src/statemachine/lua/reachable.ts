/** Counts the memory that a script can still reach. The README of this folder explains how. */
import { copiedBytesPerStep } from '../bytes/budget.js';
import { Coroutine } from './coroutine.js';
import type { LibraryMemory } from './library-memory.js';
import { sizeOfString, sizes } from './sizes.js';
import { Table } from './table.js';
import { Cell, type Held, type Holder, type LuaFunction, type Value } from './value.js';

const objectSteps = 4;
const lookupSteps = 2;
const stringSteps = 12;
/** V8 hashes only the length of longer strings, and so compares all that have the same one. */
const hashedLengthMax = 16_383;
const collisionBytesPerStep = 1024;
/**
 * A string counts once if it is remembered, and otherwise in each place. Beyond the first number,
 * only long ones are worth that memory. The second is half of what a Map holds.
 */
const rememberedMax = { short: 2 ** 16, long: 2 ** 23 };
const longStringMin = 256;

/**
 * Makes a string take just the memory of its characters, for all that refer to it. In V8 it may be
 * a view of a far longer one, a chain of parts, or one of many copies. Once it has been used as the
 * name of a property, it points to the one flat string with its contents.
 */
export function intern(text: string): string {
  Object.prototype.propertyIsEnumerable.call(sizes, text);
  return text;
}

/** Returns true if the value takes no memory beside its place. */
export function isImmediate(value: Value): boolean {
  if (typeof value === 'number') return value === (value | 0);
  return value === undefined || typeof value === 'boolean';
}

export class Reachable {
  bytes = 0;
  steps = 0;
  private readonly pending: Exclude<Held, undefined | boolean | number | string>[] = [];
  private readonly strings = new Map<string, string>();
  /** Number of different strings of each length above `hashedLengthMax`. */
  private readonly collisions = new Map<number, number>();

  /** `mark` must differ from those of earlier counts. The count ends early above a limit. */
  constructor(
    private readonly mark: number,
    private readonly library: LibraryMemory | null,
    private readonly bytesMax: number,
    private readonly stepsMax: number,
  ) {}

  private get isAboveLimit(): boolean {
    return this.bytes > this.bytesMax || this.steps > this.stepsMax;
  }

  count(root: Held): void {
    this.add(root);
    while (this.pending.length > 0 && !this.isAboveLimit) {
      const next = this.pending.pop()!;
      this.steps += objectSteps;
      if (next instanceof Table) this.visitTable(next);
      else if (Array.isArray(next)) this.visitList(next);
      else if (typeof next === 'function') this.visitFunction(next);
      else if (next instanceof Cell) this.add(next.value);
      else {
        const { held, ownBytes = 0 } = next as Holder;
        this.bytes += ownBytes;
        this.add(held);
      }
    }
  }

  private add(value: Held): void {
    this.steps++;
    if (typeof value === 'string') return this.addString(value);
    if (typeof value !== 'object' && typeof value !== 'function') return;
    const mayBeShared =
      typeof value === 'function' ||
      value instanceof Table ||
      value instanceof Cell ||
      value instanceof Coroutine;
    if (mayBeShared) {
      if (value.mark === this.mark) return;
      value.mark = this.mark;
    }
    this.pending.push(value);
  }

  private addString(text: string): void {
    const { length } = text;
    const size = sizeOfString(length);
    if (size === 0 || this.isAboveLimit) return;
    const others = length > hashedLengthMax ? (this.collisions.get(length) ?? 0) : 0;
    this.steps += stringSteps + (others > 1 ? (others * length) / collisionBytesPerStep : 0);
    if (this.strings.has(intern(text))) return;
    this.bytes += size;
    this.steps += length / copiedBytesPerStep;
    if (length > hashedLengthMax) this.collisions.set(length, others + 1);
    const most = length < longStringMin ? rememberedMax.short : rememberedMax.long;
    if (this.strings.size < most) this.strings.set(text, text);
  }

  /** Counts the value of an element, and returns it or an equal one that has been counted. */
  private addElement(value: Value): Value {
    if (typeof value !== 'string' || sizeOfString(value.length) > 0) {
      if (!isImmediate(value)) this.bytes += sizes.slot;
      this.add(value);
      return value;
    }
    // The replies for many hashes repeat the same few names.
    this.steps += lookupSteps;
    const known = this.strings.get(value);
    if (known !== undefined) return known;
    this.bytes += sizes.string;
    if (this.strings.size < rememberedMax.short) this.strings.set(value, value);
    return value;
  }

  private visitList(values: readonly Held[]): void {
    for (const value of values) {
      this.bytes += typeof value === 'string' ? sizes.place : sizes.slot;
      this.add(value);
    }
  }

  private visitFunction({ held, isNative, pausing }: LuaFunction): void {
    this.bytes += isNative === true || pausing !== undefined ? sizes.routine : sizes.function;
    for (const value of held ?? []) {
      this.bytes += sizes.place;
      this.add(value);
    }
  }

  private visitTable(table: Table): void {
    // What a library has created while it was loaded counts in each call from the start.
    if (table.isFixed && this.library?.owns(table) === true) return;
    this.bytes += table.ownBytes;
    // The other fixed tables hold nothing of the script, except for KEYS and ARGV.
    if (table.isFixed) return;
    if (table.meta !== null) this.add(table.meta);
    const { list, placeCount } = table;
    for (let at = 0; at < list.length; at++) list[at] = this.addElement(list[at]);
    for (let place = list.length; place < placeCount; place++) {
      this.add(table.keyAt(place));
      this.add(table.valueAt(place));
    }
  }
}
