/**
 * Pipelined reads that can be answered from the applied state in this event loop iteration. They
 * run in groups of sixteen, because the keyspace finds keys faster if it can prefetch them.
 *
 * Clients see no difference, because anything else for the same client runs after run(). A lease
 * need not be valid until then: everything that was acknowledged before the read is already applied
 * here, and what is applied in the meantime is newer.
 */

import type { Origin } from '../../group/group.js';
import { Args } from '../../resp/args.js';
import { AHEAD_MAX } from '../../statemachine/api/keys.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import { nodeLimits } from '../limits.js';
import { DeferredOps, type Prefetch } from './deferred-ops.js';
import type { Execute } from './operation-queue.js';

export class ReadBatch {
  private ops = new DeferredOps();
  private readonly args = new Args();
  /** Origin of the newest read, or null if there is none. */
  private last: Origin | null = null;

  constructor(
    private readonly execute: Execute,
    private readonly prefetch: Prefetch,
  ) {}

  /** Runs the reads if it is otherwise unclear whether the origin has other pending operations. */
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
    this.ops.push(origin, spec, args, 0);
    origin.pending++;
    this.last = origin;
    if (this.ops.size >= AHEAD_MAX) this.run();
    return true;
  }

  /** Call it before any operation that is not a read. */
  run(): void {
    if (this.last === null) return;
    this.last = null;
    this.ops.run(0, this.executeAt, this.prefetch);
    this.ops = this.ops.emptied();
  }

  private readonly executeAt = (ops: DeferredOps, at: number) => {
    ops.load(at, this.args);
    this.execute(ops, at, this.args);
  };
}
