/**
 * Collects and encodes touches. Reads don't go through the log, but every replica must know which
 * keys were read in order to evict the same ones. So each node notes the records that its reads use
 * during a window of time, and then has them logged as a batch. The collector is local to the node,
 * not part of the replicated state. It notes each record once per window, and only if the touch
 * would have an effect.
 *
 * A batch consists of varints: the keyspace's `changes` counter when the window ended, the number
 * of records, and the sorted record numbers as deltas. Since Level.adaptiveProbation, a count and
 * the hashes of evicted keys that reads have missed may follow.
 */

import { agreedLimits } from '../../agreed-limits.js';
import { TgError } from '../../errors.js';

/** The part of the keyspace that the collector needs. */
export interface TouchedKeyspace {
  /** A record is the number that identifies a key in the keyspace. All are below this limit. */
  readonly recordLimit: number;
  /** Tells whether a use of a key could affect eviction, and so is worth logging. */
  readonly uses: { wantsTouch(record: number): boolean };
  /** Returns a number that changes with every modification of the key. */
  version(record: number): number;
}

export class TouchCollector {
  private readonly records = new Int32Array(agreedLimits.touchRecordsMax);
  private readonly versions = new Float64Array(agreedLimits.touchRecordsMax);
  private held = 0;
  /** A bitmap of the records that have been noted in this window. */
  private noted = new Uint32Array(1024);

  /** The number of records that have been noted in this window. */
  get count(): number {
    return this.held;
  }

  get isFull(): boolean {
    return this.count === agreedLimits.touchRecordsMax;
  }

  /** Call this when a read has used the key in this record. */
  note(keyspace: TouchedKeyspace, record: number): void {
    if (this.isFull) return;
    const word = record >>> 5;
    if (word >= this.noted.length) this.widen(word);
    const bit = 1 << (record & 31);
    if ((this.noted[word]! & bit) !== 0 || !keyspace.uses.wantsTouch(record)) return;
    this.noted[word] = this.noted[word]! | bit;
    this.records[this.held] = record;
    this.versions[this.held] = keyspace.version(record);
    this.held++;
  }

  /**
   * Ends the window, and returns the noted record numbers in ascending order. It omits keys that
   * have changed since they were noted, so the result is valid as of the keyspace's current
   * `changes`.
   */
  drain(keyspace: TouchedKeyspace): Int32Array {
    let kept = 0;
    for (let at = 0; at < this.held; at++) {
      const record = this.records[at]!;
      this.noted[record >>> 5] = 0;
      if (record >= keyspace.recordLimit || keyspace.version(record) !== this.versions[at])
        continue;
      this.records[kept++] = record;
    }
    this.held = 0;
    return this.records.slice(0, kept).sort();
  }

  private widen(word: number): void {
    const wider = new Uint32Array(Math.max(word + 1, this.noted.length * 2));
    wider.set(this.noted);
    this.noted = wider;
  }
}

/** The part of the keyspace that the collector of misses needs. */
export interface MissSource {
  /** Tells whether a miss could affect eviction. Null if misses currently don't matter. */
  readonly misses: { wantsMiss(hash: number): boolean } | null;
}

/** Collects the hashes of evicted keys that local reads have tried to find. */
export class MissCollector {
  private readonly hashes = new Int32Array(agreedLimits.touchMissesMax);
  private held = 0;

  get isFull(): boolean {
    return this.held === this.hashes.length;
  }

  note({ misses }: MissSource, hash: number): void {
    if (!this.isFull && misses?.wantsMiss(hash)) this.hashes[this.held++] = hash;
  }

  /** Ends the window. Returns each hash once, omitting keys that have since been stored again. */
  drain({ misses }: MissSource): Int32Array {
    const left = this.hashes.subarray(0, this.held).filter((hash) => misses?.wantsMiss(hash));
    this.held = 0;
    return left.sort().filter((hash, at) => hash !== left[at - 1]);
  }
}

export interface TouchBatch {
  /** The keyspace's count of modifications (`changes`) when the records were collected. */
  readonly validAt: number;
  readonly records: Int32Array;
  /** The hashes of missed keys, if there are any. */
  readonly missed?: Int32Array;
}

const VARINT_BYTES_MAX = 5;

/**
 * `records` must be in ascending order without duplicates. Each delta is then at least 1, so it is
 * stored minus 1. The buffer has space for three more varints: `validAt` and the two counts.
 */
export function encodeTouches({ validAt, records, missed }: TouchBatch): Uint8Array {
  const bytes = new Uint8Array((records.length + (missed?.length ?? 0) + 3) * VARINT_BYTES_MAX);
  let at = writeVarint(bytes, 0, validAt >>> 0);
  at = writeVarint(bytes, at, records.length);
  let previous = -1;
  for (let index = 0; index < records.length; index++) {
    at = writeVarint(bytes, at, records[index]! - previous - 1);
    previous = records[index]!;
  }
  if (missed !== undefined && missed.length > 0) {
    at = writeVarint(bytes, at, missed.length);
    for (const hash of missed) at = writeVarint(bytes, at, hash >>> 0);
  }
  return bytes.slice(0, at);
}

/** Throws CORRUPT unless the bytes from `start` to `end` are exactly one batch. */
export function decodeTouches(bytes: Uint8Array, start: number, end: number): TouchBatch {
  const reader = new VarintReader(bytes, start, end);
  const validAt = reader.next();
  const count = reader.next();
  if (count > agreedLimits.touchRecordsMax) throw damaged();
  const records = new Int32Array(count);
  let previous = -1;
  for (let index = 0; index < count; index++) {
    previous += reader.next() + 1;
    if (previous > 0x7fffffff) throw damaged();
    records[index] = previous;
  }
  if (reader.isAtEnd) return { validAt, records };
  const length = reader.next();
  if (length === 0 || length > agreedLimits.touchMissesMax) throw damaged();
  const missed = Int32Array.from({ length }, () => reader.next());
  if (!reader.isAtEnd) throw damaged();
  return { validAt, records, missed };
}

function writeVarint(bytes: Uint8Array, start: number, value: number): number {
  let at = start;
  let rest = value;
  while (rest >= 128) {
    bytes[at++] = (rest & 127) | 128;
    rest = rest >>> 7;
  }
  bytes[at++] = rest;
  return at;
}

function damaged(): TgError {
  return new TgError('CORRUPT', 'a batch of touches is damaged');
}

class VarintReader {
  constructor(
    private readonly bytes: Uint8Array,
    private at: number,
    private readonly end: number,
  ) {}

  /** Reads an unsigned 32-bit varint. */
  next(): number {
    let value = 0;
    for (let shift = 0; shift < 35; shift += 7) {
      if (this.at >= this.end) throw damaged();
      const byte = this.bytes[this.at++]!;
      value += (byte & 127) * 2 ** shift;
      if (byte < 128) {
        if (value > 0xffffffff) throw damaged();
        return value;
      }
    }
    throw damaged();
  }

  get isAtEnd(): boolean {
    return this.at === this.end;
  }
}
