/** Builds the newest batch, and encodes its log entry while the writes arrive. */
import { assert } from '../../errors.js';
import type { Origin } from '../../group/origin.js';
import { limits } from '../../limits.js';
import type { Args } from '../../resp/args.js';
import type { BatchWriter, PayloadMemory } from '../../statemachine/api/entries.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import { nodeLimits } from '../limits.js';
import { Batch, inEntry, type ReceivedCommands } from './batch.js';

export class FormingBatch {
  batch = new Batch(1);

  constructor(private readonly writer: BatchWriter) {
    writer.begin();
  }

  get commands(): number {
    return this.writer.commandCount;
  }

  get isEmpty(): boolean {
    return this.writer.isEmpty;
  }

  /** True if it has writes that this node must log itself. */
  get hasUnlogged(): boolean {
    return !this.writer.isEmpty && !this.batch.isForwarded;
  }

  /** True if it has writes that must be sent to the leader. */
  get hasUnsent(): boolean {
    return this.batch.isForwarded;
  }

  get isFull(): boolean {
    const { batchBytesMax } = limits;
    const { batchCommandsMax } = nodeLimits;
    const { isTaken, byteLength } = this.writer;
    return isTaken || byteLength >= batchBytesMax || this.commands >= batchCommandsMax;
  }

  /** Adds a write that this node will log. */
  pushWrite(origin: Origin, spec: KeyspaceSpec, args: Args, mayTakeLong = false): void {
    this.append(origin, spec, args, 'local');
    this.batch.mayTakeLong ||= mayTakeLong;
  }

  /** Adds a write that will be sent to the leader, which decides for itself if it may take long. */
  pushForwardedWrite(origin: Origin, spec: KeyspaceSpec, args: Args): void {
    this.append(origin, spec, args, 'forwarded');
  }

  private append(
    origin: Origin,
    spec: KeyspaceSpec,
    args: Args,
    path: 'local' | 'forwarded',
  ): void {
    const { batch, writer } = this;
    const isForwarded = path === 'forwarded';
    const isSameKind = batch.isForwarded === isForwarded;
    assert(isSameKind || writer.isEmpty, 'a batch is both logged here and forwarded');
    batch.isForwarded = isForwarded;
    writer.append(spec.opcode, args, origin.database);
    batch.add(origin, inEntry);
    origin.lastWrite = batch.number;
    origin.pending++;
  }

  /**
   * Adds commands of another node's clients, which a BatchWriter has encoded. `memory` is the
   * buffer pool, if any. With it, a large `bytes` may become the entry without a copy.
   */
  pushReceived(
    commands: ReceivedCommands,
    bytes: Uint8Array,
    memory: PayloadMemory | null = null,
  ): void {
    assert(!this.batch.isForwarded, 'commands of another node would be forwarded again');
    this.writer.appendEncoded(bytes, commands, memory);
    this.batch.addReceived(commands, bytes.length);
  }

  /** Returns whether the origin's next operation has to run between this batch's commands. */
  hasWriteOf(origin: Origin): boolean {
    return origin.pending > 0 && origin.lastWrite === this.batch.number;
  }

  /**
   * Returns the encoded entry, after which the queue must be told what became of it. `seed` makes
   * random commands give the same result on all nodes. `memory` is a pool that may provide the
   * entry's buffer, which the writer otherwise allocates itself.
   */
  finish(stampMs: number, seed: number, memory: PayloadMemory | null = null): Uint8Array {
    return this.writer.finish(stampMs, seed, memory);
  }

  /** Returns the batch, and begins an empty one with this number. */
  end(nextNumber: number): Batch {
    const { batch } = this;
    batch.commands = this.commands;
    this.writer.begin();
    this.batch = new Batch(nextNumber);
    return batch;
  }

  /** Releases the memory that large batches have needed. */
  shrink(): void {
    this.writer.shrink();
  }
}
