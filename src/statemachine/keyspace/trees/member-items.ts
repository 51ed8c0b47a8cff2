/**
 * The storage format that hashes and sets share. A set is stored as a hash without values.
 *
 * A small ("plain") hash fits in one 8 KiB leaf. Its items are in insertion order, as in Redis's
 * small hashes, and are searched linearly:
 *
 *   field length | field | value
 *
 * In a large hash, the tree is sorted, and each item starts with the field's hash code (31 bits,
 * big-endian). A collision only makes a comparison longer, so a client can't slow down a node by
 * choosing colliding fields. Items whose first byte is 0x80 or higher aren't members: they sort
 * after all members, and form the expiry index (hash-items.ts).
 */
import { copyBytes } from '../../bytes/byte-ranges.js';
import { hashBytes } from '../records/key-hash.js';
import { Collection } from './collection.js';
import { lengthBytes, readLength, writeLength } from './lengths.js';
import { compare, type Nodes, WIDE } from './nodes.js';
import { readHash, scanSmall } from './small-scan.js';

const lengthBytesMax = 5;

/** The offset of the hash code in a large hash's items. */
const HASH_AT = 0;

export const HASH_BYTES = 4;
/** The most fields for which Redis preserves insertion order. */
const PLAIN_ITEMS_MAX = 512;
/** Limits a small hash's total size, including long items, because sort() copies it all. */
const PLAIN_BYTES_MAX = 64 * 1024;

/** Returns true for an item whose member has expired. */
export type ExpiredTest = (bytes: Uint8Array, start: number) => boolean;

/**
 * The result of find(): the field is missing or has no deadline (`plain`), has a deadline
 * (`timed`), or has expired but hasn't been removed yet (`expired`).
 */
export const Found = { plain: 0, timed: 1, expired: 2 } as const;

export class MemberItems extends Collection {
  /** A scratch buffer for the item to find or write: hash code, field length, field, value. */
  protected item = new Uint8Array(1024);
  protected fieldEnd = 0;
  /** True while the items are in the order of insertion, without hashes. */
  protected isPlain = true;
  /** One of the values of `Found`. */
  protected found: number = Found.plain;

  constructor(nodes: Nodes) {
    super(nodes, 'sorted');
  }

  /** Number of bytes before the length of the field in each item. */
  get skipped(): number {
    return this.isPlain ? 0 : HASH_BYTES;
  }

  override create(): void {
    super.create(WIDE);
    this.isPlain = true;
  }

  override open(bytes: Uint8Array, start: number): void {
    super.open(bytes, start);
    this.isPlain = this.tree.height === 0 && this.nodes.form(this.tree.root) === WIDE;
  }

  /** Moves to the field. If there is none, returns false and moves to where it belongs. */
  find(bytes: Uint8Array, from: number, to: number): boolean {
    this.setField(bytes, from, to);
    if (!this.isPlain) writeHash(this.item, hashBytes(bytes, from, to) & 0x7fffffff);
    this.found = Found.plain;
    return this.findItem() || (this.hasDeadlines && this.findExpiring());
  }

  /** Looks for the field in `item` among the timed fields. Only HashItems has any. */
  protected findExpiring(): boolean {
    return false;
  }

  /** Like find(), but searches for the key that is already in `item`, up to `fieldEnd`. */
  protected findItem(): boolean {
    const { tree, item, fieldEnd } = this;
    if (this.isPlain) return tree.find(0, false, item, HASH_BYTES, fieldEnd);
    tree.seek(item, 0, fieldEnd);
    return tree.holds(item, 0, fieldEnd);
  }

  private setField(bytes: Uint8Array, from: number, to: number): void {
    this.reserve(HASH_BYTES + lengthBytesMax + to - from);
    const { item } = this;
    const at = writeLength(item, HASH_BYTES, to - from);
    copyBytes(item, at, bytes, from, to);
    this.fieldEnd = at + to - from;
  }

  protected reserve(length: number): void {
    if (length <= this.item.length) return;
    const longer = new Uint8Array(2 * length);
    longer.set(this.item);
    this.item = longer;
  }

  /** Sets bytes, start and end of `nodes` to the value of the field that was found. */
  readValue(): void {
    const { tree, nodes } = this;
    tree.read();
    nodes.start += this.fieldEnd - (this.isPlain ? HASH_BYTES : 0);
  }

  /** Returns true if the field is new. */
  set(
    bytes: Uint8Array,
    from: number,
    to: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
  ): boolean {
    const isHeld = this.find(bytes, from, to);
    this.put(isHeld, bytes, from, to, value, valueFrom, valueTo);
    return !isHeld;
  }

  /** Like set(), for a caller that has just called find(). `isHeld` is its result. */
  protected put(
    isHeld: boolean,
    bytes: Uint8Array,
    from: number,
    to: number,
    value: Uint8Array,
    valueFrom: number,
    valueTo: number,
  ): void {
    this.listener?.changed(bytes, from, to);
    const { fieldEnd } = this;
    const length = fieldEnd + valueTo - valueFrom;
    this.reserve(length);
    if (this.isPlain && this.isFull(isHeld, length - HASH_BYTES)) {
      this.sort();
      this.put(this.find(bytes, from, to), bytes, from, to, value, valueFrom, valueTo);
      return;
    }
    copyBytes(this.item, fieldEnd, value, valueFrom, valueTo);
    const start = this.isPlain ? HASH_BYTES : 0;
    if (isHeld) this.tree.replace(this.item, start, length);
    else {
      if (this.isPlain) this.choosePosition();
      this.tree.insert(this.item, start, length);
      this.count++;
    }
  }

  /** Moves to where a new field of a small hash belongs. By default that is the end. */
  protected choosePosition(): void {}

  /** Returns true if a small hash has no room for an item of this length. */
  protected isFull(isHeld: boolean, length: number): boolean {
    if (!isHeld && this.count >= PLAIN_ITEMS_MAX) return true;
    return !this.tree.fitsLeaf(length) || this.tree.charge + length > PLAIN_BYTES_MAX;
  }

  get isSorted(): boolean {
    return !this.isPlain;
  }

  /** Returns a small hash's fields in the format and order of a large hash, without values. */
  sortedFields(): Uint8Array[] {
    const { tree, nodes } = this;
    const fields: Uint8Array[] = [];
    tree.seekAt(0);
    for (let more = tree.exists(); more; more = tree.next()) {
      this.readField();
      this.setField(nodes.bytes, nodes.start, nodes.end);
      writeHash(this.item, hashBytes(nodes.bytes, nodes.start, nodes.end) & 0x7fffffff);
      fields.push(this.item.slice(0, this.fieldEnd));
    }
    return fields.sort((one, other) => compare(one, 0, one.length, other, 0, other.length));
  }

  /** Removes a field. Returns false if it didn't exist. */
  delete(bytes: Uint8Array, from: number, to: number): boolean {
    if (!this.find(bytes, from, to)) return false;
    this.remove();
    return true;
  }

  /** Moves to the member at this index in the tree. The order of members is arbitrary. */
  at(index: number): void {
    this.tree.seekAt(index);
    this.tree.exists();
  }

  /** Removes the current member. */
  remove(): void {
    const { listener, nodes } = this;
    if (listener !== null) {
      this.readField();
      listener.changed(nodes.bytes, nodes.start, nodes.end);
    }
    this.tree.remove();
    this.count--;
  }

  /** Sets bytes, start and end of `nodes` to the current field. */
  readField(): void {
    const { tree, nodes } = this;
    tree.read();
    const at = nodes.start + (this.isPlain ? 0 : HASH_BYTES);
    nodes.start = at + lengthBytes(nodes.bytes[at]!);
    nodes.end = nodes.start + readLength(nodes.bytes, at);
  }

  /**
   * Returns a function that recognizes expired items, or null if the tree has none. The function
   * remains usable after the tree changes.
   */
  expiredTest(): ExpiredTest | null {
    return null;
  }

  /**
   * Implements HSCAN and SSCAN, with cursors and pages as in scanSmall(). A field that exists
   * throughout the scan is visited exactly once, whatever is added or removed between calls. A
   * small hash is visited in a single call unless `isPaged` is true.
   */
  scan(
    cursor: number,
    count: number,
    visit: () => boolean,
    isPaged: boolean,
    skipsExpired: boolean,
  ): number {
    if (this.isPlain && isPaged)
      return scanSmall(this, HASH_AT, cursor, count, visit, skipsExpired);
    const { tree, nodes, item } = this;
    writeHash(item, this.isPlain ? 0 : cursor);
    if (this.isPlain) tree.seekAt(0);
    else tree.seek(item, 0, HASH_BYTES);
    let [visited, last, isFull] = [0, -1, false];
    for (let more = tree.exists(); more; more = tree.next()) {
      tree.read();
      const hash = this.isPlain ? -1 : readHash(nodes.bytes, nodes.start);
      // Only the items of the expiry index give a negative hash code.
      if (hash < 0 && !this.isPlain) break;
      if ((visited >= count || isFull) && hash !== last) return hash;
      isFull = visit();
      visited++;
      last = hash;
    }
    return 0;
  }

  /** Converts a small hash, which has at most a few hundred items, to a sorted tree. */
  protected sort(): void {
    const { tree, nodes } = this;
    const plain = tree.root;
    const count = nodes.count(plain);
    tree.create();
    this.isPlain = false;
    for (let index = 0; index < count; index++) {
      nodes.read(plain, index);
      this.addSorted(nodes.bytes.slice(nodes.start, nodes.end));
    }
    nodes.dismiss(plain);
  }

  protected addSorted(item: Uint8Array): void {
    const start = lengthBytes(item[0]!);
    const end = start + readLength(item, 0);
    this.find(item, start, end);
    this.reserve(HASH_BYTES + item.length);
    this.item.set(item.subarray(end), this.fieldEnd);
    this.tree.insert(this.item, 0, HASH_BYTES + item.length);
  }
}

function writeHash(bytes: Uint8Array, hash: number): void {
  for (let at = 0; at < HASH_BYTES; at++) bytes[at] = hash >>> (24 - 8 * at);
}
