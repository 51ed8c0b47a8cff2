/**
 * Measures the memory that a script can still reach, by tracing from its frames like a garbage
 * collector's mark phase. README.md explains when that happens.
 */
import { copiedBytesPerStep } from '../bytes/budget.js';
import { Coroutine } from './coroutine.js';
import type { LibraryMemory } from './library-memory.js';
import { sizeOfString, sizes } from './sizes.js';
import { Table } from './table.js';
import { Cell, type Held, type Holder, type LuaFunction, type Value } from './value.js';

const objectSteps = 4;
const lookupSteps = 2;
const stringSteps = 12;
/** V8 hashes longer strings by length alone, so all strings of one length collide in a Map. */
const hashedLengthMax = 16_383;
const collisionBytesPerStep = 1024;
/**
 * Limits on the size of `strings`, which remembers the strings that have been counted. Any string
 * that doesn't fit there is counted again for each reference. Once it has `short` entries, it only
 * accepts strings of at least `longStringMin`, up to `long`, which is half of a Map's capacity.
 */
const rememberedMax = { short: 2 ** 16, long: 2 ** 23 };
const longStringMin = 256;

/**
 * Makes V8 store a string as a single flat copy. Otherwise, it might be a slice of a far longer
 * string, a chain of concatenated parts, or one of many duplicates. Using it as a property name
 * makes it point to the one interned string with those contents.
 */
export function intern(text: string): string {
  Object.prototype.propertyIsEnumerable.call(sizes, text);
  return text;
}

/** Returns true if V8 stores the value inline, without a heap allocation. */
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

  /**
   * `mark` is a number that is unique to this count. It is stored in each visited object that may
   * be shared, so that the object only counts once. The count stops early once it exceeds either
   * limit.
   */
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
    const sizeMax = length < longStringMin ? rememberedMax.short : rememberedMax.long;
    if (this.strings.size < sizeMax) this.strings.set(text, text);
  }

  /**
   * Counts a list element. Returns it, or an equal string to store instead so that it is shared.
   */
  private addElement(value: Value): Value {
    if (typeof value !== 'string' || sizeOfString(value.length) > 0) {
      if (!isImmediate(value)) this.bytes += sizes.slot;
      this.add(value);
      return value;
    }
    // Short strings often repeat, as field names do in HGETALL replies, so keep one copy of each.
    this.steps += lookupSteps;
    const sharedCopy = this.strings.get(value);
    if (sharedCopy !== undefined) return sharedCopy;
    this.bytes += sizes.string;
    if (this.strings.size < rememberedMax.short) this.strings.set(value, value);
    return value;
  }

  private visitList(values: readonly Held[]): void {
    for (const value of values) {
      this.bytes += typeof value === 'string' ? sizes.filledSlot : sizes.slot;
      this.add(value);
    }
  }

  private visitFunction({ held, isNative, pausing }: LuaFunction): void {
    this.bytes += isNative === true || pausing !== undefined ? sizes.routine : sizes.function;
    for (const value of held ?? []) {
      this.bytes += sizes.filledSlot;
      this.add(value);
    }
  }

  private visitTable(table: Table): void {
    // What a library created while loading is already charged at the start of each call.
    if (table.isFixed && this.library?.owns(table) === true) return;
    this.bytes += table.ownBytes;
    // Other read-only tables, such as the globals, hold nothing that the script has allocated. KEYS
    // and ARGV are the exception, and the caller counts those separately.
    if (table.isFixed) return;
    if (table.meta !== null) this.add(table.meta);
    const { list, positionCount } = table;
    for (let at = 0; at < list.length; at++) list[at] = this.addElement(list[at]);
    for (let position = list.length; position < positionCount; position++) {
      this.add(table.keyAt(position));
      this.add(table.valueAt(position));
    }
  }
}
