/**
 * An eviction queue: a doubly linked list through the records, with the newest key at the head and
 * the next victim at the tail. Each record stores its links and which queue it is in, so a key can
 * be removed without a search.
 */
import { Int } from '../memory/header.js';
import { ABSENT, Field, Queue, type RecordTable } from '../records/record-table.js';

export class RecencyQueue {
  private readonly headAt: number;
  private readonly tailAt: number;
  private readonly countAt: number;

  constructor(
    private readonly records: RecordTable,
    private readonly ints: Int32Array,
    private readonly id: number,
  ) {
    const probation = id === Queue.probation;
    this.headAt = probation ? Int.probationHead : Int.mainHead;
    this.tailAt = probation ? Int.probationTail : Int.mainTail;
    this.countAt = probation ? Int.probationCount : Int.mainCount;
  }

  get count(): number {
    return this.ints[this.countAt]!;
  }

  /** Returns the oldest record that is not `protectedRecord`, or ABSENT. */
  oldest(protectedRecord: number): number {
    const tail = this.ints[this.tailAt]!;
    if (tail !== protectedRecord || tail === ABSENT) return tail;
    return this.records.get(tail, Field.queuePrevious);
  }

  /** Returns all records, oldest first. The queue must not change during the iteration. */
  *oldestFirst(): Generator<number, undefined> {
    let record = this.ints[this.tailAt]!;
    for (; record !== ABSENT; record = this.records.get(record, Field.queuePrevious)) yield record;
  }

  pushHead(record: number): void {
    const head = this.ints[this.headAt]!;
    this.link(record, ABSENT, head);
    if (head === ABSENT) this.ints[this.tailAt] = record;
    else this.records.set(head, Field.queuePrevious, record);
    this.ints[this.headAt] = record;
  }

  pushTail(record: number): void {
    const tail = this.ints[this.tailAt]!;
    this.link(record, tail, ABSENT);
    if (tail === ABSENT) this.ints[this.headAt] = record;
    else this.records.set(tail, Field.queueNext, record);
    this.ints[this.tailAt] = record;
  }

  remove(record: number): void {
    const { records, ints } = this;
    const previous = records.get(record, Field.queuePrevious);
    const next = records.get(record, Field.queueNext);
    if (previous === ABSENT) ints[this.headAt] = next;
    else records.set(previous, Field.queueNext, next);
    if (next === ABSENT) ints[this.tailAt] = previous;
    else records.set(next, Field.queuePrevious, previous);
    records.setQueue(record, Queue.none);
    ints[this.countAt] = ints[this.countAt]! - 1;
  }

  moveToHead(record: number): void {
    if (this.ints[this.headAt] === record) return;
    this.remove(record);
    this.pushHead(record);
  }

  private link(record: number, previous: number, next: number): void {
    const words = this.records.forWrite(record);
    const at = this.records.at(record);
    words[at + Field.queuePrevious] = previous;
    words[at + Field.queueNext] = next;
    this.records.setQueue(record, this.id);
    this.ints[this.countAt] = this.ints[this.countAt]! + 1;
  }
}
