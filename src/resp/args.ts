/**
 * Represents a command's arguments as offsets into a byte array, so that a command can pass from
 * the socket to the log, and on to the keyspace, without allocating a Buffer or a string per
 * argument. The request parser and the log's batch reader reuse their Args, so it's only valid
 * until they read the next command. Argument 0 is the command's name, as in Redis's argv. It is
 * empty in commands that come from the log, which stores a numeric opcode instead of the name.
 */
import { limits } from '../limits.js';
import { widened } from './growing-arrays.js';

const textPieceBytes = 4096;
/** Up to this length, copying bytes to a plain array is faster than creating a view of them. */
const listedBytes = 256;
/** Initial capacity of objects that are reused for many commands. */
const usualCount = 16;
const noBytes = new Uint8Array(0);

/** Reusable arrays of character codes, indexed by their length and created on demand. */
const codesByLength: (number[] | null)[] = Array.from({ length: listedBytes + 1 }, () => null);

/** Converts bytes to a string with one character per byte. */
export function textOfBytes(bytes: Uint8Array, start: number, end: number): string {
  const length = end - start;
  if (length <= 0) return '';
  if (length === 1) return String.fromCharCode(bytes[start]!);
  if (length > listedBytes) return textOfManyBytes(bytes, start, end);
  const codes = codesByLength[length] ?? addCodes(length);
  for (let at = 0; at < length; at++) codes[at] = bytes[start + at]!;
  return String.fromCharCode.apply(null, codes);
}

function addCodes(length: number): number[] {
  const codes: number[] = [];
  while (codes.length < length) codes.push(0);
  codesByLength[length] = codes;
  return codes;
}

/** Converts in pieces, because a function call can only take a limited number of arguments. */
function textOfManyBytes(bytes: Uint8Array, start: number, end: number): string {
  let text = '';
  for (let at = start; at < end; at += textPieceBytes) {
    const piece = bytes.subarray(at, Math.min(end, at + textPieceBytes));
    // With spread syntax, this would take ten times as long.
    text += String.fromCharCode.apply(null, piece as unknown as number[]);
  }
  return text;
}

export class Args {
  bytes: Uint8Array = noBytes;
  count = 0;
  /** Null if `bytes` are only borrowed. */
  owner: ArgsOwner | null = null;
  /**
   * The two extra arguments of TGCACHE ONCE, which makes a command safe to retry: the session, and
   * the number under which the reply is stored. In the log, they come before the other arguments.
   * Null for all other commands.
   */
  attempt: Args | null = null;
  /** The object that takeAttempt() reuses. */
  private ownAttempt: Args | null = null;
  /** The start and end offset of each argument, interleaved. */
  private positions: Int32Array<ArrayBuffer>;

  /** `count` is the expected number of arguments. */
  constructor(count = usualCount) {
    this.positions = new Int32Array(2 * Math.max(1, count));
  }

  reset(bytes: Uint8Array): void {
    this.bytes = bytes;
    this.count = 0;
    this.owner = null;
    this.attempt = null;
  }

  /** Lets go of the bytes. An object that is reused would otherwise keep a large command alive. */
  release(): void {
    this.reset(noBytes);
    this.ownAttempt?.reset(noBytes);
  }

  push(start: number, end: number): void {
    const at = this.count * 2;
    if (at + 2 > this.positions.length) this.widen();
    this.positions[at] = start;
    this.positions[at + 1] = end;
    this.count++;
  }

  private widen(): void {
    const { positions } = this;
    this.positions = new Int32Array(
      widened(positions, 2 * positions.byteLength),
      0,
      2 * positions.length,
    );
  }

  /** Points the arguments at a copy of their bytes, in which all offsets are shifted by `delta`. */
  rebase(bytes: Uint8Array, delta: number): void {
    this.bytes = bytes;
    for (let at = 0; at < this.count * 2; at++) this.positions[at]! += delta;
  }

  /** Adjusts the position of one argument that was moved within the bytes. */
  moved(index: number, start: number): void {
    const length = this.length(index);
    this.positions[index * 2] = start;
    this.positions[index * 2 + 1] = start + length;
  }

  /** Moves the first two arguments after the name to `attempt`. */
  takeAttempt(): void {
    this.ownAttempt ??= new Args();
    this.ownAttempt.pointAt(this, 1, 3);
    this.attempt = this.ownAttempt;
    const { positions } = this;
    this.count -= 2;
    for (let at = 2; at < this.count * 2; at++) positions[at] = positions[at + 4]!;
    // Make argument 0 empty and put it after the attempt, so that `byteLength` excludes the
    // attempt.
    const from = this.ownAttempt.end(1);
    positions[0] = from;
    positions[1] = from;
  }

  /** Makes this a view of `other`'s arguments from `first` up to, but not including, `end`. */
  pointAt(other: Args, first: number, end: number): void {
    this.reset(other.bytes);
    for (let index = first; index < end; index++) this.push(other.start(index), other.end(index));
  }

  /** Returns the arguments from `first` on as a separate command, in the same bytes. */
  from(first: number): Args {
    const rest = new Args();
    rest.pointAt(this, first, this.count);
    return rest;
  }

  /** Returns a copy with its own bytes, which stays valid when this object is reused. */
  clone(): Args {
    const copy = new Args(this.count);
    const from = this.count === 0 ? 0 : this.start(0);
    const to = this.count === 0 ? 0 : this.end(this.count - 1);
    // slice() of a Node.js Buffer would return a view, not a copy.
    copy.reset(new Uint8Array(this.bytes.subarray(from, to)));
    for (let index = 0; index < this.count; index++) {
      copy.push(this.start(index) - from, this.end(index) - from);
    }
    if (this.attempt !== null) copy.attempt = this.attempt.clone();
    return copy;
  }

  /** Returns a copy with one more argument, given as text with one character per byte. */
  with(text: string): Args {
    const all = this.clone();
    const from = all.bytes.length;
    const bytes = new Uint8Array(from + text.length);
    bytes.set(all.bytes);
    for (let at = 0; at < text.length; at++) bytes[from + at] = text.charCodeAt(at);
    all.rebase(bytes, 0);
    all.push(from, bytes.length);
    return all;
  }

  /** Like clone(), but a large command takes over its owner's buffer instead of being copied. */
  keep(): Args {
    if (this.owner === null || this.byteLength < limits.takenBytesMin) return this.clone();
    this.owner.letGo();
    this.owner = null;
    return this.from(0);
  }

  start(index: number): number {
    return this.positions[index * 2]!;
  }

  end(index: number): number {
    return this.positions[index * 2 + 1]!;
  }

  length(index: number): number {
    return this.positions[index * 2 + 1]! - this.positions[index * 2]!;
  }

  /** The size of all arguments, including the bytes between them. */
  get byteLength(): number {
    return this.count === 0 ? 0 : this.end(this.count - 1) - this.start(0);
  }

  /** Returns a view of the argument's bytes. Copy it if you need to keep it. */
  view(index: number): Uint8Array {
    return this.bytes.subarray(this.start(index), this.end(index));
  }

  /** Returns at most `bytesMax` bytes of the argument as latin1, with one character per byte. */
  text(index: number, bytesMax = Number.POSITIVE_INFINITY): string {
    const start = this.start(index);
    const end = this.end(index);
    return textOfBytes(this.bytes, start, end - start > bytesMax ? start + bytesMax : end);
  }

  /** Returns all arguments from `first` on as latin1. */
  texts(first: number): string[] {
    const texts: string[] = [];
    for (let index = first; index < this.count; index++) texts.push(this.text(index));
    return texts;
  }

  /** Returns the text up to the first NUL byte, which is all that Redis's error messages show. */
  printed(index: number, bytesMax?: number): string {
    const text = this.text(index, bytesMax);
    const end = text.indexOf('\0');
    return end < 0 ? text : text.slice(0, end);
  }

  /**
   * Compares the argument with an upper-case ASCII word, ignoring case, as Redis does for options.
   */
  is(index: number, upperCaseWord: string): boolean {
    const start = this.start(index);
    if (this.end(index) - start !== upperCaseWord.length) return false;
    for (let at = 0; at < upperCaseWord.length; at++) {
      const byte = this.bytes[start + at]!;
      const upper = byte >= 97 && byte <= 122 ? byte - 32 : byte;
      if (upper !== upperCaseWord.charCodeAt(at)) return false;
    }
    return true;
  }
}

/** The owner of the buffer that an Args points into, such as the request parser. */
export interface ArgsOwner {
  /** Transfers the ownership of the bytes to the caller. The arguments stay valid. */
  letGo(): void;
}
