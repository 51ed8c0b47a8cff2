/**
 * A Lua table. The values for keys 1 to n are in an array, and all other keys are kept in insertion
 * order. So iteration has the same order on every node, which Lua itself doesn't guarantee.
 */

import { sizes } from './sizes.js';
import type { Value } from './value.js';

/** Removed keys are dropped from `pairs` once they exceed both this number and half of its keys. */
const deletedPositionsMax = 8;
/** Up to this many keys are searched linearly, because a Map takes at least 200 bytes. */
const searchedKeysMax = 8;

export class Table {
  /**
   * The keys outside the list, each followed by its value. A removed key keeps its position until
   * new keys need the space, so that an iteration can continue after it.
   */
  private pairs: Value[] | null = null;
  /** The position of each key in `pairs`, or null if there are few. */
  private positions: Map<Value, number> | null = null;
  private deleted = 0;
  meta: Table | null = null;
  /**
   * True if the table is read-only, like `string`, or if it belongs to a function library (FUNCTION
   * LOAD) and must be saved before a call changes it.
   */
  isFixed = false;
  /** See `Reachable.mark`. */
  mark = 0;
  /** True once an element or field has been added, which makes V8 reserve spare capacity. */
  private hasGrown = false;

  /** `list` has the values for the keys 1, 2, ... It may have gaps. */
  constructor(public list: Value[] = []) {}

  get typeName(): string {
    return 'table';
  }

  get(key: Value): Value {
    if (typeof key === 'number') {
      const { list } = this;
      // Only integers can be in the list.
      if (key >= 1 && key <= list.length && Number.isInteger(key)) return list[key - 1];
    }
    const at = this.positionOf(key);
    return at < 0 ? undefined : this.pairs![at + 1];
  }

  private positionOf(key: Value): number {
    const { pairs, positions } = this;
    if (positions !== null) return positions.get(key) ?? -1;
    if (pairs === null) return -1;
    for (let at = 0; at < pairs.length; at += 2) if (pairs[at] === key) return at;
    return -1;
  }

  /** False if all values are in the list. */
  get hasPairs(): boolean {
    return this.pairs !== null;
  }

  /** Number of positions that an iteration goes through, including those of removed keys. */
  get positionCount(): number {
    return this.list.length + (this.pairs?.length ?? 0) / 2;
  }

  /** The table's own memory, excluding its list's values, and any objects and long strings. */
  get ownBytes(): number {
    const { length } = this.list;
    // The size of a field that is added later includes its share of `positions`.
    const fields = this.positionCount - length;
    if (!this.hasGrown) return sizes.table + length * sizes.slot + fields * sizes.filledSlot;
    const least = length > 0 ? sizes.slot + sizes.shortList : 0;
    return sizes.table + Math.max(least, length * sizes.slot) + fields * sizes.field;
  }

  /**
   * Lets a new table take over this array of alternating names and values, which avoids spare
   * capacity. Returns false if they must be set one by one instead.
   */
  adopt(pairs: Value[]): boolean {
    if (pairs.length > 2 * searchedKeysMax) return false;
    for (let at = 0; at < pairs.length; at += 2) {
      if (typeof pairs[at] !== 'string' || pairs[at + 1] === undefined) return false;
      for (let other = 0; other < at; other += 2) if (pairs[other] === pairs[at]) return false;
    }
    this.pairs = pairs;
    return true;
  }

  /** Returns a table with the same contents, which are iterated in the same order. */
  copy(): Table {
    const copy = new Table(this.list.slice());
    copy.meta = this.meta;
    copy.pairs = this.pairs?.slice() ?? null;
    copy.positions = this.positions && new Map(this.positions);
    copy.deleted = this.deleted;
    copy.hasGrown = this.hasGrown;
    return copy;
  }

  /** Takes over the contents of another table, which is not used any more. */
  become(other: Table): void {
    this.list = other.list;
    this.meta = other.meta;
    this.pairs = other.pairs;
    this.positions = other.positions;
    this.deleted = other.deleted;
    this.hasGrown = other.hasGrown;
  }

  /** `key` must be neither nil nor NaN. Returns the bytes by which the table has grown. */
  set(key: Value, value: Value): number {
    if (typeof key === 'number') {
      const { list } = this;
      if (key >= 1 && key <= list.length && Number.isInteger(key)) {
        // Nil at the end does not shorten the list, because iterations depend on its length.
        list[key - 1] = value;
        return 0;
      }
      if (key === list.length + 1 && value !== undefined) return this.append(value);
    }
    return this.setOther(key, value);
  }

  /** Like set(), for a table constructor's positional element, where even nil takes an index. */
  setListed(position: number, value: Value): number {
    return position === this.list.length + 1 ? this.append(value) : this.set(position, value);
  }

  /** Appends to the list. Returns the bytes by which the table has grown. */
  append(value: Value): number {
    const length = this.list.push(value);
    this.hasGrown = true;
    if (this.pairs !== null) {
      this.setOther(length, undefined);
      this.takeFollowing();
    }
    return length === 1 ? sizes.filledSlot + sizes.shortList : sizes.filledSlot;
  }

  /** Moves the values for the next keys to the list, if they were set earlier. */
  private takeFollowing(): void {
    const { list } = this;
    for (;;) {
      const next = this.get(list.length + 1);
      if (next === undefined) return;
      this.setOther(list.length + 1, undefined);
      list.push(next);
    }
  }

  private setOther(key: Value, value: Value): number {
    const at = this.positionOf(key);
    if (at < 0) {
      if (value === undefined) return 0;
      this.addOther(key, value);
      return sizes.field;
    }
    const before = this.pairs![at + 1];
    if (before === undefined && value !== undefined) this.deleted--;
    else if (before !== undefined && value === undefined) this.deleted++;
    this.pairs![at + 1] = value;
    return 0;
  }

  private addOther(key: Value, value: Value): void {
    if (this.pairs === null) {
      this.pairs = [key, value];
      return;
    }
    if (this.deleted > deletedPositionsMax && this.deleted * 4 > this.pairs.length) {
      this.pairs = this.pairs.filter((_, at, all) => all[at | 1] !== undefined);
      this.positions = null;
      this.deleted = 0;
    }
    const { pairs } = this;
    this.hasGrown = true;
    this.positions?.set(key, pairs.length);
    pairs.push(key, value);
    if (this.positions !== null || pairs.length <= 2 * searchedKeysMax) return;
    this.positions = new Map();
    for (let at = 0; at < pairs.length; at += 2) this.positions.set(pairs[at], at);
  }

  /**
   * A border in the sense of Lua: an index with a value, followed by nil. A list with gaps may have
   * several.
   */
  get length(): number {
    const { list } = this;
    let high = list.length;
    if (high === 0 || list[high - 1] !== undefined) return high;
    let low = 0;
    while (high - low > 1) {
      const middle = (low + high) >>> 1;
      if (list[middle - 1] === undefined) high = middle;
      else low = middle;
    }
    return low;
  }

  /** Returns the iteration index after `key`, 0 for nil, or -1 if the key does not exist. */
  positionAfter(key: Value): number {
    if (key === undefined) return 0;
    const { list } = this;
    if (typeof key === 'number' && key >= 1 && key <= list.length && Number.isInteger(key)) {
      return key;
    }
    const at = this.positionOf(key);
    return at < 0 ? -1 : list.length + at / 2 + 1;
  }

  /** Returns the first iteration index from `from` on that has a value, or -1 at the end. */
  nextPosition(from: number): number {
    const { list, pairs } = this;
    let position = from;
    for (; position < list.length; position++) if (list[position] !== undefined) return position;
    if (pairs === null) return -1;
    for (let at = 2 * (position - list.length); at < pairs.length; at += 2, position++) {
      if (pairs[at + 1] !== undefined) return position;
    }
    return -1;
  }

  keyAt(position: number): Value {
    const { length } = this.list;
    return position < length ? position + 1 : this.pairs![2 * (position - length)];
  }

  valueAt(position: number): Value {
    const { length } = this.list;
    return position < length ? this.list[position] : this.pairs![2 * (position - length) + 1];
  }
}

export function listOf(values: readonly Value[]): Table {
  return new Table(values.slice());
}
