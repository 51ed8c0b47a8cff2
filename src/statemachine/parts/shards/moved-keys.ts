/**
 * Writes a batch of keys for another shard. Trees travel as their items, so every type arrives
 * unchanged. A record has its kind u8, the database u8 and the key, and then:
 *
 * - `gone`: nothing;
 * - `whole`: the type u8, a string or the form, leaf size and items of a tree, and the facts;
 * - `open`: type u8 and form u8 of a value that follows in pieces, and is empty so far;
 * - `openMarked`: the same and marks u8, in a step that may evict;
 * - `range`: the length of that string, an offset, and the bytes from there on;
 * - `splice`: a position in that tree, the number of items to remove there, and those to insert;
 * - `seal`: the facts of that value. Until then nothing in it expires. In a step that may evict,
 *   the type u8 comes first, because the value may be gone.
 *
 * The facts are marks u8, the deadline f64 if there is one, and the handle of a tree. Numbers are
 * those of lengths.ts. A text follows its length. Items follow their length plus one, and end at 0.
 */

import { Level } from '../../../levels.js';
import { copyBytes } from '../../bytes/byte-ranges.js';
import { typeOfCode } from '../../commands/value-types.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import { Protection } from '../../keyspace/keyspace-view.js';
import { isVolatile } from '../../keyspace/state/policy-numbers.js';
import { HANDLE_BYTES, isTree, rootIn } from '../../keyspace/trees/collection.js';
import { chargeOf } from '../../keyspace/trees/item-tree.js';
import { writeLength } from '../../keyspace/trees/lengths.js';
import { leavesOf, type Splices } from '../../keyspace/trees/tree-changes.js';

export const RecordKind = {
  gone: 0,
  whole: 1,
  open: 2,
  range: 3,
  splice: 4,
  seal: 5,
  openMarked: 6,
} as const;
/** With `counted`, the marks also have `proven`, and the uses of the key from USES_SHIFT on. */
export const KeyMark = {
  due: 1,
  kept: 2,
  edited: 4,
  evictable: 8,
  counted: 16,
  proven: 32,
} as const;
/** No bit is left for Protection.untilDue, so it has two that otherwise exclude each other. */
export const untilDueMarks = KeyMark.kept | KeyMark.evictable;
export const USES_SHIFT = 6;

/** Maximum length of the numbers and facts that follow a text in a record. */
const fieldsBytesMax = 64;

/** Methods take the record (the slot of the keyspace) of a live key. */
export class MovedKeys {
  /** At least what the batch adds to the memory of the target. */
  charge = 0;
  length = 0;
  /** From this length on the batch counts as full. */
  bytesMax = 0;
  private bytes = new Uint8Array(1024);
  private view = new DataView(this.bytes.buffer);

  /** `shiftMs` is how far the time of the target's log is ahead of this one. */
  constructor(
    private readonly keyspace: Keyspace,
    private readonly shiftMs: number,
    private readonly mayEvict = false,
  ) {}

  get isFull(): boolean {
    return this.length >= this.bytesMax;
  }

  /** Returns the records, which are valid until the next one is added, and begins again. */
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
    this.begin(RecordKind.whole, record);
    this.bytes[this.length++] = type;
    if (isTree(type)) {
      const { nodes } = keyspace;
      const root = this.rootOf(record);
      const form = nodes.form(root);
      this.number(form);
      this.number(nodes.level(root) === 0 ? nodes.needed(root) : nodes.bytesMax);
      for (const leaf of leavesOf(nodes, root)) {
        const count = nodes.count(leaf);
        for (let place = 0; place < count; place++) this.item(type, form, leaf, place);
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

  /** Returns the type and the form in one number. A value in pieces must keep both. */
  shapeOf(record: number): number {
    const type = this.keyspace.typeOf(record);
    return isTree(type) ? type | (this.keyspace.nodes.form(this.rootOf(record)) << 8) : type;
  }

  /**
   * Returns the marks that tell the target whether it may evict an incomplete value. If they
   * change, the value must be opened again, because it may be gone there.
   */
  openingMarks(record: number): number {
    const { keyspace } = this;
    if (!this.mayEvict) return 0;
    if (keyspace.isEvictable(record)) return isVolatile(keyspace.policy) ? KeyMark.due : 0;
    // The target knows the prefixes and the policy, but no other reason to protect the key.
    const reason = keyspace.protection(record);
    return reason === Protection.waitedFor || reason === Protection.byValue ? KeyMark.kept : 0;
  }

  open(record: number): void {
    const shape = this.shapeOf(record);
    this.begin(this.mayEvict ? RecordKind.openMarked : RecordKind.open, record);
    this.bytes[this.length++] = shape;
    this.bytes[this.length++] = shape >>> 8;
    if (this.mayEvict) this.bytes[this.length++] = this.openingMarks(record);
    const { keyspace } = this;
    // The items of a tree count when they are sent.
    this.charge +=
      keyspace.charge(record) - keyspace.valueSize(record) + keyspace.valueLength(record);
  }

  range(record: number, offset: number, piece: Uint8Array): void {
    this.begin(RecordKind.range, record);
    this.number(this.keyspace.valueLength(record));
    this.number(offset);
    this.text(piece, 0, piece.length);
  }

  splicesOf(record: number): Splices {
    const shape = this.shapeOf(record);
    const begin = (at: number, removed: number) => {
      this.begin(RecordKind.splice, record);
      this.number(at);
      this.number(removed);
      this.number(0);
    };
    /** The position at which the last record would insert another item. */
    let next = -1;
    return {
      isFull: () => this.isFull,
      remove: (at, count) => {
        begin(at, count);
        next = at;
      },
      insert: (at, leaf, place) => {
        if (at !== next) begin(at, 0);
        this.length--;
        this.charge += chargeOf(this.item(shape & 0xff, shape >>> 8, leaf, place));
        this.number(0);
        next = at + 1;
      },
    };
  }

  seal(record: number): void {
    this.begin(RecordKind.seal, record);
    if (this.mayEvict) this.bytes[this.length++] = this.keyspace.typeOf(record);
    this.facts(record);
  }

  private facts(record: number): void {
    const { keyspace } = this;
    const deadline = keyspace.deadline(record);
    this.bytes[this.length++] =
      (deadline === 0 ? 0 : KeyMark.due) |
      (keyspace.protection(record) === Protection.waitedFor ? KeyMark.kept : 0) |
      (keyspace.protection(record) === Protection.untilDue ? untilDueMarks : 0) |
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
    const uses = keyspace.useCount(record);
    return (
      (keyspace.isEvictable(record) ? KeyMark.evictable : 0) |
      (uses === null ? 0 : KeyMark.counted | (uses << USES_SHIFT)) |
      (keyspace.isProven(record) ? KeyMark.proven : 0)
    );
  }

  /** Returns the length of the item. */
  private item(type: number, form: number, leaf: number, place: number): number {
    const { nodes } = this.keyspace;
    nodes.read(leaf, place);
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
