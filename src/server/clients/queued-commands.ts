/**
 * Holds the commands that a client has queued since MULTI. Each command's objects take about 700
 * bytes of heap, so a long transaction is packed into blocks as it arrives. The blocks use the
 * log's format, because a leader that encoded everything at EXEC could miss its heartbeats.
 */
import type { Args } from '../../resp/args.js';
import { EncodedBlock, encodedBlockBytesMax } from '../../statemachine/api/commands.js';

export interface Queued<Spec> {
  readonly spec: Spec;
  readonly args: Args;
}

/** Number of commands that are packed together. */
const blockCommands = 256;

export class PackedBlock<Spec extends object> implements Iterable<Queued<Spec>> {
  readonly specs: readonly Spec[];
  readonly encoded: EncodedBlock;

  constructor(commands: readonly Queued<Spec>[]) {
    this.specs = commands.map(({ spec }) => spec);
    this.encoded = EncodedBlock.of(commands);
  }

  *[Symbol.iterator](): Iterator<Queued<Spec>> {
    const { specs, encoded } = this;
    for (let nth = 0; nth < specs.length; nth++)
      yield { spec: specs[nth]!, args: encoded.command(nth) };
  }
}

export class QueuedCommands<Spec extends object> implements Iterable<Queued<Spec>> {
  length = 0;
  private newest: Queued<Spec>[] = [];
  /** All commands in their order. The last block is never packed. */
  readonly blocks: (PackedBlock<Spec> | readonly Queued<Spec>[])[] = [this.newest];

  /** The arguments must stay valid. */
  push(command: Queued<Spec>): void {
    const { newest, blocks } = this;
    this.length++;
    if (newest.push(command) < blockCommands) return;
    const bytes = newest.reduce((sum, { args }) => sum + args.byteLength, 0);
    if (bytes <= encodedBlockBytesMax) blocks[blocks.length - 1] = new PackedBlock(newest);
    this.newest = [];
    blocks.push(this.newest);
  }

  some(test: (command: Queued<Spec>) => boolean): boolean {
    for (const block of this.blocks) for (const each of block) if (test(each)) return true;
    return false;
  }

  /** Does the same as some() for a test that needs no arguments, and unpacks nothing. */
  someSpec(test: (spec: Spec) => boolean): boolean {
    return this.blocks.some((block) =>
      block instanceof PackedBlock ? block.specs.some(test) : block.some(({ spec }) => test(spec)),
    );
  }

  [Symbol.iterator](): Iterator<Queued<Spec>> {
    return this.blocks.length === 1 ? this.newest.values() : this.unpacked();
  }

  private *unpacked(): Iterator<Queued<Spec>> {
    for (const block of this.blocks) yield* block;
  }
}
