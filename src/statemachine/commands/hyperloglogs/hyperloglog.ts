/**
 * A HyperLogLog in the format of Redis (hyperloglog.c), so that its value is the same string:
 *
 * "HYLL" | encoding u8 | 3 unused bytes | cached cardinality u64 | registers
 *
 * There are 16,384 registers of 6 bits. While few of them are set, the sparse encoding has runs of
 * equal registers: 00llllll is up to 64 zeros, 01llllll llllllll is up to 16,384 zeros, and
 * 1vvvvvll is a value from 1 to 32 that repeats up to 4 times. The stored lengths and values are
 * one less.
 */
import { latin1Bytes } from '../../bytes/latin1.js';
import { MurmurHash } from '../../bytes/murmur-hash.js';

const magic = latin1Bytes('HYLL');
export const Encoding = { dense: 0, sparse: 1 } as const;
const encodingAt = 4;
const cachedAt = 8;
/** The highest bit of the cached cardinality marks it as outdated. */
const outdatedAt = 15;
const outdatedFlag = 0x80;
const headBytes = 16;

export const registerCount = 2 ** 14;
/** A register's maximum value, reached when the hash's upper 50 bits are all zero (see add()). */
export const registerMax = 51;
const registerBits = 6;
const denseBytes = headBytes + (registerCount * registerBits) / 8;
/** An upper bound on a HyperLogLog's length, in either encoding. */
export const hyperLogLogBytesMax = 2 * denseBytes;
/** The default of hll-sparse-max-bytes in Redis. */
const sparseBytesMax = 3000;

const shortZerosMax = 64;
const sparseValueMax = 32;
const valueRunMax = 4;
/** After a change, at most this many runs are checked for an equal neighbour to merge with. */
const joinedRunsMax = 5;

const hashSeed = 0xadc83b19;
const murmur = new MurmurHash();

/**
 * Returns null unless the bytes are a HyperLogLog. The runs of a sparse one may still be damaged.
 */
export function parseHyperLogLog(bytes: Uint8Array): HyperLogLog | null {
  if (bytes.length < headBytes || magic.some((byte, at) => bytes[at] !== byte)) return null;
  const encoding = bytes[encodingAt]!;
  const isKnown = encoding === Encoding.dense || encoding === Encoding.sparse;
  if (!isKnown || (encoding === Encoding.dense && bytes.length !== denseBytes)) return null;
  return new HyperLogLog(bytes);
}

export function emptyHyperLogLog(): HyperLogLog {
  const bytes = new Uint8Array(headBytes + 2);
  bytes.set(magic);
  bytes[encodingAt] = Encoding.sparse;
  bytes.set(zeros(registerCount), headBytes);
  return new HyperLogLog(bytes);
}

function zeros(length: number): readonly number[] {
  if (length === 0) return [];
  if (length <= shortZerosMax) return [length - 1];
  return [0x40 | ((length - 1) >>> 8), (length - 1) & 0xff];
}

function run(value: number, length: number): readonly number[] {
  if (value === 0) return zeros(length);
  return length === 0 ? [] : [0x80 | ((value - 1) << 2) | (length - 1)];
}

const isLongRun = (first: number) => first >= 0x40 && first < 0x80;
const valueOfRun = (first: number) => (first < 0x80 ? 0 : ((first >>> 2) & 0x1f) + 1);

export class HyperLogLog {
  /** Takes over the bytes, which must not be shared. */
  constructor(public bytes: Uint8Array) {}

  get isDense(): boolean {
    return this.bytes[encodingAt] === Encoding.dense;
  }

  /** The cached cardinality, or null if it is outdated. */
  get cached(): bigint | null {
    if ((this.bytes[outdatedAt]! & outdatedFlag) !== 0) return null;
    const { buffer, byteOffset, length } = this.bytes;
    return new DataView(buffer, byteOffset, length).getBigUint64(cachedAt, true);
  }

  /** Marks the cached cardinality as outdated. Call this after every change. */
  forgetCached(): void {
    this.bytes[outdatedAt]! |= outdatedFlag;
  }

  /** Adds an element. Returns whether a register has changed, or null if the value is damaged. */
  add(bytes: Uint8Array, start: number, end: number): boolean | null {
    murmur.hash(bytes, start, end, hashSeed);
    const { high, low } = murmur;
    // The low 14 bits select the register. Its value is the 1-based position of the lowest set bit
    // in the rest of the hash.
    const rest = (low >>> 14) | (high << 18);
    // `rest` holds 32 of those 50 bits. `1 << 18` stops the search just after the other 18.
    const position = rest === 0 ? 32 + lowestBit((high >>> 14) | (1 << 18)) : lowestBit(rest);
    return this.raise(low & (registerCount - 1), position + 1);
  }

  /** Sets a register unless it is higher. Returns the same as add(). */
  raise(register: number, value: number): boolean | null {
    if (!this.isDense) return this.raiseSparse(register, value);
    if (this.denseRegister(register) >= value) return false;
    this.setDense(register, value);
    return true;
  }

  private denseRegister(register: number): number {
    const bit = register * registerBits;
    const at = headBytes + (bit >>> 3);
    return ((this.bytes[at]! | ((this.bytes[at + 1] ?? 0) << 8)) >>> (bit & 7)) & 0x3f;
  }

  private setDense(register: number, value: number): void {
    const bit = register * registerBits;
    const at = headBytes + (bit >>> 3);
    const [mask, bits] = [0x3f << (bit & 7), value << (bit & 7)];
    this.bytes[at] = (this.bytes[at]! & ~mask) | bits;
    if (mask > 0xff) this.bytes[at + 1] = (this.bytes[at + 1]! & ~(mask >>> 8)) | (bits >>> 8);
  }

  private raiseSparse(register: number, value: number): boolean | null {
    const { bytes } = this;
    if (value > sparseValueMax) return this.raiseAsDense(register, value);
    let [before, at, first] = [headBytes, headBytes, 0];
    while (at < bytes.length && first + this.runLength(at) <= register) {
      first += this.runLength(at);
      before = at;
      at += this.runBytes(at);
    }
    if (at + this.runBytes(at) > bytes.length) return null;
    const old = valueOfRun(bytes[at]!);
    if (old >= value) return false;
    const after = first + this.runLength(at) - register - 1;
    const runs = [...run(old, register - first), ...run(value, 1), ...run(old, after)];
    const more = runs.length - this.runBytes(at);
    if (more > 0 && bytes.length + more > sparseBytesMax) return this.raiseAsDense(register, value);
    const changed = new Uint8Array(bytes.length + more);
    changed.set(bytes.subarray(0, at));
    changed.set(runs, at);
    changed.set(bytes.subarray(at + this.runBytes(at)), at + runs.length);
    this.bytes = changed;
    this.joinRuns(before);
    return true;
  }

  private runLength(at: number): number {
    const first = this.bytes[at]!;
    if (first >= 0x80) return (first & 3) + 1;
    return isLongRun(first) ? (((first & 0x3f) << 8) | (this.bytes[at + 1] ?? 0)) + 1 : first + 1;
  }

  private runBytes(at: number): number {
    return isLongRun(this.bytes[at]!) ? 2 : 1;
  }

  /** Joins runs of the same value from `start` on. */
  private joinRuns(start: number): void {
    let at = start;
    for (let left = joinedRunsMax; left > 0 && at < this.bytes.length; left--) {
      const value = valueOfRun(this.bytes[at]!);
      const next = at + this.runBytes(at);
      const isSame =
        value > 0 && next < this.bytes.length && valueOfRun(this.bytes[next]!) === value;
      const length = isSame ? this.runLength(at) + this.runLength(next) : valueRunMax + 1;
      if (length > valueRunMax) {
        at = next;
        continue;
      }
      const [joined] = run(value, length);
      this.bytes[next] = joined!;
      this.bytes.copyWithin(at, next);
      this.bytes = this.bytes.subarray(0, -1);
    }
  }

  private raiseAsDense(register: number, value: number): boolean | null {
    return this.makeDense() ? this.raise(register, value) : null;
  }

  /** Lists the runs of a sparse value as PFDEBUG of Redis does: "z:1 Z:900 v:2,3". */
  describeRuns(): string {
    const runs: string[] = [];
    for (let at = headBytes; at < this.bytes.length; at += this.runBytes(at)) {
      const [value, length] = [valueOfRun(this.bytes[at]!), this.runLength(at)];
      const zeros = isLongRun(this.bytes[at]!) ? `Z:${length}` : `z:${length}`;
      runs.push(value === 0 ? zeros : `v:${value},${length}`);
    }
    return runs.join(' ');
  }

  /** Converts to the dense encoding. Returns false if the value is damaged. */
  makeDense(): boolean {
    if (this.isDense) return true;
    const registers = new Uint8Array(registerCount);
    if (!this.mergeInto(registers)) return false;
    const dense = new Uint8Array(denseBytes);
    dense.set(this.bytes.subarray(0, headBytes));
    dense[encodingAt] = Encoding.dense;
    this.bytes = dense;
    for (const [register, value] of registers.entries()) {
      if (value > 0) this.setDense(register, value);
    }
    return true;
  }

  /**
   * Sets each byte of `registers` to the maximum of itself and this value's register. Returns false
   * if the value is damaged.
   */
  mergeInto(registers: Uint8Array): boolean {
    if (this.isDense) {
      for (let register = 0; register < registerCount; register++) {
        const value = this.denseRegister(register);
        if (value > registers[register]!) registers[register] = value;
      }
      return true;
    }
    let register = 0;
    for (let at = headBytes; at < this.bytes.length; at += this.runBytes(at)) {
      const end = register + this.runLength(at);
      if (end > registerCount) return false;
      const value = valueOfRun(this.bytes[at]!);
      for (; value > 0 && register < end; register++) {
        if (value > registers[register]!) registers[register] = value;
      }
      register = end;
    }
    return register === registerCount;
  }
}

function lowestBit(word: number): number {
  return 31 - Math.clz32(word & -word);
}
