/**
 * Parses a client's commands, including inline ones. We use a custom parser, because redis-parser
 * assumes trusted input. This one checks every length before allocating memory, never scans a byte
 * twice, and doesn't copy a command that arrives within one chunk.
 *
 * Its errors are the same as in Redis 7.2, and the connection must be closed after one. It is
 * stricter than Redis in one case: a bulk string must end with CRLF, while Redis skips any two
 * bytes.
 */
import { limits } from '../limits.js';
import type { CommandMemory } from '../ports.js';
import { Args, type ArgsOwner } from './args.js';
import { splitInline } from './inline.js';
import { respLimits } from './limits.js';

const CR = 13;
const LF = 10;
const STAR = 42;
const DOLLAR = 36;
const MINUS = 45;
const ZERO = 48;
const noBulk = -1;
/**
 * The buffer grows to at most this many times the received bytes, whatever length was announced.
 */
const growthMax = 16;
/**
 * A buffer gets spare space beyond the bytes that have arrived, because the next read may end in
 * the middle of another command. roomFor() caps that space, but never at less than this.
 */
const spareBytesMin = 16 * 1024;
const nothing = Buffer.alloc(0);

/**
 * `command` means that a command is complete, `more` that parsing must stop because input is
 * missing or invalid, and `again` that parsing can continue.
 */
type ParseStep = 'command' | 'more' | 'again';

export class RequestParser implements ArgsOwner {
  /** The command that next() found. It is valid until the next call of next() or feed(). */
  readonly args = new Args();
  /** The text after "Protocol error: ", or null if the input is valid so far. */
  error: string | null = null;
  /**
   * Set if the client is sending HTTP, which may be a cross-protocol attack. Close the connection
   * without replying, like Redis's securityWarningCommand().
   */
  crossProtocol = false;
  /** A command exceeds the maximum size. Close the connection without an answer, as Redis does. */
  tooLarge = false;
  /** Lower limits apply until the client has authenticated. */
  authenticated = true;
  /** The setting proto-max-bulk-len. */
  bulkBytesMax = 512 * 1024 * 1024;
  /** The setting client-query-buffer-limit: the maximum size of one command. */
  queryBytesMax = 1024 * 1024 * 1024;
  private buffer: Buffer = nothing;
  /** Whether the parser allocated the buffer and may write to it. */
  private owned = false;
  /**
   * Whether the buffer can be returned to `memory`. A large buffer can't once it has held a
   * complete command, because that command may keep a view of it.
   */
  private isReusable = false;
  /** The position at which the current command begins. */
  private from = 0;
  private at = 0;
  private end = 0;
  /** How far the current line has been searched for its end, so that the search can resume. */
  private scanned = 0;
  private argumentsLeft = 0;
  private bulkBytes = noBulk;

  /** `memory` is a pool of buffers for commands of at least `pooledCommandBytesMin` bytes. */
  constructor(private readonly memory: CommandMemory | null = null) {}

  /** Bytes in the buffer that are not part of a returned command. */
  get buffered(): number {
    return this.end - this.at;
  }

  /** Like `buffered`, plus the bytes of the command that was returned last. */
  get held(): number {
    return this.end - this.from;
  }

  /** A lower bound on the incomplete command's size, based on the headers received so far. */
  get expected(): number {
    return Math.max(this.held, this.announced);
  }

  private get announced(): number {
    return this.bulkBytes === noBulk ? 0 : this.at - this.from + this.bulkBytes + 2;
  }

  /** Whether parsing has stopped because of an error. */
  get failed(): boolean {
    return this.error !== null || this.crossProtocol || this.tooLarge;
  }

  /** Adds input, in place if possible. The chunk must not change until keep() has been called. */
  feed(chunk: Buffer): void {
    if (this.failed) return;
    if (this.argumentsLeft === 0 && this.at === this.end) this.use(chunk);
    else this.append(chunk);
  }

  /**
   * Returns true if `args` contains a command, and false if more bytes are needed or the parser has
   * failed.
   */
  next(): boolean {
    while (!this.failed) {
      if (this.argumentsLeft > 0) return this.readBulks();
      this.from = this.at;
      if (this.at >= this.end) {
        this.use(nothing);
        return false;
      }
      const begun = this.buffer[this.at] === STAR ? this.readHeader() : this.readInline();
      if (begun === 'command') return true;
      if (begun === 'more') return false;
    }
    return false;
  }

  /**
   * Copies whatever is still needed from the last chunk, so that the caller can reuse the chunk.
   * Pass false for `mayGrow` if the rest of the command won't be read soon.
   */
  keep(mayGrow = true): void {
    const needed = this.end - this.from;
    if (this.owned || needed === 0) return;
    // An incomplete command gets space for the bytes to come. Complete commands may be waiting for
    // a long time, so they only get what they need.
    this.move(this.argumentsLeft > 0 && mayGrow ? this.roomFor(needed) : needed);
  }

  /**
   * Gives up the buffer, so that the command that next() found can become a log entry without being
   * copied. The parser continues with a copy of the bytes after that command.
   */
  letGo(): void {
    const rest = Buffer.from(this.buffer.subarray(this.at, this.end));
    this.buffer = rest;
    this.isReusable = false;
    this.from = 0;
    this.at = 0;
    this.scanned = 0;
    this.end = rest.length;
  }

  private use(chunk: Buffer): void {
    if (this.isReusable) this.memory!.giveBack(this.buffer);
    this.isReusable = false;
    this.buffer = chunk;
    this.owned = false;
    this.from = 0;
    this.at = 0;
    this.scanned = 0;
    this.end = chunk.length;
    // An idle client must not keep its last chunk in memory.
    if (chunk.length === 0) this.args.reset(nothing);
  }

  /** Appends the next chunk to an incomplete command. */
  private append(chunk: Buffer): void {
    const needed = this.end - this.from + chunk.length;
    if (needed > this.queryBytesMax) {
      this.tooLarge = true;
      return;
    }
    if (!this.owned || this.end + chunk.length > this.buffer.length) {
      // If possible, move the pending bytes to the start of the same buffer. Otherwise, a client
      // that pipelines commands would make us allocate a new buffer for every socket read.
      const { length } = this.buffer;
      const fits = this.owned && needed <= length && length < limits.takenBytesMin;
      if (fits) this.moveTo(this.buffer, 0);
      else this.move(this.roomFor(needed));
    }
    chunk.copy(this.buffer, this.end);
    this.end += chunk.length;
  }

  /** Moves the pending bytes to a new buffer of `room` bytes. */
  private move(room: number): void {
    const front = room < limits.takenBytesMin ? 0 : limits.takenRoomBytes;
    const { buffer, isReusable, memory } = this;
    const pooled = room < limits.pooledCommandBytesMin ? null : memory?.takeUnshared(front + room);
    this.moveTo(pooled ?? Buffer.allocUnsafe(front + room), front);
    if (isReusable) memory!.giveBack(buffer);
    this.isReusable = pooled != null;
  }

  private moveTo(target: Buffer, front: number): void {
    this.buffer.copy(target, front, this.from, this.end);
    const moved = front - this.from;
    if (this.args.bytes === this.buffer) this.args.rebase(target, moved);
    this.at += moved;
    this.scanned += moved;
    this.end += moved;
    this.from = front;
    this.buffer = target;
    this.owned = true;
  }

  /** Returns the buffer size for an incomplete command of which `needed` bytes have arrived. */
  private roomFor(needed: number): number {
    const { announced } = this;
    const behind = limits.clientReadBytes;
    const grownBytesMax = needed * growthMax;
    if (needed < limits.wholeRoomFromBytes) {
      return announced > needed
        ? Math.min(Math.max(announced + behind, needed * 2), grownBytesMax)
        : needed + Math.min(needed, Math.max(2 * this.held, spareBytesMin));
    }
    // The command is huge, so allocate generously: copying it again would be slow, and pages that
    // are never written take no memory.
    // If the command has already outgrown one such buffer, allocate the maximum size.
    const isSecond = this.buffer.length >= limits.wholeRoomFromBytes * growthMax;
    return (isSecond ? this.queryBytesMax : Math.max(announced, grownBytesMax)) + behind;
  }

  private readHeader(): ParseStep {
    const lineEnd = this.lineEnd('too big mbulk count string');
    if (lineEnd < 0) return 'more';
    const count = this.number(this.at + 1, lineEnd);
    if (count === null || count > limits.argumentsMax) return this.fail('invalid multibulk length');
    if (!this.authenticated && count > respLimits.unauthenticatedArgumentsMax) {
      return this.fail('unauthenticated multibulk length');
    }
    this.at = lineEnd + 2;
    // Redis ignores *0 and *-1.
    if (count <= 0) return 'again';
    this.args.reset(this.buffer);
    this.argumentsLeft = count;
    return 'again';
  }

  private readBulks(): boolean {
    while (this.argumentsLeft > 0) {
      if (this.bulkBytes === noBulk && !this.readBulkHeader()) return false;
      const bodyEnd = this.at + this.bulkBytes;
      if (this.end < bodyEnd + 2) return false;
      if (this.buffer[bodyEnd] !== CR || this.buffer[bodyEnd + 1] !== LF) {
        this.fail('expected CRLF after a bulk string');
        return false;
      }
      this.args.push(this.at, bodyEnd);
      this.at = bodyEnd + 2;
      this.bulkBytes = noBulk;
      this.argumentsLeft--;
    }
    if (this.owned) this.args.owner = this;
    this.isReusable &&= this.buffer.length < limits.takenBytesMin;
    return true;
  }

  /** The fast path for a complete, well-formed bulk header: "$", up to nine digits, and CRLF. */
  private readBulkHeader(): boolean {
    const { buffer, end } = this;
    let at = this.at;
    if (end - at < 4 || buffer[at] !== DOLLAR) return this.readBulkHeaderSlowly();
    const first = buffer[++at]!;
    let length = first - ZERO;
    if (length < 0 || length > 9) return this.readBulkHeaderSlowly();
    const last = Math.min(at + 9, end);
    while (++at < last) {
      const digit = buffer[at]! - ZERO;
      if (digit < 0 || digit > 9) break;
      length = length * 10 + digit;
    }
    const leadingZero = first === ZERO && at - this.at > 2;
    if (at + 1 >= end || buffer[at] !== CR || buffer[at + 1] !== LF || leadingZero) {
      return this.readBulkHeaderSlowly();
    }
    return this.beginBulk(length, at);
  }

  private readBulkHeaderSlowly(): boolean {
    if (this.at >= this.end) return false;
    const lineEnd = this.lineEnd('too big bulk count string');
    if (lineEnd < 0) return false;
    const type = this.buffer[this.at]!;
    if (type !== DOLLAR) {
      this.fail(`expected '$', got '${String.fromCharCode(type)}'`);
      return false;
    }
    return this.beginBulk(this.number(this.at + 1, lineEnd) ?? -1, lineEnd);
  }

  private beginBulk(length: number, lineEnd: number): boolean {
    if (length < 0 || length > this.bulkBytesMax) this.fail('invalid bulk length');
    else if (!this.authenticated && length > respLimits.unauthenticatedBulkBytesMax) {
      this.fail('unauthenticated bulk length');
    } else if (lineEnd - this.from + length > this.queryBytesMax) this.tooLarge = true;
    else {
      this.at = lineEnd + 2;
      this.bulkBytes = length;
      return true;
    }
    return false;
  }

  /** Returns the index of the CR that ends the line at `at`, or -1. */
  private lineEnd(tooLong: string): number {
    const { buffer } = this;
    const stop = Math.min(this.end, this.at + limits.inlineBytesMax);
    let lineEnd = Math.max(this.at, this.scanned);
    while (lineEnd < stop && buffer[lineEnd] !== CR) lineEnd++;
    this.scanned = lineEnd;
    if (lineEnd === stop) {
      if (stop - this.at >= limits.inlineBytesMax) this.fail(tooLong);
      return -1;
    }
    if (lineEnd + 1 >= this.end) return -1;
    if (buffer[lineEnd + 1] === LF) return lineEnd;
    this.fail('expected LF after CR');
    return -1;
  }

  /**
   * Parses an integer like Redis's string2ll(): an optional minus sign and digits, without leading
   * zeros or spaces. Returns null for anything else.
   */
  private number(start: number, end: number): number | null {
    const negative = this.buffer[start] === MINUS;
    let at = negative ? start + 1 : start;
    const digits = end - at;
    const zeroFirst = this.buffer[at] === ZERO;
    if (digits < 1 || digits > 15 || (zeroFirst && (digits > 1 || negative))) return null;
    let value = 0;
    for (; at < end; at++) {
      const digit = this.buffer[at]! - ZERO;
      if (digit < 0 || digit > 9) return null;
      value = value * 10 + digit;
    }
    return negative ? -value : value;
  }

  private readInline(): ParseStep {
    const found = this.buffer.indexOf(LF, Math.max(this.at, this.scanned));
    // Ignore a match beyond `end`, where the buffer may hold stale bytes.
    const lineEnd = found >= 0 && found < this.end ? found : -1;
    const stop = lineEnd < 0 ? this.end : lineEnd;
    this.scanned = stop;
    if (stop - this.at > limits.inlineBytesMax) return this.fail('too big inline request');
    if (lineEnd < 0) return 'more';
    const textEnd = lineEnd > this.at && this.buffer[lineEnd - 1] === CR ? lineEnd - 1 : lineEnd;
    const words = splitInline(this.buffer.subarray(this.at, textEnd));
    this.at = lineEnd + 1;
    if (words === null) return this.fail('unbalanced quotes in request');
    return words.length === 0 ? 'again' : this.give(words);
  }

  /** Puts the words of an inline command into `args`, unless they look like an HTTP request. */
  private give(words: readonly Buffer[]): ParseStep {
    const first = words[0]!.toString('latin1').toLowerCase();
    if (first === 'post' || first === 'host:') {
      this.crossProtocol = true;
      return 'more';
    }
    this.args.reset(Buffer.concat(words));
    let at = 0;
    for (const word of words) {
      this.args.push(at, at + word.length);
      at += word.length;
    }
    return 'command';
  }

  private fail(error: string): 'more' {
    this.error = error;
    return 'more';
  }
}
