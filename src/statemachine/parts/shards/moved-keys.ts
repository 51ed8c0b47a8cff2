/**
 * Encodes batches of migrating keys, which store-moved-keys.ts decodes on the target. Collections
 * are stored as trees, and travel as the raw items of those trees, so every type arrives unchanged.
 *
 * A batch is a sequence of entries. Each starts with its kind (u8), the database (u8) and the key.
 * The rest depends on the kind:
 *
 * - `gone` deletes the key, and has no further fields.
 * - `whole` is a complete value: its type (u8), then either a string or a tree's form, leaf size
 *   and items, and then the key's facts.
 * - `open` starts an empty value whose contents follow in pieces: its type (u8) and form (u8).
 * - `openMarked` replaces `open` in a step that may evict, and adds the marks (u8).
 * - `range` is a piece of an open string: the string's total length, an offset, and the bytes
 *   there.
 * - `splice` edits an open tree: a position, the number of items to remove, and the items to
 *   insert.
 * - `seal` completes an open value with its facts. Until then, nothing in the value expires. In a
 *   step that may evict, the type (u8) comes first, because the target may have evicted the value.
 *
 * The kinds `whole` and `seal` have the bit RELOADABLE_KIND for a string that is marked as
 * reloadable. Those two, `open` and `openMarked` have the bit BLESSED_KIND for a blessed key.
 *
 * A key's *facts* are its marks (u8, see `KeyMark`), its deadline (f64) if it has one, and a tree's
 * handle. Other numbers use the variable-length encoding of lengths.ts. Keys and strings are
 * prefixed with their length. Each item is prefixed with its length plus one, so that 0 can end the
 * list.
 */

import { Level } from '../../../levels.js';
import { copyBytes } from '../../bytes/byte-ranges.js';
import { typeOfCode } from '../../commands/value-types.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import { Protection } from '../../keyspace/keyspace-view.js';
import { HANDLE_BYTES, isTree, rootIn } from '../../keyspace/trees/collection.js';
import { chargeOf } from '../../keyspace/trees/item-tree.js';
import { writeLength } from '../../keyspace/trees/lengths.js';
import { leavesOf, type Splices } from '../../keyspace/trees/tree-changes.js';

/** The kinds of a batch's entries, which are unrelated to the keyspace's records. */
export const RecordKind = {
  gone: 0,
  whole: 1,
  open: 2,
  range: 3,
  splice: 4,
  seal: 5,
  openMarked: 6,
} as const;
export const RELOADABLE_KIND = 128;
export const BLESSED_KIND = 64;
/**
 * The bits of a key's marks, which say that it has a deadline (`due`), is protected from eviction
 * (`kept`), was changed in place as by APPEND (`edited`), or may be evicted (`evictable`). If
 * `counted` is set, the marks also say whether it has left the eviction policy's probation queue
 * (`proven`), and have its use count in the bits from USES_SHIFT up.
 */
export const KeyMark = {
  due: 1,
  kept: 2,
  edited: 4,
  evictable: 8,
  counted: 16,
  proven: 32,
} as const;
/**
 * Marks a key that is protected for as long as it has a TTL from a client. No bit is free, so this
 * uses two that are otherwise never both set.
 */
export const untilDueMarks = KeyMark.kept | KeyMark.evictable;
export const USES_SHIFT = 6;

/** The spare capacity to keep after each string, for the numbers and facts that may follow it. */
const fieldsBytesMax = 64;

/** Builds one batch. A `record` parameter is a live key's record in the keyspace. */
export class MovedKeys {
  /** An upper bound on the memory that the batch will add to the target. */
  charge = 0;
  length = 0;
  /** The length at which the batch counts as full. */
  bytesMax = 0;
  private bytes = new Uint8Array(1024);
  private view = new DataView(this.bytes.buffer);

  /** `shiftMs` is how far the target's log time is ahead of ours. It is added to all timestamps. */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly shiftMs: number,
    /** True if the target may evict keys during this step to make space, even arriving ones. */
    private readonly mayEvict = false,
  ) {}

  get isFull(): boolean {
    return this.length >= this.bytesMax;
  }

  /**
   * Returns the batch and starts a new one. The bytes are only valid until the next entry is added.
   */
  take(): Uint8Array {
    const records = this.bytes.subarray(0, this.length);
    [this.length, this.charge] = [0, 0];
    return records;
  }

  gone(database: number, key: Uint8Array): void {
    this.head(RecordKind.gone, database, key, 0, key.length);
  }

  whole(record: number): void {
    const { keyspace } = this;
    const type = keyspace.typeOf(record);
    this.begin(RecordKind.whole | this.kindBits(record), record);
    this.bytes[this.length++] = type;
    if (isTree(type)) {
      const { nodes } = keyspace;
      const root = this.rootOf(record);
      const form = nodes.form(root);
      this.number(form);
      // The leaf size is what the root needs if it is the only node, and otherwise a full node's.
      this.number(nodes.level(root) === 0 ? nodes.needed(root) : nodes.bytesMax);
      for (const leaf of leavesOf(nodes, root)) {
        const count = nodes.count(leaf);
        for (let index = 0; index < count; index++) this.item(type, form, leaf, index);
      }
      this.number(0);
    } else {
      const start = keyspace.valueStart(record);
      this.text(keyspace.valueBuffer(record), start, start + keyspace.valueLength(record));
    }
    this.facts(record);
    this.charge += keyspace.charge(record);
  }

  rootOf(record: number): number {
    return rootIn(this.keyspace.valueBuffer(record), this.keyspace.valueStart(record));
  }

  /**
   * Packs the type and form into one number. If it changes, a value sent in pieces must start over.
   */
  shapeOf(record: number): number {
    const type = this.keyspace.typeOf(record);
    return isTree(type) ? type | (this.keyspace.nodes.form(this.rootOf(record)) << 8) : type;
  }

  /**
   * Returns the marks that tell the target whether it may evict the value while it is incomplete.
   * If they change, the value must be opened again, because the target may have evicted it.
   */
  openingMarks(record: number): number {
    const { keyspace } = this;
    if (!this.mayEvict) return 0;
    // A `volatile-` policy only evicts keys with a TTL, so tell the target that this key has one.
    if (keyspace.eviction.mayEvict(record))
      return keyspace.eviction.scope === 'volatile' ? KeyMark.due : 0;
    // The target applies `keep-prefixes` and the policy itself, so only other reasons need a mark.
    const reason = keyspace.protections.reasonOf(record);
    return reason === Protection.waitedFor || reason === Protection.byValue ? KeyMark.kept : 0;
  }

  open(record: number): void {
    const shape = this.shapeOf(record);
    const kind = this.mayEvict ? RecordKind.openMarked : RecordKind.open;
    this.begin(kind | this.blessedBit(record), record);
    this.bytes[this.length++] = shape;
    this.bytes[this.length++] = shape >>> 8;
    if (this.mayEvict) this.bytes[this.length++] = this.openingMarks(record);
    const { keyspace } = this;
    // Leave out a tree's items, which are added to the charge as they are sent. Its handle still
    // counts.
    this.charge +=
      keyspace.charge(record) - keyspace.valueSize(record) + keyspace.valueLength(record);
  }

  range(record: number, offset: number, piece: Uint8Array): void {
    this.begin(RecordKind.range, record);
    this.number(this.keyspace.valueLength(record));
    this.number(offset);
    this.text(piece, 0, piece.length);
  }

  /** Returns an object that adds removals and insertions for this key's tree to the batch. */
  splicesOf(record: number): Splices {
    const shape = this.shapeOf(record);
    const begin = (at: number, removed: number) => {
      this.begin(RecordKind.splice, record);
      this.number(at);
      this.number(removed);
      this.number(0);
    };
    /** The position at which an insert can extend the last entry instead of starting a new one. */
    let next = -1;
    return {
      isFull: () => this.isFull,
      remove: (at, count) => {
        begin(at, count);
        next = at;
      },
      insert: (at, leaf, index) => {
        if (at !== next) begin(at, 0);
        // Overwrite the 0 that ends the list of items.
        this.length--;
        this.charge += chargeOf(this.item(shape & 0xff, shape >>> 8, leaf, index));
        this.number(0);
        next = at + 1;
      },
    };
  }

  seal(record: number): void {
    this.begin(RecordKind.seal | this.kindBits(record), record);
    if (this.mayEvict) this.bytes[this.length++] = this.keyspace.typeOf(record);
    this.facts(record);
  }

  private kindBits(record: number): number {
    return (
      (this.keyspace.isMarkedReloadable(record) ? RELOADABLE_KIND : 0) | this.blessedBit(record)
    );
  }

  /** If this changes, a value sent in pieces must be opened again, as for openingMarks(). */
  blessedBit(record: number): number {
    return this.keyspace.protections.isBlessed(record) ? BLESSED_KIND : 0;
  }

  private facts(record: number): void {
    const { keyspace } = this;
    const deadline = keyspace.deadline(record);
    this.bytes[this.length++] =
      (deadline === 0 ? 0 : KeyMark.due) |
      (keyspace.protections.reasonOf(record) === Protection.waitedFor ? KeyMark.kept : 0) |
      (keyspace.protections.reasonOf(record) === Protection.untilDue ? untilDueMarks : 0) |
      (keyspace.isEdited(record) ? KeyMark.edited : 0) |
      (keyspace.level < Level.evictingMoves ? 0 : this.evictionMarks(record));
    if (deadline !== 0) {
      this.view.setFloat64(this.length, deadline + this.shiftMs, true);
      this.length += 8;
    }
    if (!isTree(keyspace.typeOf(record))) return;
    const start = keyspace.valueStart(record);
    this.text(keyspace.valueBuffer(record), start, start + HANDLE_BYTES);
  }

  private evictionMarks(record: number): number {
    const { keyspace } = this;
    const uses = keyspace.uses.countOf(record);
    return (
      (keyspace.eviction.mayEvict(record) ? KeyMark.evictable : 0) |
      (uses === null ? 0 : KeyMark.counted | (uses << USES_SHIFT)) |
      (keyspace.uses.isProven(record) ? KeyMark.proven : 0)
    );
  }

  /** Writes one item of a tree, with its timestamps shifted, and returns its length. */
  private item(type: number, form: number, leaf: number, index: number): number {
    const { nodes } = this.keyspace;
    nodes.read(leaf, index);
    const length = nodes.end - nodes.start;
    this.text(nodes.bytes, nodes.start, nodes.end, 1);
    if (this.shiftMs !== 0) {
      const item = this.bytes.subarray(this.length - length, this.length);
      typeOfCode(type).shiftTimes?.(item, this.shiftMs, form);
    }
    return length;
  }

  private begin(kind: number, record: number): void {
    const { keyspace } = this;
    const start = keyspace.keyStart(record);
    const end = start + keyspace.keyLength(record);
    this.head(kind, keyspace.databaseOf(record), keyspace.keyBuffer(record), start, end);
  }

  private head(kind: number, database: number, key: Uint8Array, start: number, end: number): void {
    this.bytes[this.length++] = kind;
    this.bytes[this.length++] = database;
    this.text(key, start, end);
  }

  private number(value: number): void {
    this.length = writeLength(this.bytes, this.length, value);
  }

  /** Writes bytes, prefixed with their length plus `added`. */
  private text(source: Uint8Array, start: number, end: number, added = 0): void {
    const needed = this.length + end - start + fieldsBytesMax;
    if (needed > this.bytes.length) {
      const longer = new Uint8Array(Math.max(needed, 2 * this.bytes.length));
      longer.set(this.bytes.subarray(0, this.length));
      [this.bytes, this.view] = [longer, new DataView(longer.buffer)];
    }
    this.number(end - start + added);
    copyBytes(this.bytes, this.length, source, start, end);
    this.length += end - start;
  }
}
