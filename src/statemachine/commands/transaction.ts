/**
 * Encodes a transaction as a single EXEC command, which holds the watched keys with their versions
 * and the queued commands. The versions are compared when EXEC is applied, so WATCH survives a
 * leader change. A transaction that writes goes through the log, while a read-only one runs as a
 * single read on any node.
 *
 * EXEC's arguments are [empty, watches, part, part, ...]. Each part starts with a kind byte:
 *
 *   command:  1 | code u16 (see commandCode) | argument count u32 | (length u32, bytes) ...
 *   reply:    2 | the encoded reply of a command that doesn't go through the log
 *
 * Conditions such as IFEQ are the first parts, and look like commands (exec/conditions.ts).
 */

import { Level } from '../../levels.js';
import { limits } from '../../limits.js';
import { Args } from '../../resp/args.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { ByteRange, copyBytes } from '../bytes/byte-ranges.js';
import { textOfBytes } from '../bytes/latin1.js';
import { commandCode, databaseOf, opcodeOf, varintBytesMax } from '../entries/batch-format.js';
import type { MissingKey } from '../keyspace/key-versions.js';
import { ABSENT } from '../keyspace/keyspace-view.js';
import { databaseOfKey, keyLengthOf, keyWord } from '../keyspace/records/record-table.js';
import type { HistoryMark } from '../keyspace/state/removals.js';
import { wordAt } from '../keyspace/trees/nodes.js';
import type { KeyspaceSpec, ReadContext } from '../specs/command-spec.js';

const kindCommand = 1;
const kindReply = 2;
const commandHeaderBytes = 7;
/** Takes the place of a watch's key length and database to announce a mark. No key has this. */
const markWord = 0xffffffff;
const markBytes = 12;

export const execOpcode = 70;
export const conditionOpcode = 429;
/**
 * The initial capacity for a queued command's arguments. Up to this size, V8 keeps the array of
 * offsets on its own heap, where allocation is cheap.
 */
export const queuedCount = 8;

interface Watch {
  readonly key: Uint8Array;
  readonly version: number;
  readonly database: number;
  mark: HistoryMark | null;
}

/** Returns a number that changes with every change of the key, or 0 if the key does not exist. */
export function watchVersion(context: ReadContext, args: Args, index: number): number {
  return versionAt(context, context.peek(args, index));
}

/**
 * Returns what EXEC needs to tell whether a missing key has come and gone, since its version would
 * be 0 again. Returns null if the cluster's level is too low for that.
 */
export function missingKeyMark({ keyspace, level }: ReadContext): HistoryMark | null {
  return level >= Level.missingKeyWatches ? keyspace.versions.historyMark() : null;
}

/**
 * Returns a record's version. As in Redis, an expired key counts as missing, even if the log's time
 * hasn't reached its expiry time yet.
 */
function versionAt({ keyspace, clockMs, level }: ReadContext, record: number): number {
  if (record === ABSENT) return 0;
  const dueMs = keyspace.dueMs(record);
  if (dueMs !== 0 && dueMs <= clockMs) return 0;
  // A key that was written at an earlier level may have version 0, which would look missing.
  return keyspace.version(record) || (level < Level.nonZeroVersions ? 0 : 2 ** 31);
}

/** One argument of EXEC: a command, or a finished reply. */
type Part =
  | { readonly length: number; readonly code: number; readonly args: Args }
  | { readonly length: number; readonly code: null; readonly reply: Uint8Array };

/**
 * Before the log takes over a command's buffer, it calls letGo() to make the buffer's owner,
 * usually the request parser, stop using it. Nothing else uses the buffer that build() creates, so
 * this stand-in owner does nothing.
 */
const ownerOfCopy = { letGo: () => {} };

function writePart(bytes: Uint8Array, view: DataView, at: number, part: Part): void {
  if (part.code !== null) return writeCommand(bytes, view, at, part.code, part.args);
  bytes[at] = kindReply;
  bytes.set(part.reply, at + 1);
}

function writeCommand(
  bytes: Uint8Array,
  view: DataView,
  start: number,
  code: number,
  args: Args,
): void {
  bytes[start] = kindCommand;
  view.setUint16(start + 1, code, true);
  view.setUint32(start + 3, args.count - 1, true);
  let at = start + commandHeaderBytes;
  for (let index = 1; index < args.count; index++) {
    view.setUint32(at, args.length(index), true);
    copyBytes(bytes, at + 4, args.bytes, args.start(index), args.end(index));
    at += 4 + args.length(index);
  }
}

/**
 * Writes each part as an argument, starting at `start` and leaving `gap` bytes after each. Returns
 * the end offset.
 */
function writeParts(parts: readonly Part[], into: Args, start: number, gap: number): number {
  const view = new DataView(into.bytes.buffer);
  let at = start;
  for (const part of parts) {
    writePart(into.bytes, view, at, part);
    into.push(at, at + part.length);
    at += part.length + gap;
  }
  return at;
}

/** `code` combines the command's opcode and its database. */
function commandPart(code: number, args: Args): Part {
  let length = commandHeaderBytes;
  for (let index = 1; index < args.count; index++) length += 4 + args.length(index);
  return { length, code, args };
}

const lengthOf = (parts: readonly Part[]) => parts.reduce((sum, { length }) => sum + length, 0);
const nameLength = (part: Part) => (part.code === null ? 0 : part.args.length(0));

/** The number of queued parts that are encoded into one block. */
const encodedTogether = 1024;
/** Blocks above this size aren't encoded early, because the copy would cost more than it saves. */
export const encodedBlockBytesMax = 1024 * 1024;

/**
 * A run of parts from a long transaction, already encoded so that building EXEC only has to copy
 * them. Each command is preceded by its name, so it can also be read back as the client sent it.
 */
export class EncodedBlock {
  /** The total length of the parts, without the names. */
  readonly length: number;
  private readonly parts: Args;
  private readonly nameLengths: readonly number[];

  /** Encodes commands for database 0. A command without an opcode can be read back, but not run. */
  static of(commands: readonly { spec: object | KeyspaceSpec; args: Args }[]): EncodedBlock {
    return new EncodedBlock(
      commands.map(({ spec, args }) => commandPart('opcode' in spec ? spec.opcode : 0, args)),
    );
  }

  constructor(parts: readonly Part[]) {
    const bytes = new Uint8Array(
      parts.reduce((sum, part) => sum + nameLength(part) + part.length, 0),
    );
    const view = new DataView(bytes.buffer);
    this.length = lengthOf(parts);
    this.nameLengths = parts.map(nameLength);
    this.parts = new Args(parts.length);
    this.parts.reset(bytes);
    let at = 0;
    for (const part of parts) {
      if (part.code !== null) {
        const { args } = part;
        copyBytes(bytes, at, args.bytes, args.start(0), args.end(0));
        at += args.length(0);
      }
      writePart(bytes, view, at, part);
      this.parts.push(at, at + part.length);
      at += part.length;
    }
  }

  get count(): number {
    return this.parts.count;
  }

  /** Returns the arguments of a command, with its name. They refer to the bytes of this block. */
  command(nth: number): Args {
    const { bytes } = this.parts;
    const start = this.parts.start(nth);
    const args = new Args(1 + wordAt(bytes, start + 3));
    args.reset(bytes);
    args.push(start - this.nameLengths[nth]!, start);
    pushArguments(bytes, start, args);
    return args;
  }

  /** Sets the database of all commands. The block must contain no replies. */
  select(database: number): void {
    const { parts } = this;
    const view = new DataView(parts.bytes.buffer);
    for (let nth = 0; nth < parts.count; nth++) {
      const at = parts.start(nth) + 1;
      view.setUint16(at, commandCode(opcodeOf(view.getUint16(at, true)), database), true);
    }
  }

  /** Appends the parts to `into`, like writeParts(). */
  writeTo(into: Args, start: number, gap: number): number {
    const { parts } = this;
    let at = start;
    for (let nth = 0; nth < parts.count; nth++) {
      const part = parts.view(nth);
      into.bytes.set(part, at);
      into.push(at, at + part.length);
      at += part.length + gap;
    }
    return at;
  }
}

export function watchName(key: Uint8Array, database: number): string {
  return `${database} ${textOfBytes(key, 0, key.length)}`;
}

/** Collects the transaction of a client. */
export class TransactionBuilder {
  /** The watched keys by database and name. There can be very many. */
  private readonly watches = new Map<string, Watch>();
  /** The older parts of a long transaction, which take far less memory when they are encoded. */
  private readonly blocks: (EncodedBlock | readonly Part[])[] = [];
  private newest: Part[] = [];
  /** The number and the total length of all parts. */
  private count = 0;
  private partsBytes = 0;
  /**
   * True if a watched key is known to have changed, regardless of its current version. The server
   * sets this when a key that was missing at WATCH is created, because the key would have version 0
   * again if it were deleted before EXEC.
   */
  hasChangedKey = false;
  /** True if the server may have missed such a creation, because it skipped entries. */
  hasMissedEntries = false;

  get watchCount(): number {
    return this.watches.size;
  }

  /** The watched keys, in the format of watchName(). */
  get watchedNames(): Iterable<string> {
    return this.watches.keys();
  }

  /** Watches a key. As in Redis, the first WATCH of a key counts. `key` is kept without a copy. */
  watch(key: Uint8Array, version: number, database = 0, mark: HistoryMark | null = null): void {
    const name = watchName(key, database);
    if (this.watches.has(name)) return;
    this.watches.set(name, { key, version, database, mark });
  }

  /** Called when the missing keys are known to have stayed missing up to `mark`. */
  advanceMarks(mark: HistoryMark): void {
    for (const watch of this.watches.values()) if (watch.mark !== null) watch.mark = mark;
  }

  watchedVersion(key: Uint8Array, database: number): number {
    return this.watches.get(watchName(key, database))?.version ?? 0;
  }

  /** Queues a command. Its arguments must not change until build(). */
  queue(spec: KeyspaceSpec, args: Args, database = 0): void {
    this.add(commandPart(commandCode(spec.opcode, database), args));
  }

  /** Queues all commands of a block that EncodedBlock.of() has returned. */
  queueBlock(block: EncodedBlock, database: number): void {
    if (this.newest.length > 0) this.endBlock();
    if (database !== 0) block.select(database);
    this.blocks.push(block);
    this.count += block.count;
    this.partsBytes += block.length;
  }

  /** Queues the reply of a command that does not go through the log. */
  queueLiteral(encodedReply: Uint8Array): void {
    this.add({ length: 1 + encodedReply.length, code: null, reply: encodedReply });
  }

  /**
   * Builds EXEC's arguments. A large transaction is laid out with gaps for the length prefixes, so
   * that BatchWriter can turn it into a log entry without copying it.
   */
  build(): Args {
    const watches = this.watchBytes();
    const total = watches.length + this.partsBytes;
    const isLong = total >= limits.takenBytesMin;
    const gap = isLong ? varintBytesMax : 0;
    let at = isLong ? limits.takenRoomBytes : 0;
    const bytes = new Uint8Array(at + total + gap * (1 + this.count));
    const args = new Args(2 + this.count);
    args.reset(bytes);
    args.push(at, at);
    bytes.set(watches, at);
    args.push(at, at + watches.length);
    at += watches.length + gap;
    for (const block of this.blocks) {
      if (block instanceof EncodedBlock) at = block.writeTo(args, at, gap);
      else at = writeParts(block, args, at, gap);
    }
    writeParts(this.newest, args, at, gap);
    if (isLong) args.owner = ownerOfCopy;
    return args;
  }

  clear(): void {
    this.watches.clear();
    this.hasChangedKey = false;
    this.hasMissedEntries = false;
    this.newest = [];
    this.blocks.length = 0;
    this.count = 0;
    this.partsBytes = 0;
  }

  private add(part: Part): void {
    this.count++;
    this.partsBytes += part.length;
    if (this.newest.push(part) === encodedTogether) this.endBlock();
  }

  private endBlock(): void {
    const { newest } = this;
    this.blocks.push(lengthOf(newest) > encodedBlockBytesMax ? newest : new EncodedBlock(newest));
    this.newest = [];
  }

  /**
   * Encodes each watch as its version (u32), a u32 that combines the key's length and database, and
   * the key itself. A mark precedes its watch, as three u32: removals, `markWord` and version.
   */
  private watchBytes(): Uint8Array {
    const watches = [...this.watches.values()];
    // Force an abort by watching one key at two versions. This works on nodes of every release.
    if (this.hasChangedKey) watches.push({ ...watches[0]!, version: watches[0]!.version + 1 });
    let total = 0;
    for (const { key, mark } of watches) total += 8 + key.length + (mark === null ? 0 : markBytes);
    const bytes = new Uint8Array(total);
    const view = new DataView(bytes.buffer);
    let at = 0;
    for (const { key, version, database, mark } of watches) {
      if (mark !== null) {
        view.setUint32(at, mark.removals, true);
        view.setUint32(at + 4, markWord, true);
        view.setUint32(at + 8, mark.version >>> 0, true);
        at += markBytes;
      }
      view.setUint32(at, version >>> 0, true);
      view.setUint32(at + 4, keyWord(key.length, database) >>> 0, true);
      bytes.set(key, at + 8);
      at += 8 + key.length;
    }
    return bytes;
  }
}

/** Returns true if no watched key has changed, and all are served by this shard. */
export function watchesHold(context: ReadContext, args: Args): boolean {
  const { bytes } = args;
  const missing: MissingKey[] = [];
  for (let at = args.start(1); at < args.end(1); ) {
    let mark: HistoryMark | null = null;
    if (wordAt(bytes, at + 4) >>> 0 === markWord) {
      mark = { removals: wordAt(bytes, at) >>> 0, version: wordAt(bytes, at + 8) >>> 0 };
      at += markBytes;
    }
    const version = wordAt(bytes, at) >>> 0;
    const keyStart = at + 8;
    const word = wordAt(bytes, at + 4);
    const keyEnd = keyStart + keyLengthOf(word);
    const record = context.keyspace.find(bytes, keyStart, keyEnd, databaseOfKey(word));
    if (versionAt(context, record) !== version) return false;
    if (!context.keyspace.slots.serves(bytes, keyStart, keyEnd)) return false;
    if (mark !== null) {
      const key = new ByteRange(bytes, keyStart, keyEnd);
      missing.push({ key, database: databaseOfKey(word), mark });
    }
    at = keyEnd;
  }
  return missing.length === 0 || context.keyspace.versions.haveStayedMissing(missing);
}

/** Finds a queued command by its opcode. */
export type CommandOf = (opcode: number) => KeyspaceSpec;

/** Returns true if argument `index` is a finished reply instead of a command. */
export function isLiteral(args: Args, index: number): boolean {
  return args.bytes[args.start(index)] === kindReply;
}

/** Writes the reply in argument `index` and returns true, if the argument is a finished reply. */
export function giveLiteral(args: Args, index: number, reply: ReplySink): boolean {
  if (!isLiteral(args, index)) return false;
  reply.raw(args.bytes.subarray(args.start(index) + 1, args.end(index)));
  return true;
}

/** Adds the arguments of the command that begins at `start`, without its name. */
function pushArguments(bytes: Uint8Array, start: number, into: Args): void {
  let at = start + commandHeaderBytes;
  for (let left = wordAt(bytes, start + 3); left > 0; left--) {
    const end = at + 4 + wordAt(bytes, at);
    into.push(at + 4, end);
    at = end;
  }
}

/** Adds the first argument, if there is one, of the part at `start`..`end` in `into.bytes`. */
export function pushFirstArgument(start: number, end: number, into: Args): void {
  const { bytes } = into;
  const at = start + commandHeaderBytes + 4;
  if (at <= end && bytes[start] === kindCommand)
    into.push(at, Math.min(end, at + wordAt(bytes, at - 4)));
}

const codeAt = (bytes: Uint8Array, start: number) => bytes[start + 1]! | (bytes[start + 2]! << 8);

/** Returns the index of the first argument after the conditions. */
export function firstCommandAt(args: Args): number {
  const isCondition = (index: number) =>
    !isLiteral(args, index) && opcodeOf(codeAt(args.bytes, args.start(index))) === conditionOpcode;
  let index = 2;
  while (index < args.count && isCondition(index)) index++;
  return index;
}

/** Points `queued` at the arguments of the command in argument `index`; returns its code. */
export function readQueued(args: Args, index: number, queued: Args): number {
  const { bytes } = args;
  const start = args.start(index);
  queued.reset(bytes);
  queued.push(0, 0);
  pushArguments(bytes, start, queued);
  return codeAt(bytes, start);
}

/** Returns true if any queued command's opcode passes `test`. Doesn't decode the arguments. */
export function hasQueued(args: Args, test: (opcode: number) => boolean): boolean {
  const { bytes } = args;
  for (let index = 2; index < args.count; index++) {
    const start = args.start(index);
    if (bytes[start] === kindCommand && test(opcodeOf(codeAt(bytes, start)))) return true;
  }
  return false;
}

/** Calls `run` for each queued command of an EXEC, in order, with its opcode and arguments. */
export function forEachQueued(
  args: Args,
  run: (opcode: number, queued: Args, database: number) => void,
): void {
  const queued = new Args(queuedCount);
  for (let index = 2; index < args.count; index++) {
    if (isLiteral(args, index)) continue;
    const code = readQueued(args, index, queued);
    run(opcodeOf(code), queued, databaseOf(code));
  }
}
