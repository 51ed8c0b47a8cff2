/**
 * A ring buffer of the newest changes, encoded as bytes in a linked list of equally sized pieces.
 * The oldest piece's memory is reused for the next one, so memory is bounded and millions of
 * changes don't create millions of objects. Each reader has a cursor, which can tell when the
 * changes that it would read next have been discarded.
 *
 * A change is stored as a 56-byte header, its key, optionally its value, and padding to a multiple
 * of 8 bytes.
 */
import { copyBytes, equalBytes } from '../../statemachine/api/bytes.js';
import { type Change, isAfter, type Position } from './change.js';

/** A change to record; its key is passed separately. One object is reused for all changes. */
export type RecordedChange = {
  -readonly [Name in Exclude<keyof Change, 'position' | 'key'>]: Change[Name];
} & {
  /**
   * The version of the key. The value can be read from the keyspace as long as the key has this
   * version.
   */
  version: number;
  /** The buffer that contains the value from `valueStart` on; null if the value is not recorded. */
  value: Uint8Array | null;
  valueStart: number;
};

/** Positions of the 8-byte numbers at the start of a change's header. */
const At = { index: 0, timeMs: 1, ttlMs: 2, valueBytes: 3 } as const;
/** Positions of the 4-byte numbers that follow. */
const Word = { ordinal: 8, keyBytes: 9, version: 10, heldBytes: 11 } as const;
/** Positions of the single bytes that follow. */
const Byte = {
  event: 48,
  database: 49,
  otherDatabase: 50,
  type: 51,
  isWhole: 52,
  mayWait: 53,
} as const;
const headBytes = 56;

/** The type code for a deleted key. No value type uses this code. */
const gone = 255;
/** Stored instead of a TTL or a length that is null. */
const none = -1;
/** Stored instead of the length if the value is not recorded. */
const notHeld = 2 ** 32 - 1;
/** Each piece has a sparse index with an offset about this often, where searches can start. */
const stepBytes = 16 * 1024;

class Piece {
  readonly numbers: Float64Array;
  readonly words: Uint32Array;
  readonly bytes: Buffer;
  /** Number of bytes that are in use. */
  end = 0;
  next: Piece | null = null;
  /** The sparse index: the offsets of changes that are about `stepBytes` apart. */
  readonly steps: number[] = [0];
  /** True if the memory is reused by another piece. */
  isDropped = false;

  constructor(
    readonly memory: ArrayBuffer,
    /** The position of the newest change in this piece, or before it if it is empty. */
    public last: Position,
  ) {
    this.numbers = new Float64Array(memory);
    this.words = new Uint32Array(memory);
    this.bytes = Buffer.from(memory);
  }

  /** Returns the position of the change that begins at this offset. */
  positionAt(at: number): Position {
    return { index: this.numbers[at / 8 + At.index]!, ordinal: this.words[at / 4 + Word.ordinal]! };
  }

  /** Returns an offset from which a search finds all changes after the position. */
  stepBefore(position: Position): number {
    let nth = this.steps.length - 1;
    while (nth > 0 && isAfter(this.positionAt(this.steps[nth]!), position)) nth--;
    return this.steps[nth]!;
  }
}

/**
 * Returns the size of a stored change whose key and value together take `heldBytes`. It is rounded
 * up so that the next change is aligned.
 */
function recordBytes(heldBytes: number): number {
  return headBytes + Math.ceil(heldBytes / 8) * 8;
}

export interface RingOptions {
  readonly pieceBytes: number;
  /** The ring's initial `floor`. */
  readonly from: Position;
}

/** A savepoint that dropAfter() can roll the ring back to. */
export interface Mark {
  readonly piece: Piece;
  readonly end: number;
  readonly last: Position;
  readonly steps: number;
  readonly newestAt: number;
  /** A copy of the newest change's header, which is restored too because amend() may change it. */
  readonly newest: Uint8Array;
}

export class ChangeRing {
  /** Maximum size of all pieces. There are always at least two. */
  bytesMax: number;
  /** The ring holds all changes after this position. */
  floor: Position;
  /**
   * The ring holds all changes after this position with their values; null if values are not
   * recorded.
   */
  valuesFloor: Position | null = null;
  private first: Piece;
  private newest: Piece;
  private pieces = 1;
  /** Offset of the newest change in its piece; -1 if there is none. */
  private newestAt = -1;
  /** The names of the events so far. A stored change contains the index of its event's name. */
  private readonly events: string[] = [];

  constructor(
    private readonly options: RingOptions,
    bytesMax: number,
  ) {
    this.bytesMax = bytesMax;
    this.floor = options.from;
    this.first = this.newest = new Piece(new ArrayBuffer(options.pieceBytes), options.from);
  }

  /** The position of the newest change. */
  get last(): Position {
    return this.newest.last;
  }

  /**
   * Appends a change from log entry `index`. Its key is the range of `key` from `start` to `end`,
   * or null if the change affects whole databases.
   */
  add(index: number, noted: RecordedChange, key: Uint8Array | null, start = 0, end = 0): void {
    const keyBytes = end - start;
    const { value, valueStart } = noted;
    const heldBytes = value === null ? 0 : noted.valueBytes!;
    const length = recordBytes(keyBytes + heldBytes);
    const ordinal = this.last.index === index ? this.last.ordinal + 1 : 1;
    // The key is too large for a piece. The stream would be wrong without this change, so it starts
    // again after it.
    if (length > this.options.pieceBytes) return this.restart({ index, ordinal });
    if (this.newest.end + length > this.options.pieceBytes) this.turn();
    const piece = this.newest;
    const at = piece.end;
    piece.numbers[at / 8 + At.index] = index;
    piece.words[at / 4 + Word.ordinal] = ordinal;
    piece.words[at / 4 + Word.keyBytes] = keyBytes;
    piece.bytes[at + Byte.isWhole] = key === null ? 1 : 0;
    piece.words[at / 4 + Word.heldBytes] = value === null ? notHeld : heldBytes;
    if (key !== null) copyBytes(piece.bytes, at + headBytes, key, start, end);
    if (value !== null) {
      const valueAt = at + headBytes + keyBytes;
      copyBytes(piece.bytes, valueAt, value, valueStart, valueStart + heldBytes);
    }
    this.write(piece, at, noted);
    if (at - piece.steps.at(-1)! >= stepBytes) piece.steps.push(at);
    piece.end += length;
    piece.last = { index, ordinal };
    this.newestAt = at;
  }

  /** Returns a savepoint for dropAfter(). */
  mark(): Mark {
    const { newest: piece, newestAt } = this;
    const { end, last, steps, bytes } = piece;
    const newest = new Uint8Array(bytes.subarray(newestAt, newestAt + headBytes));
    return { piece, end, last, newestAt, newest, steps: steps.length };
  }

  /** Removes all changes since mark(). No cursor may have read them. */
  dropAfter({ piece, end, last, newestAt, newest, steps }: Mark): void {
    if (piece.isDropped) return this.restart(last);
    for (let later = piece.next; later !== null; later = later.next) {
      later.isDropped = true;
      this.pieces--;
    }
    piece.next = null;
    piece.end = end;
    piece.last = last;
    piece.steps.length = steps;
    if (newestAt >= 0) piece.bytes.set(newest, newestAt);
    this.newest = piece;
    this.newestAt = newestAt;
  }

  /** Discards everything, so that the ring holds the changes after `from`. All cursors are lost. */
  restart(from: Position): void {
    const { memory } = this.newest;
    for (let piece: Piece | null = this.first; piece !== null; piece = piece.next) {
      piece.isDropped = true;
    }
    this.first = this.newest = new Piece(memory, from);
    this.pieces = 1;
    this.newestAt = -1;
    this.floor = from;
    if (this.valuesFloor !== null) this.valuesFloor = from;
  }

  /** Returns whether the newest change is about this key. */
  isNewest(database: number, key: Uint8Array, start: number, end: number): boolean {
    const { newest, newestAt: at } = this;
    if (at < 0 || newest.bytes[at + Byte.database] !== database) return false;
    const length = newest.words[at / 4 + Word.keyBytes]!;
    return length === end - start && equalBytes(newest.bytes, at + headBytes, key, start, length);
  }

  /**
   * Updates the newest change, because the same command has changed the key further. With
   * `keepsEvent`, it keeps its original event name.
   */
  amend(noted: RecordedChange, keepsEvent: boolean): void {
    const { newest, newestAt: at } = this;
    const event = newest.bytes[at + Byte.event]!;
    this.write(newest, at, noted);
    if (keepsEvent) newest.bytes[at + Byte.event] = event;
  }

  /** Marks the newest change as a guarded fill, unless it left the key absent. */
  markAsFill(): void {
    const { newest, newestAt: at } = this;
    if (at >= 0 && newest.bytes[at + Byte.type] !== gone) newest.bytes[at + Byte.mayWait] = 1;
  }

  private write(piece: Piece, at: number, noted: RecordedChange): void {
    const { numbers, bytes, words } = piece;
    words[at / 4 + Word.version] = noted.version;
    numbers[at / 8 + At.timeMs] = noted.timeMs;
    numbers[at / 8 + At.ttlMs] = noted.ttlMs ?? none;
    numbers[at / 8 + At.valueBytes] = noted.valueBytes ?? none;
    bytes[at + Byte.event] = this.numberOf(noted.event);
    bytes[at + Byte.database] = noted.database;
    bytes[at + Byte.otherDatabase] = noted.otherDatabase;
    bytes[at + Byte.type] = noted.type ?? gone;
    bytes[at + Byte.mayWait] = noted.event === 'evicted' ? 1 : 0;
  }

  private numberOf(event: string): number {
    const index = this.events.indexOf(event);
    return index >= 0 ? index : this.events.push(event) - 1;
  }

  /**
   * Starts the next piece. It reuses the memory of the oldest one if the maximum size is reached.
   */
  private turn(): void {
    const { pieceBytes } = this.options;
    let memory: ArrayBuffer | null = null;
    while ((this.pieces + 1) * pieceBytes > this.bytesMax) memory = this.dropFirst();
    memory ??= new ArrayBuffer(pieceBytes);
    const piece = new Piece(memory, this.last);
    this.newest.next = piece;
    this.newest = piece;
    this.pieces++;
  }

  private dropFirst(): ArrayBuffer {
    const { first } = this;
    this.floor = first.last;
    this.first = first.next!;
    this.pieces--;
    first.isDropped = true;
    // A cursor in the dropped piece must not keep all later pieces in memory.
    first.next = null;
    return first.memory;
  }

  /** Returns a cursor for new changes. */
  end(): Cursor {
    return new Cursor(this.events, this.newest, this.newest.end);
  }

  /** Returns a cursor for all changes that are held. */
  begin(): Cursor {
    return new Cursor(this.events, this.first, 0);
  }

  /**
   * Returns a cursor for the changes after a position. Null if some of them are no longer held, or
   * are held without their values.
   */
  behind(position: Position, withValues = false): Cursor | null {
    if (isAfter(this.floor, position)) return null;
    const { valuesFloor } = this;
    if (withValues && (valuesFloor === null || isAfter(valuesFloor, position))) return null;
    let piece = this.first;
    while (piece.next !== null && !isAfter(piece.last, position)) piece = piece.next;
    const cursor = new Cursor(this.events, piece, piece.stepBefore(position));
    while (cursor.isAtChange && !isAfter(cursor.position, position)) cursor.step();
    return cursor;
  }
}

/**
 * A reading position in the ring. Check isLost before each use, unless no other code has run since.
 */
export class Cursor {
  constructor(
    private readonly events: readonly string[],
    private piece: Piece,
    private at: number,
  ) {}

  /** True if the next changes were discarded. */
  get isLost(): boolean {
    return this.piece.isDropped;
  }

  /** False if the cursor has reached the end. */
  get isAtChange(): boolean {
    while (this.at >= this.piece.end && this.piece.next !== null) {
      this.piece = this.piece.next;
      this.at = 0;
    }
    return this.at < this.piece.end;
  }

  /** Moves to the next change. */
  step(): void {
    this.at += recordBytes(this.keyBytes + (this.heldBytes ?? 0));
  }

  /** Returns a copy that stays at this position. */
  clone(): Cursor {
    return new Cursor(this.events, this.piece, this.at);
  }

  // The members below describe the current change.

  get position(): Position {
    return this.piece.positionAt(this.at);
  }

  get event(): string {
    return this.events[this.piece.bytes[this.at + Byte.event]!]!;
  }

  get timeMs(): number {
    return this.piece.numbers[this.at / 8 + At.timeMs]!;
  }

  get ttlMs(): number | null {
    return known(this.piece.numbers[this.at / 8 + At.ttlMs]!);
  }

  get valueBytes(): number | null {
    return known(this.piece.numbers[this.at / 8 + At.valueBytes]!);
  }

  /**
   * Length of the value after the change, which is stored after the key; null if it was not
   * recorded.
   */
  get heldBytes(): number | null {
    const held = this.piece.words[this.at / 4 + Word.heldBytes]!;
    return held === notHeld ? null : held;
  }

  get version(): number {
    return this.piece.words[this.at / 4 + Word.version]!;
  }

  /** True if the change affects whole databases, as FLUSHDB does, and so has no key. */
  get isWhole(): boolean {
    return this.piece.bytes[this.at + Byte.isWhole] === 1;
  }

  /**
   * True for an eviction, and for a guarded fill of an absent key. Neither means that the cached
   * source data has changed, so readers can be told later.
   */
  get mayWait(): boolean {
    return this.piece.bytes[this.at + Byte.mayWait] === 1;
  }

  /** True if the change left its key absent. */
  get isGone(): boolean {
    return this.type === gone;
  }

  get type(): number {
    return this.piece.bytes[this.at + Byte.type]!;
  }

  isIn(database: number): boolean {
    const { bytes } = this.piece;
    if (this.isWhole && this.event === 'flushall') return true;
    const isMainDatabase = bytes[this.at + Byte.database] === database;
    return isMainDatabase || bytes[this.at + Byte.otherDatabase] === database;
  }

  get database(): number {
    return this.piece.bytes[this.at + Byte.database]!;
  }

  /** The buffer that contains the key at `keyStart`, followed by any stored value. */
  get bytes(): Uint8Array {
    return this.piece.bytes;
  }

  /** Returns up to `lengthMax` bytes of the key as latin1 text. */
  keyText(lengthMax: number): string {
    const { keyStart } = this;
    const end = keyStart + Math.min(this.keyBytes, lengthMax);
    return this.piece.bytes.toString('latin1', keyStart, end);
  }

  get keyStart(): number {
    return this.at + headBytes;
  }

  get keyBytes(): number {
    return this.piece.words[this.at / 4 + Word.keyBytes]!;
  }

  /** Returns a copy of the change that remains valid. */
  read(): Change {
    const { bytes } = this.piece;
    const { at } = this;
    const key = bytes.subarray(this.keyStart, this.keyStart + this.keyBytes);
    return {
      position: this.position,
      timeMs: this.timeMs,
      event: this.event,
      key: this.isWhole ? null : Buffer.from(key),
      database: bytes[at + Byte.database]!,
      otherDatabase: bytes[at + Byte.otherDatabase]!,
      type: this.isGone ? null : bytes[at + Byte.type]!,
      valueBytes: this.valueBytes,
      ttlMs: this.ttlMs,
    };
  }
}

/** Decodes a stored TTL or length. */
function known(value: number): number | null {
  return value === none ? null : value;
}
