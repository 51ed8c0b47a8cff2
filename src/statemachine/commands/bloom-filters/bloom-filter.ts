/**
 * Stores a Bloom filter in a sorted tree. Each item starts with a four-byte number:
 *
 *   0                 the filter's options
 *   1, 2, ...         one description per layer
 *   firstBlock, ...   the blocks of bits, layer after layer
 *
 * All-zero blocks are never stored, so adding a layer is instant. They still count towards
 * maxmemory, so a filter is charged in full from the start, as in Redis.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import { copyBytes } from '../../bytes/byte-ranges.js';
import { Collection } from '../../keyspace/trees/collection.js';
import { chargeOf } from '../../keyspace/trees/item-tree.js';
import type { Nodes } from '../../keyspace/trees/nodes.js';
import { type Layer, layerAt, layerBytes, Option, type Shape, writeLayer } from './layers.js';
import { MemberBits } from './member-bits.js';

export const bloomCode = 14;

export const numberBytes = 4;
/** Eight blocks fill a node, and each can be changed in place. */
export const blockBytes = 248;
const firstBlock = 2 ** 16;
/** Item 0 holds three 32-bit numbers: the options, the expansion and the number of layers. */
const optionsBytes = 12;
/** A changed range is reported as two 32-bit numbers: its offset and its length. */
const rangeBytes = 8;
/** The maximum number of changed byte ranges in one report to the listener. */
const rangesAtOnce = 4096;
const stepsPerProbe = 4;

const blocksOf = ({ bytes }: Layer) => Math.ceil(bytes / blockBytes);

/** Returns what a layer counts towards maxmemory. */
export function chargeOfLayer(layer: Layer): number {
  return chargeOf(numberBytes + layerBytes) + blocksOf(layer) * chargeOf(numberBytes) + layer.bytes;
}

export function numberAt(bytes: Uint8Array, at: number): number {
  return (bytes[at]! << 24) | (bytes[at + 1]! << 16) | (bytes[at + 2]! << 8) | bytes[at + 3]!;
}

/** Locates a byte within one layer. An "offset", in contrast, counts across all layers. */
export interface Position {
  readonly layer: number;
  readonly at: number;
}

/** Decodes a name from reportChanges() into its byte ranges, as [offset, length] pairs. */
export function* rangesIn(name: Uint8Array): Generator<readonly [number, number]> {
  for (let at = 0; at < name.length; at += rangeBytes) {
    yield [numberAt(name, at), numberAt(name, at + 4)];
  }
}

export class BloomFilter extends Collection implements Shape {
  options = 0;
  expansion = 0;
  layers: Layer[] = [];
  /** The number of bits that were looked at since the filter was opened. */
  probes = 0;
  /** For each layer, the number of its first block and the offset of its first byte. */
  private blocks: number[] = [];
  private offsets: number[] = [];
  /** The changed byte ranges that haven't been reported yet, as flat offset and length pairs. */
  private changed: number[] = [];
  private readonly bits = new MemberBits();
  private readonly item = new Uint8Array(numberBytes + blockBytes);
  private readonly view = new DataView(this.item.buffer);

  constructor(nodes: Nodes) {
    super(nodes, 'sorted');
  }

  protected override reset(): void {
    super.reset();
    this.forget();
  }

  private forget(): void {
    this.layers = [];
    this.blocks = [firstBlock];
    this.offsets = [0];
    this.changed = [];
    this.probes = 0;
  }

  override open(bytes: Uint8Array, start: number): void {
    super.open(bytes, start);
    this.forget();
    const { tree, view } = this;
    tree.seekAt(0);
    this.copyItem();
    this.options = view.getUint32(numberBytes);
    this.expansion = view.getUint32(numberBytes + 4);
    for (let left = view.getUint32(numberBytes + 8); left > 0; left--) {
      tree.next();
      this.copyItem();
      this.note(layerAt(view, numberBytes));
    }
  }

  /** Appends a layer to the in-memory lists, without storing it in the tree. */
  private note(layer: Layer): void {
    this.layers.push(layer);
    this.blocks.push(this.blocks.at(-1)! + blocksOf(layer));
    this.offsets.push(this.offsets.at(-1)! + layer.bytes);
  }

  private copyItem(): void {
    const { nodes, tree } = this;
    tree.read();
    copyBytes(this.item, 0, nodes.bytes, nodes.start, nodes.end);
  }

  /** Moves to the item with this number, or to where it belongs. Returns true if it exists. */
  private find(number: number): boolean {
    const { item, tree } = this;
    this.view.setUint32(0, number);
    tree.seek(item, 0, numberBytes);
    return tree.holds(item, 0, numberBytes);
  }

  /** Stores `item`, with `length` bytes after its number, at the position that find() moved to. */
  private store(exists: boolean, length: number): void {
    const { item, tree } = this;
    if (exists) return tree.replace(item, 0, numberBytes + length);
    tree.insert(item, 0, numberBytes + length);
    this.count++;
  }

  /** Like store(), but keeps the charge unchanged, because blocks are charged with their layer. */
  private storeBlock(exists: boolean, length: number): void {
    const { charge } = this.tree;
    this.store(exists, length);
    this.tree.charge = charge;
  }

  /** Initializes a new filter from a shape, or updates an existing one's counts and adds layers. */
  takeShape({ options, expansion, layers }: Shape): void {
    this.options = options;
    this.expansion = expansion;
    for (const [nth, layer] of layers.entries()) {
      if (nth === this.layers.length) this.addLayer(layer);
      else if (layer.members !== this.layers[nth]!.members) this.setMembers(nth, layer.members);
    }
  }

  addLayer(layer: Layer): void {
    const { tree, view } = this;
    this.note({ ...layer });
    const exists = this.find(0);
    view.setUint32(numberBytes, this.options);
    view.setUint32(numberBytes + 4, this.expansion);
    view.setUint32(numberBytes + 8, this.layers.length);
    this.store(exists, optionsBytes);
    const { charge } = tree;
    this.setMembers(this.layers.length - 1, layer.members);
    tree.charge = charge + chargeOfLayer(layer);
  }

  private setMembers(nth: number, members: number): void {
    const layer = this.layers[nth]!;
    layer.members = members;
    const exists = this.find(1 + nth);
    writeLayer(this.view, numberBytes, layer);
    this.store(exists, layerBytes);
  }

  /** Returns true if the filter may contain the member. */
  has(bytes: Uint8Array, start: number, end: number): boolean {
    this.bits.hash(bytes, start, end, (this.options & Option.wideHashes) !== 0);
    for (let nth = this.layers.length - 1; nth >= 0; nth--) if (this.isIn(nth)) return true;
    return false;
  }

  /** Returns true if a command that tests or adds `items` members has probed too many bits. */
  isExhausted(items: number): boolean {
    const allowed = agreedLimits.bloomProbesBase + items * agreedLimits.bloomProbesPerItem;
    return this.probes > Math.min(allowed, agreedLimits.bloomProbesMax);
  }

  /** The work since the filter was opened, in the steps that scripts count. */
  get steps(): number {
    return stepsPerProbe * (this.probes + this.layers.length);
  }

  private isIn(nth: number): boolean {
    const { bits, nodes } = this;
    const layer = this.layers[nth]!;
    const range = rangeOf(layer);
    bits.rewind();
    for (let left = layer.hashes; left > 0; left--) {
      this.probes++;
      const bit = bits.next(range);
      const at = Math.floor(bit / 8);
      if (!this.find(this.blockAt(nth, at))) return false;
      const byte = nodes.bytes[nodes.start + numberBytes + (at % blockBytes)]!;
      if ((byte & (1 << (bit % 8))) === 0) return false;
    }
    return true;
  }

  /** Adds the member that has() did not find to the last layer. */
  addMissing(): void {
    const { bits, item } = this;
    const nth = this.layers.length - 1;
    const layer = this.layers[nth]!;
    const range = rangeOf(layer);
    bits.rewind();
    for (let left = layer.hashes; left > 0; left--) {
      this.probes++;
      const bit = bits.next(range);
      const at = Math.floor(bit / 8);
      const exists = this.openBlock(nth, at);
      const itemOffset = numberBytes + (at % blockBytes);
      const mask = 1 << (bit % 8);
      if ((item[itemOffset]! & mask) !== 0) continue;
      item[itemOffset]! |= mask;
      this.storeBlock(exists, blockLength(layer, at));
      this.noteChange(this.offsets[nth]! + at, 1);
    }
    this.setMembers(nth, layer.members + 1);
  }

  /** Returns the number of the block that contains byte `at` of layer `nth`. */
  blockAt(nth: number, at: number): number {
    return this.blocks[nth]! + Math.floor(at / blockBytes);
  }

  /** Copies the block with this byte to `item`. Returns false if it is not stored. */
  private openBlock(nth: number, at: number): boolean {
    const exists = this.find(this.blockAt(nth, at));
    if (exists) this.copyItem();
    else this.item.fill(0, numberBytes);
    return exists;
  }

  /** Seeks to the first stored block at or after `number`. Returns how many items remain. */
  seekBlock(number: number): number {
    this.find(number);
    return this.tree.exists() ? this.count - this.tree.rank() : 0;
  }

  /** Returns where the byte at this offset is, or null if the filter has no such byte. */
  positionOf(offset: number): Position | null {
    const layer = this.offsets.findIndex((end) => offset < end) - 1;
    return layer < 0 ? null : { layer, at: offset - this.offsets[layer]! };
  }

  /** Copies bytes of one layer. */
  read({ layer, at }: Position, length: number): Uint8Array {
    const bytes = new Uint8Array(length);
    for (let done = 0; done < length; ) {
      const start = (at + done) % blockBytes;
      const count = Math.min(length - done, blockBytes - start);
      this.openBlock(layer, at + done);
      copyBytes(bytes, done, this.item, numberBytes + start, numberBytes + start + count);
      done += count;
    }
    return bytes;
  }

  /** Overwrites bytes of one layer. */
  write({ layer, at }: Position, bytes: Uint8Array): void {
    const { item, tree } = this;
    for (let done = 0; done < bytes.length; ) {
      const start = (at + done) % blockBytes;
      const count = Math.min(bytes.length - done, blockBytes - start);
      const length = blockLength(this.layers[layer]!, at + done);
      const exists = this.openBlock(layer, at + done);
      copyBytes(item, numberBytes + start, bytes, done, done + count);
      if (hasBits(item, numberBytes + length)) this.storeBlock(exists, length);
      else if (exists) {
        const { charge } = tree;
        tree.remove();
        tree.charge = charge;
        this.count--;
      }
      done += count;
    }
    this.noteChange(this.offsets[layer]! + at, bytes.length);
  }

  private noteChange(offset: number, length: number): void {
    if (this.listener === null) return;
    if (this.changed.push(offset, length) === 2 * rangesAtOnce) this.reportChanges();
  }

  /**
   * Reports the changed byte ranges to the listener. It expects the name of a changed member, such
   * as a hash field, but a filter has no names, so the ranges are encoded as one. Many ranges share
   * one name, because a link sends the whole value if too many names have changed.
   */
  reportChanges(): void {
    const { changed, listener } = this;
    if (listener === null) return;
    const name = new Uint8Array(4 * changed.length);
    const view = new DataView(name.buffer);
    for (const [nth, number] of changed.entries()) view.setUint32(4 * nth, number);
    listener.changed(name, 0, name.length);
    changed.length = 0;
  }
}

/** Returns the number of bits that a layer uses. */
const rangeOf = ({ bytes, power }: Layer) => (power === 0 ? bytes * 8 : 2 ** power);

/** The last block of a layer may be shorter than the others. */
const blockLength = ({ bytes }: Layer, at: number) =>
  Math.min(blockBytes, bytes - (at - (at % blockBytes)));

function hasBits(item: Uint8Array, end: number): boolean {
  for (let at = numberBytes; at < end; at++) if (item[at] !== 0) return true;
  return false;
}
