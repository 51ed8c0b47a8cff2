/** The row of each slot of the keyspace, and the slots whose keys the index must read again. */
import { Integers, type Meter, PAGE_LENGTH, PAGE_MASK, PAGE_SHIFT } from './pages.js';

export const NO_ROW = -1;
/** Stands for the row of a key that belongs to the index, but has a wrong value. */
export const FAILED = -2;

export class SlotTable {
  markedCount = 0;
  /** Twice the row + 1, and the mark. The last integer of a page counts those that are not 0. */
  private readonly pages: (Int32Array | null)[] = [];
  private readonly emptied = new Set<number>();
  private readonly marked: Integers;

  constructor(readonly meter: Meter) {
    this.marked = new Integers(meter);
  }

  /** No slot from this one on has a row. */
  get limit(): number {
    return this.pages.length * PAGE_LENGTH;
  }

  rowOf(slot: number): number {
    return (this.get(slot) >> 1) - 1;
  }

  setRow(slot: number, row: number): void {
    this.set(slot, ((row + 1) << 1) | (this.get(slot) & 1));
  }

  isMarked(slot: number): boolean {
    return (this.get(slot) & 1) === 1;
  }

  mark(slot: number): void {
    if (this.isMarked(slot)) return;
    this.set(slot, this.get(slot) | 1);
    this.marked.set(this.markedCount++, slot);
  }

  takeMarked(): number {
    const slot = this.marked.get(--this.markedCount);
    this.marked.shorten(this.markedCount);
    this.set(slot, this.get(slot) & ~1);
    return slot;
  }

  /** Frees empty pages. If that happened at once, each write of a string could allocate one. */
  trim(): void {
    for (const number of this.emptied) {
      const page = this.pages[number]!;
      if (page[PAGE_LENGTH] !== 0) continue;
      this.meter.remove(page);
      this.pages[number] = null;
    }
    this.emptied.clear();
  }

  private get(slot: number): number {
    return slot < this.limit ? (this.pages[slot >>> PAGE_SHIFT]?.[slot & PAGE_MASK] ?? 0) : 0;
  }

  private set(slot: number, value: number): void {
    const before = this.get(slot);
    if (value === before) return;
    const number = slot >>> PAGE_SHIFT;
    while (this.pages.length <= number) this.pages.push(null);
    this.pages[number] ??= this.meter.add(new Int32Array(PAGE_LENGTH + 1));
    const page = this.pages[number];
    page[slot & PAGE_MASK] = value;
    page[PAGE_LENGTH]! += Number(value !== 0) - Number(before !== 0);
    if (page[PAGE_LENGTH] === 0) this.emptied.add(number);
  }
}
