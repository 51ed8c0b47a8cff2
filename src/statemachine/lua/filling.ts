/**
 * Evaluates a table constructor whose result depends on the order of its elements, such as `{'a',
 * [1] = 'b'}`. It stores them in the same order as Lua does.
 */

import type { Budget } from '../bytes/budget.js';
import { sizes } from './sizes.js';
import { Table } from './table.js';
import type { Held, Holder, Value } from './value.js';

/** The part of the machine that stores an element. */
interface Storing {
  readonly budget: Budget;
  /** The running function library, or null. It tracks the tables that it creates while loading. */
  readonly library: { created(table: Table): void } | null;
  listed(values: readonly Value[]): readonly Value[];
  putRaw(table: Table, key: Value, value: Value, site: number): void;
}

/** Lua stores positional elements in batches of this size, after the keyed ones among them. */
const listedAtOnce = 50;

export class Filling implements Holder {
  private readonly table = new Table();
  /** The positional elements that haven't been stored yet. */
  private listed: Value[] = [];
  private length = 0;

  constructor(private readonly machine: Storing) {
    machine.budget.allocate(sizes.table);
    machine.library?.created(this.table);
  }

  get held(): readonly Held[] {
    return [this.table];
  }

  /** Stores the waiting positional elements, and charges the bytes by which the table grows. */
  private list(): void {
    for (const value of this.machine.listed(this.listed)) {
      this.machine.budget.allocate(this.table.setListed(++this.length, value));
    }
    this.listed = [];
  }

  add(value: Value): void {
    if (this.listed.length === listedAtOnce) this.list();
    this.listed.push(value);
  }

  addAll(values: readonly Value[]): void {
    if (this.listed.length === listedAtOnce) this.list();
    for (const value of values) this.listed.push(value);
  }

  put(key: Value, value: Value, site: number): void {
    if (this.listed.length === listedAtOnce) this.list();
    this.machine.putRaw(this.table, key, value, site);
  }

  /** Stores the remaining elements, and returns the finished table. */
  filled(): Table {
    this.list();
    return this.table;
  }
}
