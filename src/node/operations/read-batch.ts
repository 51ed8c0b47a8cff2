/**
 * Collects pipelined reads that the applied state can answer, and runs them in groups of sixteen
 * within the same event loop iteration. The keyspace finds keys faster if it can prefetch them.
 *
 * Clients see no difference, because run() is called before any other operation of the same client.
 * It doesn't matter if the lease expires in the meantime. Everything that was acknowledged before
 * the read has already been applied, and the state only gets newer.
 */

import type { Origin } from '../../group/origin.js';
import { Args } from '../../resp/args.js';
import { AHEAD_MAX } from '../../statemachine/api/keys.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import { nodeLimits } from '../limits.js';
import { DeferredOps, noBatch, type Prefetch } from './deferred-ops.js';
import type { Execute } from './waiting-operations.js';

export class ReadBatch {
  private ops = new DeferredOps();
  private readonly args = new Args();
  /** Origin of the newest read, or null if there is none. */
  private last: Origin | null = null;

  constructor(
    private readonly execute: Execute,
    private readonly prefetch: Prefetch,
  ) {}

  /**
   * Runs the batch if the origin has pending operations but didn't add the newest read. Only the
   * newest origin is tracked, so isBehind() couldn't tell whether those operations are in here.
   */
  runIfInterleaved(origin: Origin): void {
    if (origin.pending > 0 && origin !== this.last) this.run();
  }

  /**
   * Returns true if the origin has pending operations outside of this batch. Call it after
   * runIfInterleaved().
   */
  isBehind(origin: Origin): boolean {
    return origin.pending > 0 && origin !== this.last;
  }

  /**
   * Adds a read of an origin without other pending operations. Returns false if the arguments are
   * too long to copy.
   */
  push(origin: Origin, spec: KeyspaceSpec, args: Args): boolean {
    if (args.byteLength > nodeLimits.iterationReadBytesMax) return false;
    this.ops.push(origin, spec, args, noBatch);
    origin.pending++;
    this.last = origin;
    if (this.ops.size >= AHEAD_MAX) this.run();
    return true;
  }

  /** Call it before any operation that is not a read. */
  run(): void {
    if (this.last === null) return;
    this.last = null;
    this.ops.run(noBatch, this.executeAt, this.prefetch);
    this.ops = this.ops.emptied();
  }

  private readonly executeAt = (ops: DeferredOps, at: number) => {
    ops.load(at, this.args);
    this.execute(ops, at, this.args);
  };
}
