/**
 * Stores reads that are waiting to be confirmed, and replies that are waiting for earlier ones.
 * Their fields are kept in parallel arrays and their arguments in one buffer, so that a waiting
 * read doesn't allocate an object. Operations run in order, each as soon as the batch that it must
 * follow has been applied. An emptied instance reuses its memory.
 */

import type { SessionReadSpec } from '../../group/group.js';
import type { Origin } from '../../group/origin.js';
import { Args } from '../../resp/args.js';
import { AHEAD_MAX } from '../../statemachine/api/keys.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';

/** The batch number for an operation that doesn't wait for any write to be applied. */
export const noBatch = 0;

/** Null for a reply, whose encoded bytes are argument 0. */
export type DeferredSpec = KeyspaceSpec | SessionReadSpec | null;

/** Most instances never store an operation, so they share this empty buffer. */
const noBytes = new Uint8Array(0);
/** The initial size of the buffer for arguments. */
const firstBytes = 4096;
const keptBytes = 256 * 1024;
const keptCount = 8192;
const keys = new Args();

/** Loads the keys' memory into the CPU cache, so that the reads that follow are faster. */
export type Prefetch = (keys: Args, database: number) => void;

/** Returns true to postpone the operations of an origin that has used up its time budget. */
export type Postpone = (origin: Origin) => boolean;

export class DeferredOps {
  private count = 0;
  private readonly specs: DeferredSpec[] = [];
  private readonly origins: (Origin | null)[] = [];
  /** Number of the batch that must be applied first. */
  private readonly after: number[] = [];
  /** Position in `ends` at which the arguments of operation i begin. */
  private readonly first: number[] = [];
  private endCount = 0;
  /** For each stored argument, the offset in `bytes` at which it ends. */
  private readonly ends: number[] = [];
  private bytes = noBytes;
  private used = 0;
  private next = 0;
  /** Operations that could not run yet although later ones could. */
  private held: number[] = [];
  /** The error replies for origins whose reads must fail instead of running. */
  failures: Map<Origin, Uint8Array> | null = null;

  get size(): number {
    return this.count - this.next + this.held.length;
  }

  /** Returns true if some operation hasn't been tried yet, or if a held one passes the test. */
  hasLeft(test: (origin: Origin, after: number) => boolean): boolean {
    return (
      this.next < this.count || this.held.some((at) => test(this.originAt(at), this.after[at]!))
    );
  }

  push(origin: Origin, spec: DeferredSpec, args: Args, after: number): number {
    const at = this.reserve(origin, spec, after);
    for (let index = 0; index < args.count; index++) {
      this.append(args.bytes, args.start(index), args.end(index));
    }
    return at;
  }

  pushReply(origin: Origin, reply: Uint8Array, after: number): number {
    const at = this.reserve(origin, null, after);
    this.append(reply, 0, reply.length);
    return at;
  }

  originAt(at: number): Origin {
    return this.origins[at]!;
  }

  specAt(at: number): DeferredSpec {
    return this.specs[at]!;
  }

  /** Points `args` at the arguments of operation `at`. Valid until the next push. */
  load(at: number, args: Args): void {
    args.reset(this.bytes);
    const last = at + 1 < this.count ? this.first[at + 1]! : this.endCount;
    for (let index = this.first[at]!; index < last; index++) {
      args.push(index === 0 ? 0 : this.ends[index - 1]!, this.ends[index]!);
    }
  }

  /** Returns the first key of each of the next operations that have one. */
  private keysAhead(): Args {
    keys.reset(this.bytes);
    const last = Math.min(this.next + AHEAD_MAX, this.count);
    for (let at = this.next; at < last; at++) {
      if (this.specs[at]?.keys.first !== 1) continue;
      const name = this.first[at]!;
      keys.push(this.ends[name]!, this.ends[name + 1]!);
    }
    return keys;
  }

  /**
   * Runs up to about `countMax` of the operations that are ready, given that batch number `applied`
   * has been applied. Returns true if none are left. Operations run in groups of `AHEAD_MAX`, and
   * `prefetch` receives each group's keys just before it runs. Without `postpone`, even resting
   * origins' operations run.
   */
  run(
    applied: number,
    execute: (ops: DeferredOps, at: number) => void,
    prefetch: Prefetch = () => {},
    countMax = Number.POSITIVE_INFINITY,
    postpone?: Postpone,
  ): boolean {
    if (this.held.length > 0) this.runHeld(applied, execute, postpone);
    for (let left = countMax; this.next < this.count && left > 0; ) {
      if (this.next % AHEAD_MAX === 0) {
        prefetch(this.keysAhead(), this.originAt(this.next).database);
      }
      // Advance first, so that the operation can't run twice if its reply reenters this method.
      const at = this.next++;
      if (this.mustWait(at, applied, postpone)) this.held.push(at);
      else {
        left--;
        execute(this, at);
      }
    }
    return this.size === 0;
  }

  /** Returns an empty instance, which reuses the memory unless it is large. */
  emptied(): DeferredOps {
    const positions = Math.max(this.specs.length, this.ends.length);
    if (this.bytes.length > keptBytes || positions > keptCount) return new DeferredOps();
    this.clear();
    return this;
  }

  private clear(): void {
    // Drops references to origins, so that closed connections can be freed.
    this.origins.fill(null, 0, this.count);
    this.count = 0;
    this.endCount = 0;
    this.held.length = 0;
    this.failures = null;
    this.used = 0;
    this.next = 0;
  }

  private mustWait(at: number, applied: number, postpone: Postpone | undefined): boolean {
    if (this.after[at]! > applied) return true;
    const origin = this.originAt(at);
    return origin.time?.isResting === true && postpone?.(origin) === true;
  }

  private runHeld(
    applied: number,
    execute: (ops: DeferredOps, at: number) => void,
    postpone: Postpone | undefined,
  ): void {
    const held = this.held;
    this.held = [];
    for (const at of held) {
      if (this.mustWait(at, applied, postpone)) this.held.push(at);
      else execute(this, at);
    }
  }

  private reserve(origin: Origin, spec: DeferredSpec, after: number): number {
    const at = this.count++;
    this.specs[at] = spec;
    this.origins[at] = origin;
    this.after[at] = after;
    this.first[at] = this.endCount;
    return at;
  }

  private append(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    if (this.used + length > this.bytes.length) {
      const wider = new Uint8Array(Math.max(firstBytes, this.bytes.length * 2, this.used + length));
      wider.set(this.bytes.subarray(0, this.used));
      this.bytes = wider;
    }
    if (length <= 32) {
      for (let at = 0; at < length; at++) this.bytes[this.used + at] = source[start + at]!;
    } else {
      this.bytes.set(source.subarray(start, end), this.used);
    }
    this.used += length;
    this.ends[this.endCount++] = this.used;
  }
}
