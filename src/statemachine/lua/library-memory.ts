/**
 * The tables and variables that a library of functions created while it was loaded. Its functions
 * may change them. These changes are undone after each call, so no call depends on earlier ones,
 * which a node that started from a snapshot has not executed.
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

  /** Called when a script creates a function of a library that has a state of its own. */
  createdIterator(): void {
    if (!this.isLoaded) this.isIntact = false;
  }

  owns(table: Table): boolean {
    return this.tables.has(table);
  }

  /** From now on changes are recorded. */
  loaded(): void {
    this.isLoaded = true;
    for (const table of this.tables) table.isFixed = true;
  }

  /**
   * Called before a change of a table that is marked as fixed. Returns false if it does not belong
   * to the library.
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

  /** Called before a function assigns to a variable of another one that contains it. */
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
