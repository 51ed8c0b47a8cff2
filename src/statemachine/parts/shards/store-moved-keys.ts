/**
 * Decodes a batch of migrating keys, in the format that moved-keys.ts describes, and stores them on
 * the target. The keys stay hidden from clients until the step is taken.
 */
import { TgError } from '../../../errors.js';
import { Level } from '../../../levels.js';
import { ByteRange, viewOf } from '../../bytes/byte-ranges.js';
import { typeOfCode } from '../../commands/value-types.js';
import type { Keyspace } from '../../keyspace/keyspace.js';
import { ABSENT } from '../../keyspace/keyspace-view.js';
import { Collection, HANDLE_BYTES, isTree, setRootIn } from '../../keyspace/trees/collection.js';
import type { ItemTree } from '../../keyspace/trees/item-tree.js';
import { lengthBytes, readLength } from '../../keyspace/trees/lengths.js';
import { handleOf } from '../../values/tree-access.js';
import {
  BLESSED_KIND,
  KeyMark,
  RELOADABLE_KIND,
  RecordKind,
  USES_SHIFT,
  untilDueMarks,
} from './moved-keys.js';

/** Gives access to the raw items of a collection of any type, without interpreting them. */
class BareItems extends Collection {}

/**
 * The placeholder TTL of an incomplete value, which makes it evictable under a policy that only
 * evicts keys with a TTL. It is far longer than any step takes.
 */
const incompleteTtlMs = 365 * 86_400_000;

/**
 * Stores a batch. Returns false if the keys don't fit, because one would exceed `maxkeys` or an
 * incomplete value was evicted. With `mayEvict`, only the keys that can't be evicted have to fit.
 */
export function storeMovedKeys(keyspace: Keyspace, bytes: Uint8Array, mayEvict = false): boolean {
  const reader = new BatchReader(keyspace, bytes, mayEvict);
  while (reader.at < bytes.length) if (!reader.storeNext()) return false;
  if (!mayEvict) return true;
  const { maxmemory, maxkeys, protectedBytes, protectedKeys, usedBytes, size } = keyspace;
  const fits = (charge: number, keys: number) =>
    (maxmemory === 0 || charge <= maxmemory) && (maxkeys === 0 || keys <= maxkeys);
  return keyspace.limits.canMakeRoom()
    ? fits(protectedBytes, protectedKeys)
    : fits(usedBytes, size);
}

class BatchReader {
  at = 0;
  private readonly view: DataView;
  private readonly key = new ByteRange();
  private readonly value = new ByteRange();
  private readonly handle = new Uint8Array(HANDLE_BYTES);
  private database = 0;
  /** The current key's KeyMark bits. */
  private marks = 0;
  private isReloadable = false;
  private isBlessed = false;
  private readonly sorted: BareItems;
  private readonly unsorted: BareItems;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly bytes: Uint8Array,
    private readonly mayEvict: boolean,
  ) {
    this.view = viewOf(bytes, 0, bytes.length);
    this.sorted = new BareItems(keyspace.nodes, 'sorted');
    this.unsorted = new BareItems(keyspace.nodes, 'unsorted');
  }

  /** Stores the next entry. Returns false if the batch must be refused, as its keys don't fit. */
  storeNext(): boolean {
    const kindAndBits = this.byte();
    const kind = kindAndBits & ~(RELOADABLE_KIND | BLESSED_KIND);
    this.isReloadable = (kindAndBits & RELOADABLE_KIND) !== 0;
    this.isBlessed = (kindAndBits & BLESSED_KIND) !== 0;
    this.database = this.byte();
    this.text(this.key);
    if ((kind === RecordKind.whole || kind === RecordKind.open) && !this.hasRoom()) return false;
    if (kind === RecordKind.whole) this.whole();
    else if (kind === RecordKind.open) this.open();
    else if (kind === RecordKind.openMarked) this.openMarked();
    else if (kind === RecordKind.gone) this.remove();
    else {
      const record = this.keyspace.findStored(this.key, this.database);
      if (record === ABSENT) return this.mayEvict && this.skip(kind);
      if (kind === RecordKind.range) this.range(record);
      else if (kind === RecordKind.splice) this.splice(record);
      else if (kind === RecordKind.seal) this.seal(record);
      else throw new TgError('UNKNOWN_FORMAT', `a moved key of kind ${kind}`);
    }
    return true;
  }

  /** Skips an entry for a value that was evicted. Returns false if that value must not be lost. */
  private skip(kind: number): boolean {
    if (kind === RecordKind.seal) {
      const type = this.byte();
      this.deadline();
      if (isTree(type)) this.text(this.value);
      return (this.marks & untilDueMarks) === KeyMark.evictable;
    }
    this.number();
    this.number();
    if (kind === RecordKind.range) this.text(this.value);
    else for (let length = this.number(); length > 0; length = this.number()) this.at += length - 1;
    return true;
  }

  /** Checks `maxkeys`. A key that is being resent after a change doesn't add to the count. */
  private hasRoom(): boolean {
    const { keyspace } = this;
    if (this.mayEvict || keyspace.maxkeys === 0 || keyspace.size < keyspace.maxkeys) return true;
    return keyspace.findStored(this.key, this.database) !== ABSENT;
  }

  private remove(): void {
    const record = this.keyspace.findStored(this.key, this.database);
    if (record !== ABSENT) this.keyspace.remove(record);
  }

  private whole(): void {
    const type = this.byte();
    if (!isTree(type)) {
      this.text(this.value);
      return this.put(type, this.deadline());
    }
    const { tree } = this.itemsOf(type);
    // Start with an empty leaf, whose form and size come from the batch.
    const level = 0;
    const charge = 0;
    tree.open(this.keyspace.nodes.create(level, this.number(), this.number()), charge);
    this.insertItems(tree, 0);
    this.putTree(type, tree.root);
  }

  private openMarked(): void {
    const { keyspace } = this;
    this.remove();
    const record = this.open();
    this.marks = this.byte();
    if (this.marks & KeyMark.due)
      keyspace.setDue(record, Math.ceil(keyspace.nowMs) + incompleteTtlMs);
    this.mark(record);
  }

  private open(): number {
    const [type, form] = [this.byte(), this.byte()];
    this.value.set(this.bytes, 0, 0);
    if (isTree(type)) {
      const items = this.itemsOf(type);
      items.create(form);
      this.value.set(handleOf(items), 0, HANDLE_BYTES);
    }
    const record = this.keyspace.put(this.key, this.value, 0, this.database, type);
    this.keyspace.protections.setBlessed(record, this.isBlessed);
    return record;
  }

  private range(record: number): void {
    const { keyspace, value } = this;
    const [length, offset] = [this.number(), this.number()];
    this.text(value);
    const piece = this.bytes.subarray(value.start, value.end);
    keyspace.resizeValue(record, length, offset, offset + piece.length);
    keyspace.valueBuffer(record).set(piece, keyspace.valueStart(record) + offset);
  }

  private splice(record: number): void {
    const { keyspace } = this;
    const items = this.itemsOf(keyspace.typeOf(record));
    keyspace.openTree(record, items);
    const at = this.number();
    items.tree.removeRange(at, this.number(), (root, charge) => keyspace.dropNodes(root, charge));
    this.insertItems(items.tree, at);
    keyspace.saveTree(record, items);
  }

  /** Inserts the batch's next list of items at this index in the tree. */
  private insertItems(tree: ItemTree, position: number): void {
    const { bytes } = this;
    // At the boundary between two leaves of a sorted tree, a position doesn't say which leaf an
    // item belongs in, so seek by the item's bytes.
    const isInside = tree.isSorted && position < tree.size;
    tree.seekAt(position);
    for (let isFirst = true, length = this.number(); length > 0; length = this.number()) {
      const start = this.at;
      this.at += length - 1;
      const isSought = isInside && tree.height > 0;
      if (isSought) tree.seek(bytes, start, this.at);
      if (isSought || isFirst) tree.insert(bytes, start, this.at);
      else tree.insertNext(bytes, start, this.at);
      isFirst = false;
    }
  }

  private seal(record: number): void {
    const { keyspace } = this;
    const type = this.mayEvict ? this.byte() : keyspace.typeOf(record);
    if (isTree(type)) {
      const items = this.itemsOf(type);
      keyspace.openTree(record, items);
      // Store the tree as a new key, which sets up its members' expiry timer and its eviction
      // order.
      const root = items.tree.share();
      keyspace.remove(record);
      return this.putTree(type, root);
    }
    const deadline = this.deadline();
    if (this.hasPassed(deadline)) return keyspace.remove(record);
    keyspace.setDue(record, deadline);
    keyspace.setReloadable(record, this.isReloadable);
    this.mark(record);
  }

  /**
   * Reads the key's marks, deadline and handle, and stores the tree. The source's handle is reused
   * with the new root, because the same items take up the same memory here.
   */
  private putTree(type: number, root: number): void {
    const { handle, value } = this;
    const deadline = this.deadline();
    this.text(value);
    handle.set(this.bytes.subarray(value.start, value.end));
    setRootIn(handle, 0, root);
    value.set(handle, 0, HANDLE_BYTES);
    if (this.hasPassed(deadline)) this.keyspace.dropTree(handle);
    this.put(type, deadline);
  }

  private put(type: number, deadline: number): void {
    if (this.hasPassed(deadline)) return this.remove();
    const { keyspace, key, value, database, isReloadable } = this;
    this.mark(keyspace.put(key, value, deadline, database, type, isReloadable));
  }

  private hasPassed(deadline: number): boolean {
    return deadline !== 0 && Math.ceil(deadline) <= this.keyspace.nowMs;
  }

  /** Gives the key the protection, edited flag and use count that its marks describe. */
  private mark(record: number): void {
    this.keyspace.protections.setBlessed(record, this.isBlessed);
    if ((this.marks & untilDueMarks) === untilDueMarks)
      this.keyspace.protections.protectUntilDue(record);
    else if (this.marks & KeyMark.kept) this.keyspace.protections.protectKey(record);
    if (this.marks & KeyMark.edited) this.keyspace.markEdited(record);
    if (this.marks & KeyMark.counted && this.keyspace.level >= Level.evictingMoves) {
      this.keyspace.uses.setUses(
        record,
        this.marks >>> USES_SHIFT,
        (this.marks & KeyMark.proven) !== 0,
      );
    }
  }

  /** Reads the marks, and returns the deadline or 0. */
  private deadline(): number {
    this.marks = this.byte();
    if ((this.marks & KeyMark.due) === 0) return 0;
    this.at += 8;
    return this.view.getFloat64(this.at - 8, true);
  }

  private itemsOf(type: number): BareItems {
    return typeOfCode(type).hasOwnOrder ? this.unsorted : this.sorted;
  }

  private byte(): number {
    return this.bytes[this.at++]!;
  }

  private number(): number {
    const value = readLength(this.bytes, this.at);
    this.at += lengthBytes(this.bytes[this.at]!);
    return value;
  }

  private text(range: ByteRange): void {
    const length = this.number();
    range.set(this.bytes, this.at, this.at + length);
    this.at += length;
  }
}
