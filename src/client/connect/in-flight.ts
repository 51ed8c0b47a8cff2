/**
 * The operations in flight, in no particular order. A Set would cost more: each time it grows, its
 * old table and everything in it stay in memory until the next major garbage collection.
 */
import type { Operation } from './operation.js';

export class InFlight {
  private readonly all: Operation[] = [];

  get size(): number {
    return this.all.length;
  }

  /** The operation that was submitted first. The library's own commands count as the newest. */
  get oldest(): Operation | null {
    let oldest: Operation | null = null;
    for (const each of this.all) {
      if (oldest === null || oldest.at === 0 || (each.at > 0 && each.at < oldest.at)) oldest = each;
    }
    return oldest;
  }

  has({ inFlightIndex: index }: Operation): boolean {
    return index !== null;
  }

  add(operation: Operation): void {
    operation.inFlightIndex = this.all.length;
    this.all.push(operation);
  }

  /** Removes an operation, and moves the last one to its index. */
  delete(operation: Operation): void {
    const { inFlightIndex: index } = operation;
    if (index === null) return;
    const last = this.all.pop()!;
    if (last !== operation) {
      this.all[index] = last;
      last.inFlightIndex = index;
    }
    operation.inFlightIndex = null;
  }

  clear(): void {
    for (const operation of this.all) operation.inFlightIndex = null;
    this.all.length = 0;
  }

  [Symbol.iterator](): IterableIterator<Operation> {
    return this.all.values();
  }
}
