/**
 * Tracks the tables and variables that a function library (FUNCTION LOAD) created while loading.
 * Its functions may change them, but those changes are undone after each call. Otherwise, a call
 * could depend on earlier ones, which a node that started from a snapshot has never run.
 */
import type { Table } from './table.js';
import type { Cell } from './value.js';

export class LibraryMemory {
  private readonly tables = new Set<Table>();
  private readonly changes: (() => void)[] = [];
  /** The tables and variables that the running call has changed. */
  readonly changed: (Table | Cell)[] = [];
  isLoaded = false;
  /** False if the library must be loaded again before its next call. */
  isIntact = true;

  /** Called for each table that a script creates. */
  created(table: Table): void {
    if (!this.isLoaded) this.tables.add(table);
  }

  /**
   * Called when a script creates a stateful iterator, like string.gmatch's, which can't be reset.
   */
  createdIterator(): void {
    if (!this.isLoaded) this.isIntact = false;
  }

  owns(table: Table): boolean {
    return this.tables.has(table);
  }

  /** Ends the loading phase. From now on, changes are recorded. */
  loaded(): void {
    this.isLoaded = true;
    for (const table of this.tables) table.isFixed = true;
  }

  /**
   * Called before a fixed table changes. Saves a copy for restore(), and makes the table writable.
   * Returns false if it doesn't belong to the library.
   */
  releases(table: Table): boolean {
    if (!this.owns(table)) return false;
    const before = table.copy();
    table.isFixed = false;
    this.changed.push(table);
    this.changes.push(() => {
      table.become(before);
      table.isFixed = true;
    });
    return true;
  }

  /** Called before a function assigns to an upvalue. Saves its old value for restore(). */
  assigning(cell: Cell): void {
    if (!this.isLoaded || !cell.isFixed) return;
    const { value } = cell;
    cell.isFixed = false;
    this.changed.push(cell);
    this.changes.push(() => {
      cell.value = value;
      cell.isFixed = true;
    });
  }

  restore(): void {
    for (let undo = this.changes.pop(); undo !== undefined; undo = this.changes.pop()) undo();
    this.changed.length = 0;
  }
}
