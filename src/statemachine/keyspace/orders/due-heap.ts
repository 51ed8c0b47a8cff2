/**
 * Orders keys by due time, and then by last use, for the `tlru-due` and `volatile-ttl` policies. It
 * is a 4-ary min-heap in a paged array. Each record stores its position in the heap, so any key can
 * be removed without a search.
 */
import { type Header, Int } from '../memory/header.js';
import type { PagedInts } from '../memory/paged-region.js';
import { ABSENT, Field, Queue, type RecordTable } from '../records/record-table.js';

const CHILDREN = 4;

export class DueHeap {
  private readonly ints: Int32Array;

  constructor(
    private readonly heap: PagedInts,
    private readonly records: RecordTable,
    header: Header,
  ) {
    this.ints = header.ints;
  }

  get count(): number {
    return this.ints[Int.heapSize]!;
  }

  /** Returns the first record in order that is not `protectedRecord`, or ABSENT. */
  first(protectedRecord: number): number {
    if (this.count === 0) return ABSENT;
    const top = this.heap.get(0);
    if (top !== protectedRecord) return top;
    const child = this.firstChild(0);
    return child === ABSENT ? ABSENT : this.heap.get(child);
  }

  /** Returns all records in order. The heap must not change meanwhile. */
  *inOrder(): Generator<number> {
    // The frontier: positions whose parents have been returned. The next record is among them.
    const open = this.count === 0 ? [] : [0];
    while (open.length > 0) {
      let next = 0;
      for (let at = 1; at < open.length; at++) {
        if (this.before(this.heap.get(open[at]!), this.heap.get(open[next]!))) next = at;
      }
      const [position] = open.splice(next, 1) as [number];
      yield this.heap.get(position);
      const start = position * CHILDREN + 1;
      const end = Math.min(start + CHILDREN, this.count);
      for (let child = start; child < end; child++) open.push(child);
    }
  }

  add(record: number): void {
    const at = this.count;
    this.ints[Int.heapSize] = at + 1;
    this.heap.reserve(at + 1);
    this.records.setQueue(record, Queue.heap);
    this.stampUse(record);
    this.rise(at, record);
  }

  remove(record: number): void {
    const at = this.records.get(record, Field.queuePrevious);
    const last = this.count - 1;
    this.ints[Int.heapSize] = last;
    this.records.setQueue(record, Queue.none);
    const moved = this.heap.get(last);
    this.heap.set(last, 0);
    this.heap.trim(last);
    if (at === last) return;
    this.rise(at, moved);
    this.sink(this.records.get(moved, Field.queuePrevious), moved);
  }

  /** Registers a use, which moves the key behind all others with the same due time. */
  touch(record: number): void {
    this.stampUse(record);
    this.sink(this.records.get(record, Field.queuePrevious), record);
  }

  private stampUse(record: number): void {
    const uses = (this.ints[Int.useCount]! + 1) | 0;
    this.ints[Int.useCount] = uses;
    this.records.set(record, Field.queueNext, uses);
  }

  private before(left: number, right: number): boolean {
    const difference = this.records.dueMs(left) - this.records.dueMs(right);
    if (difference !== 0) return difference < 0;
    const leftUse = this.records.get(left, Field.queueNext);
    return ((leftUse - this.records.get(right, Field.queueNext)) | 0) < 0;
  }

  private put(at: number, record: number): void {
    this.heap.set(at, record);
    this.records.set(record, Field.queuePrevious, at);
  }

  private rise(from: number, record: number): void {
    let at = from;
    while (at > 0) {
      const parent = ((at - 1) / CHILDREN) | 0;
      const above = this.heap.get(parent);
      if (!this.before(record, above)) break;
      this.put(at, above);
      at = parent;
    }
    this.put(at, record);
  }

  private sink(from: number, record: number): void {
    let at = from;
    for (;;) {
      const child = this.firstChild(at);
      if (child === ABSENT || !this.before(this.heap.get(child), record)) break;
      this.put(at, this.heap.get(child));
      at = child;
    }
    this.put(at, record);
  }

  /** Returns the position of the child that is first in order, or ABSENT. */
  private firstChild(at: number): number {
    const start = at * CHILDREN + 1;
    const end = Math.min(start + CHILDREN, this.count);
    let best = start < end ? start : ABSENT;
    for (let child = start + 1; child < end; child++) {
      if (this.before(this.heap.get(child), this.heap.get(best))) best = child;
    }
    return best;
  }
}
