/** Collects the keys and requests of a generated trace. */
import { Op, overheadBytes, type Trace } from '../trace.js';
import { Random } from './random.js';
import { day, pickTtl, type TtlMix, toTtlMs } from './ttls.js';

const seed = 7;

export class TraceBuilder {
  readonly random = new Random(seed);
  /** The time between two requests. */
  readonly dtMs: number;
  /** The number of requests so far. */
  length = 0;
  private readonly keys: Uint32Array;
  private readonly ops: Uint8Array;
  private readonly sizes: number[] = [];
  private readonly ttlsMs: number[] = [];

  constructor(requests: number, spanSeconds = day) {
    this.dtMs = (spanSeconds * 1000) / requests;
    this.keys = new Uint32Array(requests);
    this.ops = new Uint8Array(requests);
  }

  get isFull(): boolean {
    return this.length === this.keys.length;
  }

  /** Returns the new key's number. `bytes` is null for all keys of a trace without sizes. */
  addKey(bytes: number | null, ttl: number | TtlMix): number {
    if (bytes !== null) this.sizes.push(Math.round(bytes + overheadBytes));
    const seconds = typeof ttl === 'number' ? ttl : pickTtl(ttl, this.random.fraction());
    return this.ttlsMs.push(toTtlMs(seconds)) - 1;
  }

  request(key: number, op: number = Op.get): void {
    this.keys[this.length] = key;
    this.ops[this.length++] = op;
  }

  build(): Trace {
    return {
      n: this.length,
      nkeys: this.ttlsMs.length,
      dtMs: this.dtMs,
      key: this.keys,
      op: this.ops.some((op) => op !== Op.get) ? this.ops : null,
      size: this.sizes.length > 0 ? Uint32Array.from(this.sizes) : null,
      ttlMs: Float64Array.from(this.ttlsMs),
    };
  }
}
