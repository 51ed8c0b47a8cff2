/**
 * The commands of a client since MULTI. The objects of one command take about 700 bytes of the
 * heap, so those of a long transaction are packed into shared arrays.
 */
import { Args } from '../../resp/args.js';

export interface Queued<Spec> {
  readonly spec: Spec;
  readonly args: Args;
}

/** Number of commands that are packed together. */
const blockCommands = 256;
/** Larger blocks stay as they are, because a copy would cost more than their objects. */
const packedBytesMax = 1024 * 1024;

class PackedBlock<Spec> implements Iterable<Queued<Spec>> {
  private readonly specs: readonly Spec[];
  private readonly counts: readonly number[];
  private readonly all: Args;

  constructor(commands: readonly Queued<Spec>[], bytes: number) {
    this.specs = commands.map(({ spec }) => spec);
    this.counts = commands.map(({ args }) => args.count);
    this.all = new Args(this.counts.reduce((sum, count) => sum + count));
    this.all.reset(new Uint8Array(bytes));
    let at = 0;
    for (const { args } of commands) {
      const from = args.start(0);
      this.all.bytes.set(args.bytes.subarray(from, from + args.byteLength), at);
      for (let index = 0; index < args.count; index++) {
        this.all.push(at + args.start(index) - from, at + args.end(index) - from);
      }
      at += args.byteLength;
    }
  }

  *[Symbol.iterator](): Iterator<Queued<Spec>> {
    let first = 0;
    for (const [nth, count] of this.counts.entries()) {
      const args = new Args(count);
      args.pointAt(this.all, first, first + count);
      first += count;
      yield { spec: this.specs[nth]!, args };
    }
  }
}

export class QueuedCommands<Spec> implements Iterable<Queued<Spec>> {
  length = 0;
  private readonly blocks: Iterable<Queued<Spec>>[] = [];
  private newest: Queued<Spec>[] = [];

  /** The arguments must stay valid. */
  push(command: Queued<Spec>): void {
    const { newest } = this;
    this.length++;
    if (newest.push(command) < blockCommands) return;
    const bytes = newest.reduce((sum, { args }) => sum + args.byteLength, 0);
    this.blocks.push(bytes > packedBytesMax ? newest : new PackedBlock(newest, bytes));
    this.newest = [];
  }

  find(test: (command: Queued<Spec>) => boolean): Queued<Spec> | undefined {
    for (const block of this.blocks) for (const each of block) if (test(each)) return each;
    return this.newest.find(test);
  }

  some(test: (command: Queued<Spec>) => boolean): boolean {
    return this.find(test) !== undefined;
  }

  [Symbol.iterator](): Iterator<Queued<Spec>> {
    return this.blocks.length === 0 ? this.newest.values() : this.unpacked();
  }

  private *unpacked(): Iterator<Queued<Spec>> {
    for (const block of this.blocks) yield* block;
    yield* this.newest;
  }
}
