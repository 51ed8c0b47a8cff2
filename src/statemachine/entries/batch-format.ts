/**
 * Encodes and decodes the payload of a `command` log entry, which the leader writes and every
 * replica applies. The leader puts a timestamp and a random seed in the header, so that all
 * replicas get the same results. A batch of commands looks like this:
 *
 *   header:        version u8 | kind u8 | stampMs f64 | seed u32 | count u32
 *   each command:  code | number of arguments | length and bytes of each argument
 *   each mark:     sender f64 | message f64 | first u32
 *
 * The numbers in a command are varints. Its code combines the opcode, the database, and a flag that
 * says whether the first two arguments are a TGCACHE ONCE attempt (`Args.attempt` in resp/args.ts).
 * Marks (BatchMark) are optional, and don't change the state. Releases that predate them never read
 * beyond the last command. Other kinds of payload have the same header and a body of their own.
 */

import { assert, TgError } from '../../errors.js';
import { limits } from '../../limits.js';
import { Args } from '../../resp/args.js';
import { copyBytes } from '../bytes/byte-ranges.js';
import { latin1Bytes, latin1Text } from '../bytes/latin1.js';

export const batchVersion = 1;
export const payloadHeaderBytes = 18;
/** Offset of the time stamp in the payload. */
export const stampOffset = 2;
/** Offset of the number of commands. */
const countOffset = 14;

/**
 * A node stops if it reaches an entry of an unknown kind, so new kinds need a level (levels.ts). A
 * `pulse` only advances the log's time, `touches` reports which keys were read, and `check` makes
 * each node compute a digest of its state.
 */
export const PayloadKind = {
  batch: 1,
  pulse: 2,
  touches: 3,
  settings: 4,
  level: 5,
  wallClock: 6,
  check: 7,
} as const;

/** Set in the code of a command whose arguments begin with an attempt. Opcodes are smaller. */
const attemptBit = 512;
/** A command's code holds its database number in this bit and the ones above it. */
const databaseShift = 10;

export function commandCode(opcode: number, database: number, isAttempt = false): number {
  const code = opcode | (database << databaseShift);
  return isAttempt ? code | attemptBit : code;
}

export function opcodeOf(code: number): number {
  return code & (attemptBit - 1);
}

export function isAttempt(code: number): boolean {
  return (code & attemptBit) !== 0;
}

export function databaseOf(code: number): number {
  return code >>> databaseShift;
}

/** Returns true if a payload changes the shared settings, which include the cluster's level. */
export function isSettings(payload: Uint8Array): boolean {
  return payload[1] === PayloadKind.settings || payload[1] === PayloadKind.level;
}

/** The shared setting in which the state stores the level. */
export const levelSetting = 'level';

/**
 * The shared setting that records the level at which a new cluster was formed. After an upgrade, a
 * leader waits before it raises the level, so that the operator can still roll back. A new cluster
 * has no older release to roll back to. This is among the first settings logged, so that every
 * leader knows that it may raise the level this far immediately.
 */
export const formedSetting = 'formed-at-level';

/**
 * Tells a follower that the commands it forwarded are in this entry, so that it can answer its
 * clients when it applies the entry.
 */
export interface BatchMark {
  /** The random id of the process that forwarded the commands. */
  readonly sender: number;
  /** The sequence number of the message in which it forwarded them. */
  readonly message: number;
  /** The position of that message's first command among the entry's commands. */
  readonly first: number;
}

const markBytes = 20;

const initialBytes = 64 * 1024;
/** Arguments up to this length are copied byte by byte, which costs less than creating a view. */
const loopBytesMax = 48;
/** Free bytes before a payload, for the header of its log record. */
export const batchRoomBytes = 32;
/** Maximum length of an encoded number. */
export const varintBytesMax = 5;
const varintFactorMax = 2 ** (7 * varintBytesMax);
/** If a huge batch has grown the buffer beyond this size, it is replaced before the next batch. */
const keptBytesMax = 4 * 1024 * 1024;

/** Finds a command's keys among its arguments, which the format itself knows nothing about. */
export interface KeyLocator {
  /** Returns the position of the argument that contains the first key, or 0 if there is none. */
  positionIn(opcode: number): number;
  /** Adds the key to `keys`, given that argument's offsets in `keys.bytes`. */
  add(opcode: number, start: number, end: number, keys: Args): void;
}

/** Provides memory for payloads, so that the writer needn't allocate it. */
export interface PayloadMemory {
  /** Returns a buffer for this many bytes, or null if the caller must allocate one itself. */
  take(bytes: number): Uint8Array | null;
  /**
   * Returns a view of the same memory, extended by `before` and `after` bytes, or null if it can't.
   */
  widen?(bytes: Uint8Array, before: number, after: number): Uint8Array | null;
}

/** Encodes the commands of one event loop iteration as a batch. */
export class BatchWriter {
  /** The writer's own buffer. `buffer` is the same, unless it was taken from a large command. */
  private own: Uint8Array = new Uint8Array(initialBytes);
  private buffer = this.own;
  /** Offset in the buffer at which the payload begins. */
  private from = batchRoomBytes;
  private used = batchRoomBytes + payloadHeaderBytes;
  /** True if the batch was built in a large command's buffer, so no more commands can be added. */
  isTaken = false;
  commandCount = 0;
  private marks: BatchMark[] = [];

  get byteLength(): number {
    return this.used - this.from;
  }

  /** True if there is nothing to log. A mark may have no commands. */
  get isEmpty(): boolean {
    return this.commandCount === 0 && this.marks.length === 0;
  }

  /** Releases the buffer if it has grown and holds no batch. */
  shrink(): void {
    if (!this.isEmpty || this.buffer.length === initialBytes) return;
    this.own = new Uint8Array(initialBytes);
    this.buffer = this.own;
  }

  begin(): void {
    if (this.own.length > keptBytesMax) this.own = new Uint8Array(initialBytes);
    this.buffer = this.own;
    this.from = batchRoomBytes;
    this.used = batchRoomBytes + payloadHeaderBytes;
    this.isTaken = false;
    this.commandCount = 0;
    if (this.marks.length > 0) this.marks = [];
  }

  /**
   * Adds a command, without its name. If it's the first and is large, it isn't copied: see take().
   */
  append(opcode: number, args: Args, database = 0): void {
    assert(!this.isTaken, 'a command follows one whose bytes became the batch');
    const { attempt } = args;
    const code = commandCode(opcode, database, attempt !== null);
    if (this.isEmpty && this.take(code, args)) return;
    // This is enough for two varints.
    this.reserve(10);
    this.varint(code);
    this.varint(args.count - 1 + (attempt?.count ?? 0));
    if (attempt !== null) this.attempt(attempt);
    for (let index = 1; index < args.count; index++) {
      this.argument(args.bytes, args.start(index), args.end(index));
    }
    this.commandCount++;
  }

  /**
   * Adds commands that a BatchWriter of another node encoded, and the mark that identifies them.
   */
  appendEncoded(
    commands: Uint8Array,
    { count, sender, message }: { count: number; sender: number; message: number },
    memory: PayloadMemory | null = null,
  ): void {
    assert(!this.isTaken, 'commands follow one whose bytes became the batch');
    this.isTaken = this.isEmpty && commands.length >= limits.takenBytesMin;
    // Build the batch around large commands in place if possible. Otherwise, copy them into a
    // buffer that finish() can return without copying them again.
    const inPlace = this.isTaken ? memory?.widen?.(commands, this.used, markBytes) : null;
    if (inPlace != null) this.buffer = inPlace;
    else {
      if (this.isTaken) this.buffer = new Uint8Array(this.used + commands.length + markBytes);
      else this.reserve(commands.length);
      this.buffer.set(commands, this.used);
    }
    this.used += commands.length;
    this.marks.push({ sender, message, first: this.commandCount });
    this.commandCount += count;
  }

  /**
   * Writes the header and returns the payload, which has `batchRoomBytes` of free space before it.
   * The writer never reuses the returned bytes. If it has to copy them, it uses `memory` if
   * possible.
   */
  finish(stampMs: number, seed: number, memory: PayloadMemory | null = null): Uint8Array {
    if (this.marks.length > 0) this.writeMarks();
    const { from, used, isTaken } = this;
    const bytes = isTaken ? this.buffer.subarray(from, used) : this.copy(memory);
    writeHeader(bytes, PayloadKind.batch, stampMs, seed, this.commandCount);
    return bytes;
  }

  private writeMarks(): void {
    this.reserve(this.marks.length * markBytes);
    const { buffer } = this;
    const view = new DataView(buffer.buffer, buffer.byteOffset, buffer.byteLength);
    for (const { sender, message, first } of this.marks) {
      view.setFloat64(this.used, sender, true);
      view.setFloat64(this.used + 8, message, true);
      view.setUint32(this.used + 16, first, true);
      this.used += markBytes;
    }
  }

  private copy(memory: PayloadMemory | null): Uint8Array {
    const { buffer, used } = this;
    const target = memory?.take(used) ?? null;
    if (target === null) return buffer.slice(0, used).subarray(batchRoomBytes);
    target.set(buffer.subarray(0, used));
    return new Uint8Array(target.buffer, target.byteOffset + batchRoomBytes, used - batchRoomBytes);
  }

  /**
   * Builds the batch in place in a large command's own buffer, because copying it would block the
   * node while fresh memory is paged in. The arguments are moved closer together, since RESP's
   * framing takes more space than our varints. Returns false if this isn't possible.
   */
  private take(code: number, args: Args): boolean {
    const last = args.count - 1;
    if (args.owner === null || last < 1 || args.byteLength < limits.takenBytesMin) return false;
    // The attempt may be in the part of the buffer that is overwritten below, so it is copied.
    const attempt = args.attempt?.clone() ?? null;
    const count = last + (attempt?.count ?? 0);
    const head =
      varintBytes(code) +
      varintBytes(count) +
      (attempt === null ? 0 : attemptBytes(attempt)) +
      varintBytes(args.length(1));
    const from = args.start(1) - head - payloadHeaderBytes;
    if (from < batchRoomBytes || !hasGaps(args)) return false;
    args.owner.letGo();
    args.owner = null;
    this.buffer = args.bytes;
    this.from = from;
    this.used = from + payloadHeaderBytes;
    this.isTaken = true;
    this.varint(code);
    this.varint(count);
    if (attempt !== null) this.attempt(attempt);
    for (let index = 1; index <= last; index++) this.moveUp(args, index);
    this.commandCount = 1;
    return true;
  }

  private attempt(attempt: Args): void {
    for (let index = 0; index < attempt.count; index++) {
      this.argument(attempt.bytes, attempt.start(index), attempt.end(index));
    }
  }

  /** Appends an argument that is already in the buffer, by moving it toward the front. */
  private moveUp(args: Args, index: number): void {
    const length = args.length(index);
    this.varint(length);
    if (this.used !== args.start(index)) {
      this.buffer.copyWithin(this.used, args.start(index), args.end(index));
      args.moved(index, this.used);
    }
    this.used += length;
  }

  private argument(source: Uint8Array, start: number, end: number): void {
    const length = end - start;
    this.reserve(5 + length);
    this.varint(length);
    const { buffer } = this;
    let at = this.used;
    if (length <= loopBytesMax) {
      for (let from = start; from < end; from++) buffer[at++] = source[from]!;
    } else buffer.set(source.subarray(start, end), at);
    this.used += length;
  }

  private varint(value: number): void {
    let left = value;
    while (left > 127) {
      this.buffer[this.used++] = (left & 127) | 128;
      left >>>= 7;
    }
    this.buffer[this.used++] = left;
  }

  private reserve(bytes: number): void {
    const needed = this.used + bytes;
    if (needed <= this.buffer.length) return;
    const wider = new Uint8Array(Math.max(needed, this.buffer.length * 2));
    wider.set(this.buffer.subarray(0, this.used));
    this.buffer = wider;
    this.own = wider;
  }
}

/** Replaces the timestamp and the seed of a finished batch, for when it is logged later. */
export function restampBatch(payload: Uint8Array, stampMs: number, seed: number): void {
  const view = new DataView(payload.buffer, payload.byteOffset, payload.byteLength);
  writeHeader(payload, PayloadKind.batch, stampMs, seed, view.getUint32(countOffset, true));
}

/** Returns true if there is enough space before each argument, except the first, for its length. */
function hasGaps(args: Args): boolean {
  for (let index = 2; index < args.count; index++) {
    if (args.start(index) - args.end(index - 1) < varintBytesMax) return false;
  }
  return true;
}

function attemptBytes(attempt: Args): number {
  let bytes = 0;
  for (let index = 0; index < attempt.count; index++) {
    bytes += varintBytes(attempt.length(index)) + attempt.length(index);
  }
  return bytes;
}

function varintBytes(value: number): number {
  let bytes = 1;
  for (let left = value; left > 127; left >>>= 7) bytes++;
  return bytes;
}

/** Scratch space for headers, because copying 18 bytes is cheaper than a DataView per payload. */
const header = new Uint8Array(payloadHeaderBytes);
const headerView = new DataView(header.buffer);

function writeHeader(
  target: Uint8Array,
  kind: number,
  stampMs: number,
  seed: number,
  count: number,
): void {
  header[0] = batchVersion;
  header[1] = kind;
  headerView.setFloat64(stampOffset, stampMs, true);
  headerView.setUint32(10, seed >>> 0, true);
  headerView.setUint32(countOffset, count, true);
  copyBytes(target, 0, header, 0, payloadHeaderBytes);
}

/** PayloadReader.peek() skips keys that are longer than this. */
const peekedBytesMax = 256;
/** The reusable Args that PayloadReader.countCommands() passes to its callback. */
const counted = new Args();
const noBytes = new Uint8Array(0);

/** Decodes a payload without copying it. */
export class PayloadReader {
  private bytes: Uint8Array = noBytes;
  private at = 0;
  kind = 0;
  stampMs = 0;
  seed = 0;
  count = 0;

  open(bytes: Uint8Array): void {
    if (bytes.length < payloadHeaderBytes || bytes[0] !== batchVersion) {
      throw new TgError('UNKNOWN_FORMAT', `an entry's payload of version ${bytes[0]}`);
    }
    copyBytes(header, 0, bytes, 0, payloadHeaderBytes);
    this.bytes = bytes;
    this.kind = bytes[1]!;
    this.stampMs = headerView.getFloat64(stampOffset, true);
    this.seed = headerView.getUint32(10, true);
    this.count = headerView.getUint32(countOffset, true);
    this.at = payloadHeaderBytes;
  }

  /** Lets go of the payload, which may be large. */
  close(): void {
    this.bytes = noBytes;
  }

  /** Points `args` at the next command's arguments, and returns its code. */
  next(args: Args): number {
    const code = this.varint();
    const count = this.varint();
    args.reset(this.bytes);
    // Argument 0 is empty, but is placed at the command's start so that `args.byteLength` is right.
    args.push(this.at, this.at);
    for (let index = 0; index < count; index++) {
      const length = this.varint();
      const start = this.at;
      this.at += length;
      if (this.at > this.bytes.length) throw damagedPayload();
      args.push(start, this.at);
    }
    if (isAttempt(code)) takeAttempt(args);
    return code;
  }

  /**
   * Reads the next command's code and up to `argumentsMax` of its arguments, without advancing. The
   * returned `count` is what `args.count` would be for the whole command.
   */
  peekCommand(args: Args, argumentsMax: number): { readonly code: number; readonly count: number } {
    const { at } = this;
    const code = this.varint();
    const count = this.varint();
    args.reset(this.bytes);
    args.push(this.at, this.at);
    for (let index = 0; index < Math.min(count, argumentsMax); index++) {
      const length = this.varint();
      args.push(this.at, this.at + length);
      this.at += length;
    }
    this.at = at;
    // `args.count` includes the name, which isn't stored, and excludes an attempt's two arguments.
    if (!isAttempt(code)) return { code, count: count + 1 };
    takeAttempt(args);
    return { code, count: count - 1 };
  }

  skipCommand(): void {
    this.varint();
    this.skipArguments();
  }

  /**
   * Reads the next command if `wants` returns true for its opcode. Otherwise skips it and returns
   * null.
   */
  nextOf(wants: (opcode: number) => boolean, args: Args): number | null {
    const { at } = this;
    const code = this.varint();
    if (wants(opcodeOf(code))) {
      this.at = at;
      return this.next(args);
    }
    this.skipArguments();
    return null;
  }

  private skipArguments(count = this.varint()): void {
    for (let left = count; left > 0; left--) {
      const length = this.varint();
      this.at += length;
    }
  }

  /**
   * Collects the first key of each of the next `commands` commands into `firsts`, without
   * advancing. Large keys are skipped, because the caller would read every byte of them.
   */
  peek(commands: number, firsts: Args, locator: KeyLocator): void {
    const { at } = this;
    firsts.reset(this.bytes);
    for (let left = commands; left > 0; left--) {
      const code = this.varint();
      const opcode = opcodeOf(code);
      const first = locator.positionIn(opcode) + (isAttempt(code) ? 1 : -1);
      const count = this.varint();
      for (let index = 0; index < count; index++) {
        const length = this.varint();
        if (index === first && length <= peekedBytesMax) {
          locator.add(opcode, this.at, this.at + length, firsts);
        }
        this.at += length;
      }
    }
    this.at = at;
  }

  /**
   * Returns this sender's marks. Call it right after open(), and don't read commands afterwards.
   */
  marksOf(sender: number): readonly BatchMark[] {
    for (let left = this.count; left > 0; left--) this.skipCommand();
    const { bytes } = this;
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const found: BatchMark[] = [];
    for (; this.at + markBytes <= bytes.length; this.at += markBytes) {
      if (view.getFloat64(this.at, true) !== sender) continue;
      const message = view.getFloat64(this.at + 8, true);
      found.push({ sender, message, first: view.getUint32(this.at + 16, true) });
    }
    return found;
  }

  /**
   * Validates and counts commands that another node's BatchWriter encoded, without a header.
   * `wants` is called with each command's opcode and number of arguments. If it returns true, the
   * command is decoded and passed to `take`.
   *
   * @throws TgError CORRUPT if they are malformed, or if `wants` returns null for an unknown
   * opcode.
   */
  countCommands(
    commands: Uint8Array,
    wants: (opcode: number, count: number) => boolean | null,
    take: (opcode: number, args: Args, database: number) => void = () => {},
  ): number {
    this.bytes = commands;
    this.at = 0;
    let count = 0;
    for (; this.at < commands.length; count++) {
      const { at } = this;
      const opcode = opcodeOf(this.varint());
      const parts = this.varint();
      const isWanted = wants(opcode, parts);
      if (isWanted === null) throw damagedPayload();
      if (isWanted) {
        this.at = at;
        const code = this.next(counted);
        take(opcode, counted, databaseOf(code));
      } else this.skipArguments(parts);
    }
    if (this.at > commands.length) throw damagedPayload();
    // Drop the references, so that a large message isn't retained until the next call.
    this.close();
    counted.release();
    return count;
  }

  /** The bytes after the header, for a payload that is not a batch. */
  rest(): Uint8Array {
    return this.bytes.subarray(this.at);
  }

  private varint(): number {
    let value = 0;
    for (let factor = 1; factor < varintFactorMax; factor *= 128) {
      const byte = this.bytes[this.at++];
      if (byte === undefined) throw damagedPayload();
      if (byte < 128) return value + byte * factor;
      value += (byte & 127) * factor;
    }
    throw damagedPayload();
  }
}

function takeAttempt(args: Args): void {
  if (args.count < 3) throw damagedPayload();
  args.takeAttempt();
}

function damagedPayload(): TgError {
  return new TgError('CORRUPT', "an entry's payload is damaged");
}

function payload(
  kind: number,
  stampMs: number,
  seed: number,
  count: number,
  body: Uint8Array,
): Uint8Array {
  const bytes = new Uint8Array(payloadHeaderBytes + body.length);
  writeHeader(bytes, kind, stampMs, seed, count);
  bytes.set(body, payloadHeaderBytes);
  return bytes;
}

/** A pulse is logged when there are no commands. */
export function encodePulse(stampMs: number, seed: number): Uint8Array {
  return payload(PayloadKind.pulse, stampMs, seed, 0, new Uint8Array(0));
}

/** A check advances the log's time, as a pulse does. It requires level 9. */
export function encodeCheck(stampMs: number, seed: number): Uint8Array {
  return payload(PayloadKind.check, stampMs, seed, 0, new Uint8Array(0));
}

/** Returns a payload's timestamp, or null if it is too short to have one. */
export function stampOfPayload(payload: Uint8Array): number | null {
  if (payload.length < payloadHeaderBytes) return null;
  copyBytes(header, 0, payload, 0, payloadHeaderBytes);
  return headerView.getFloat64(stampOffset, true);
}

export function isCheck(payload: Uint8Array): boolean {
  return payload[1] === PayloadKind.check;
}

/** `touches` must be in the format of touches.ts. */
export function encodeTouchEntry(stampMs: number, seed: number, touches: Uint8Array): Uint8Array {
  return payload(PayloadKind.touches, stampMs, seed, 0, touches);
}

/**
 * Encodes settings that all replicas share, as lines of name=value in latin1. A name contains no
 * '=' and no line break. An empty value removes the setting.
 */
export function encodeSettings(
  stampMs: number,
  seed: number,
  pairs: readonly (readonly [string, string])[],
): Uint8Array {
  const text = pairs.map(([name, value]) => `${name}=${value}\n`).join('');
  return payload(PayloadKind.settings, stampMs, seed, pairs.length, latin1Bytes(text));
}

/** Encodes an entry that raises the cluster to `level`. No other entry changes this setting. */
export function encodeLevel(stampMs: number, seed: number, level: number): Uint8Array {
  return payload(PayloadKind.level, stampMs, seed, 1, latin1Bytes(`${levelSetting}=${level}\n`));
}

/** Encodes an entry that sets how far the wall clock is ahead of the log's time, in ms. */
export function encodeWallClock(stampMs: number, seed: number, aheadMs: number): Uint8Array {
  const body = new Uint8Array(8);
  new DataView(body.buffer).setFloat64(0, aheadMs, true);
  return payload(PayloadKind.wallClock, stampMs, seed, 0, body);
}

export function decodeWallClock(body: Uint8Array): number {
  if (body.length !== 8) throw damagedPayload();
  return new DataView(body.buffer, body.byteOffset).getFloat64(0, true);
}

export function decodeSettings(body: Uint8Array): [string, string][] {
  return latin1Text(body)
    .split('\n')
    .filter((line) => line !== '')
    .map((line) => [line.slice(0, line.indexOf('=')), line.slice(line.indexOf('=') + 1)]);
}
