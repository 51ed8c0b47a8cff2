/**
 * Packs up to 25 stream entries into one tree item (a block), so that they can share their field
 * names and most of their IDs:
 *
 *   mark | base ID | number of entries u8 | number of fields | field names | entries
 *
 * The base ID and the field names come from the first entry that was added to the block, and stay
 * even if that entry is deleted. Each entry is stored as:
 *
 *   head u8 | [time delta] | [sequence number] | [number of fields] | names and values
 *
 * The head holds the entry's time delta from the base ID in ms, if it is small enough, and two
 * flags. One means that the sequence number is 0. The other means that the entry has the block's
 * field names, so only its values are stored. Deleted entries leave no tombstones, and an empty
 * block is removed.
 */
import { type ByteRange, copyBytes, equalBytes } from '../../bytes/byte-ranges.js';
import { lengthBytes, readLength, writeLength } from './lengths.js';
import {
  HALF_BITS,
  HALF_MAX,
  ID_BYTES_MAX,
  idEnd,
  NUMBER_BYTES_MAX,
  numberEnd,
  readCount,
  readId,
  readTime,
  type StreamId,
  textOfHalves,
  textOfId,
  writeId,
  writeNumber,
} from './stream-ids.js';

/** Maximum number of entries in a block. */
export const BLOCK_ENTRIES_MAX = 25;
/** The size limit for a block. Only a block with a single entry may exceed it. */
const BLOCK_BYTES_MAX = 4096;

/**
 * The head's two flags. Its upper six bits are the time delta in ms, or LONG_DIFFERENCE if the
 * delta follows as a separate number.
 */
const SAME_FIELDS = 1;
const NO_SEQUENCE = 2;
const TIME_SHIFT = 2;
const LONG_DIFFERENCE = 0x3f;

/** The size of a `Mark` (stream-groups.ts). */
const MARK_BYTES = 1;
const LENGTH_BYTES_MAX = 5;
const HEAD_BYTES_MAX = 1 + 2 * NUMBER_BYTES_MAX + LENGTH_BYTES_MAX;

/** An entry of a block. Its ID is assembled on demand, because BigInts are slow. */
export class StreamEntry {
  private knownId: StreamId | null = null;

  constructor(
    /** The time in the block's base ID. `difference` is the entry's delta from it, in ms. */
    private readonly firstTime: bigint,
    private readonly difference: number | bigint,
    private readonly sequence: number | bigint,
    /** `start`, `stringsAt` and `end` are offsets from the start of the block. */
    readonly start: number,
    readonly stringsAt: number,
    readonly end: number,
    /** True if the entry's head has the flag SAME_FIELDS. */
    readonly isSame: boolean,
  ) {}

  get id(): StreamId {
    this.knownId ??=
      ((this.firstTime + BigInt(this.difference)) << HALF_BITS) | BigInt(this.sequence);
    return this.knownId;
  }

  /** The same as textOfId(id), but typical IDs need no BigInt arithmetic. */
  get idText(): string {
    const time = Number(this.firstTime) + Number(this.difference);
    return textOfHalves(time, Number(this.sequence)) ?? textOfId(this.id);
  }
}

/** Alternating field names and values. */
export type FieldStrings = readonly ByteRange[];

/** Returns the number of entries in the block that begins at this position. */
export function entriesIn(bytes: Uint8Array, start: number): number {
  return bytes[idEnd(bytes, start + MARK_BYTES)]!;
}

/** A parsed block. It is only valid as long as the block's bytes don't change. */
export class StreamBlock {
  readonly entries: readonly StreamEntry[];
  /** The block's base ID. */
  readonly firstId: StreamId;
  /** The start and end offsets of each field name, relative to the block. */
  readonly names: readonly number[];

  constructor(bytes: Uint8Array, start: number) {
    const idAt = start + MARK_BYTES;
    this.firstId = readId(bytes, idAt);
    const firstTime = this.firstId >> HALF_BITS;
    const countAt = idEnd(bytes, idAt);
    const namesAt = countAt + 1;
    const fields = readLength(bytes, namesAt);
    const names = stringsFrom(bytes, namesAt + lengthBytes(bytes[namesAt]!), fields);
    let at = names.at(-1) ?? namesAt + 1;
    this.names = names.map((position) => position - start);
    const entries: StreamEntry[] = [];
    for (let left = bytes[countAt]!; left > 0; left--) {
      const entryAt = at;
      const head = bytes[at++]!;
      let difference: number | bigint = head >>> TIME_SHIFT;
      if (head >>> TIME_SHIFT === LONG_DIFFERENCE) {
        difference = readCount(bytes, at);
        at = numberEnd(bytes, at);
      }
      let sequence: number | bigint = 0;
      if ((head & NO_SEQUENCE) === 0) {
        sequence = readCount(bytes, at);
        at = numberEnd(bytes, at);
      }
      const stringsAt = at;
      const isSame = (head & SAME_FIELDS) !== 0;
      let strings = fields;
      if (!isSame) {
        strings = 2 * readLength(bytes, at);
        at += lengthBytes(bytes[at]!);
      }
      for (; strings > 0; strings--) at += lengthBytes(bytes[at]!) + readLength(bytes, at);
      entries.push(
        new StreamEntry(
          firstTime,
          difference,
          sequence,
          entryAt - start,
          stringsAt - start,
          at - start,
          isSame,
        ),
      );
    }
    this.entries = entries;
  }

  /**
   * Returns an entry's offsets as [name start, name end, value start, value end, ...], relative to
   * the block, which begins at `start` in `bytes`.
   */
  stringsOf({ isSame, stringsAt }: StreamEntry, bytes: Uint8Array, start: number): number[] {
    const at = start + stringsAt;
    if (!isSame) {
      const count = 2 * readLength(bytes, at);
      const found = stringsFrom(bytes, at + lengthBytes(bytes[at]!), count);
      return found.map((position) => position - start);
    }
    const { names } = this;
    const values = stringsFrom(bytes, at, names.length / 2);
    const strings: number[] = [];
    for (let each = 0; each < names.length; each += 2) {
      strings.push(
        names[each]!,
        names[each + 1]!,
        values[each]! - start,
        values[each + 1]! - start,
      );
    }
    return strings;
  }
}

/** Returns the start and end offsets of `count` consecutive length-prefixed strings. */
function stringsFrom(bytes: Uint8Array, from: number, count: number): number[] {
  const found: number[] = [];
  let at = from;
  for (let left = count; left > 0; left--) {
    const start = at + lengthBytes(bytes[at]!);
    at = start + readLength(bytes, at);
    found.push(start, at);
  }
  return found;
}

/** Creates and changes blocks in a buffer of its own. */
export class BlockWriter {
  bytes = new Uint8Array(2 * BLOCK_BYTES_MAX);
  length = 0;

  /** Begins a block whose first entry has this ID and these fields. */
  begin(mark: number, id: StreamId, fields: FieldStrings): void {
    let namesBytes = LENGTH_BYTES_MAX;
    for (let name = 0; name < fields.length; name += 2) {
      namesBytes += LENGTH_BYTES_MAX + fields[name]!.length;
    }
    this.length = 0;
    this.reserve(MARK_BYTES + ID_BYTES_MAX + 1 + namesBytes);
    const { bytes } = this;
    bytes[0] = mark;
    let at = writeId(bytes, MARK_BYTES, id);
    bytes[at++] = 0;
    at = writeLength(bytes, at, fields.length / 2);
    for (let name = 0; name < fields.length; name += 2) at = putString(bytes, at, fields[name]!);
    this.length = at;
  }

  /** Loads a copy of a block for editing. Returns false if the block exceeds the size limit. */
  copy(bytes: Uint8Array, start: number, end: number): boolean {
    if (end - start > BLOCK_BYTES_MAX) return false;
    this.length = 0;
    this.reserve(end - start);
    copyBytes(this.bytes, 0, bytes, start, end);
    this.length = end - start;
    return true;
  }

  /** Appends an entry. Returns false if that would exceed the block's entry or size limit. */
  add(id: StreamId, fields: FieldStrings): boolean {
    const countAt = idEnd(this.bytes, MARK_BYTES);
    const count = this.bytes[countAt]!;
    if (count === BLOCK_ENTRIES_MAX) return false;
    const isSame = this.hasNames(countAt + 1, fields);
    let entryBytesMax = HEAD_BYTES_MAX;
    for (let at = isSame ? 1 : 0; at < fields.length; at += isSame ? 2 : 1) {
      entryBytesMax += LENGTH_BYTES_MAX + fields[at]!.length;
    }
    if (count > 0 && this.length + entryBytesMax > BLOCK_BYTES_MAX) return false;
    this.reserve(entryBytesMax);
    const { bytes } = this;
    const difference = (id >> HALF_BITS) - readTime(bytes, MARK_BYTES);
    const sequence = id & HALF_MAX;
    const isLong = difference >= LONG_DIFFERENCE;
    const flags = (isSame ? SAME_FIELDS : 0) | (sequence === 0n ? NO_SEQUENCE : 0);
    let at = this.length;
    bytes[at++] = ((isLong ? LONG_DIFFERENCE : Number(difference)) << TIME_SHIFT) | flags;
    if (isLong) at = writeNumber(bytes, at, difference);
    if (sequence !== 0n) at = writeNumber(bytes, at, sequence);
    if (!isSame) at = writeLength(bytes, at, fields.length / 2);
    for (let each = isSame ? 1 : 0; each < fields.length; each += isSame ? 2 : 1) {
      at = putString(bytes, at, fields[each]!);
    }
    this.length = at;
    bytes[countAt] = count + 1;
    return true;
  }

  /** Removes entries [from, to). `entries` must come from parsing the same block. */
  remove(entries: readonly StreamEntry[], from: number, to: number): void {
    const { start } = entries[from]!;
    const { end } = entries[to - 1]!;
    this.bytes.copyWithin(start, end, this.length);
    this.length -= end - start;
    const countAt = idEnd(this.bytes, MARK_BYTES);
    this.bytes[countAt]! -= to - from;
  }

  /** Releases the buffer if a large entry has made it grow. */
  end(): void {
    if (this.bytes.length > 2 * BLOCK_BYTES_MAX) this.bytes = new Uint8Array(2 * BLOCK_BYTES_MAX);
  }

  /** Returns true if the names of the block are those of the fields. */
  private hasNames(namesAt: number, fields: FieldStrings): boolean {
    const { bytes } = this;
    if (readLength(bytes, namesAt) !== fields.length / 2) return false;
    let at = namesAt + lengthBytes(bytes[namesAt]!);
    for (let name = 0; name < fields.length; name += 2) {
      const length = readLength(bytes, at);
      at += lengthBytes(bytes[at]!);
      const field = fields[name]!;
      if (length !== field.length || !equalBytes(bytes, at, field.bytes, field.start, length))
        return false;
      at += length;
    }
    return true;
  }

  /** Makes room for this many more bytes. */
  private reserve(more: number): void {
    if (this.length + more <= this.bytes.length) return;
    const longer = new Uint8Array(this.length + more);
    copyBytes(longer, 0, this.bytes, 0, this.length);
    this.bytes = longer;
  }
}

function putString(bytes: Uint8Array, at: number, string: ByteRange): number {
  const start = writeLength(bytes, at, string.length);
  copyBytes(bytes, start, string.bytes, string.start, string.end);
  return start + string.length;
}
