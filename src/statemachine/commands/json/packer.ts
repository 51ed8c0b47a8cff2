/** Builds a packed value (packed.ts) incrementally, as the JSON or CBOR parser reads its parts. */
import { agreedLimits } from '../../../agreed-limits.js';
import { copyBytes } from '../../bytes/byte-ranges.js';
import { textOfBytes } from '../../bytes/latin1.js';
import { hashBytes } from '../../keyspace/records/key-hash.js';
import { ByteBuffer } from './byte-buffer.js';
import {
  addStringHead,
  contentOf,
  endOf,
  HEAD_BYTES_MAX,
  headBytes,
  Tag,
  writeHead,
} from './packed.js';
import { LimitRefusal, Refusal } from './work.js';

const [levels, megabytes] = [agreedLimits.jsonDepthMax, agreedLimits.jsonBytesMax / 2 ** 20];
export const tooDeep = `ERR recursion limit exceeded: a document has at most ${levels} levels`;
export const tooLarge = `ERR a document takes at most ${megabytes} MB: split it into several keys`;

/** Objects with at most this many members are checked for duplicate names pair by pair. */
const FEW_MEMBERS = 32;
const hashes = new Int32Array(FEW_MEMBERS);

export class Packer {
  readonly out = new ByteBuffer();
  private depth = 0;

  /**
   * Starts a new value, and reserves about the source's length, which most values need. Growing the
   * buffer step by step would leave several times that much garbage.
   */
  begin(sourceBytes: number): this {
    this.out
      .clear()
      .reserve(Math.min(sourceBytes + (sourceBytes >>> 4), agreedLimits.jsonBytesMax));
    this.depth = 0;
    return this;
  }

  /** Begins an array or object. Returns the position to pass to close(). */
  open(): number {
    if (++this.depth > agreedLimits.jsonDepthMax) throw new Refusal(tooDeep);
    const { out } = this;
    out.reserve(HEAD_BYTES_MAX);
    out.length += HEAD_BYTES_MAX;
    return out.length - HEAD_BYTES_MAX;
  }

  /**
   * Throws if the value would be too large after adding `more` bytes. Call it after each entry of
   * an array or object.
   */
  checkSize(more = 0): void {
    // Each open array or object has reserved the largest possible header, which doesn't count yet.
    const heads = HEAD_BYTES_MAX * this.depth;
    if (this.out.length + more - heads > agreedLimits.jsonBytesMax)
      throw new LimitRefusal(tooLarge);
  }

  close(at: number, tag: number, entries: number): void {
    const { out } = this;
    const content = at + HEAD_BYTES_MAX;
    const mayRepeat = tag === Tag.object && this.mayRepeatNames(content, entries);
    const count = mayRepeat ? this.removeRepeated(content, entries) : entries;
    const length = out.length - content;
    writeHead(out.bytes, at, tag, length, count);
    const start = at + headBytes(length, count);
    if (start < content) copyBytes(out.bytes, start, out.bytes, content, out.length);
    out.length = start + length;
    this.depth--;
  }

  string(bytes: Uint8Array, start = 0, end = bytes.length): void {
    this.checkSize(end - start);
    addStringHead(this.out, end - start);
    this.out.add(bytes, start, end);
  }

  private mayRepeatNames(content: number, count: number): boolean {
    if (count < 2) return false;
    const { bytes } = this.out;
    const all = count <= FEW_MEMBERS ? hashes : new Int32Array(count);
    for (let nth = 0, at = content; nth < count; nth++) {
      const value = endOf(bytes, at);
      all[nth] = hashBytes(bytes, contentOf(bytes, at), value);
      at = endOf(bytes, value);
    }
    if (all !== hashes) return this.repeatsAmong(content, all);
    for (let nth = 1; nth < count; nth++) {
      for (let other = 0; other < nth; other++) if (all[nth] === all[other]) return true;
    }
    return false;
  }

  /** In a large object some hashes collide by chance, so this compares the names behind them. */
  private repeatsAmong(content: number, all: Int32Array): boolean {
    const { bytes } = this.out;
    const sorted = all.slice().sort();
    const shared = new Set(sorted.filter((hash, nth) => hash === sorted[nth + 1]));
    const names = new Set<string>();
    let count = 0;
    for (let nth = 0, at = content; nth < all.length && shared.size > 0; nth++) {
      if (shared.has(all[nth]!)) {
        names.add(textOfBytes(bytes, at, endOf(bytes, at)));
        if (names.size < ++count) return true;
      }
      at = endOf(bytes, endOf(bytes, at));
    }
    return false;
  }

  /**
   * Removes duplicate names, keeping the last value at the first one's position. Returns the number
   * of remaining members.
   */
  private removeRepeated(content: number, count: number): number {
    const { out } = this;
    const { bytes } = out;
    const members = new Map<string, number>();
    for (let at = content; at < out.length; at = endOf(bytes, endOf(bytes, at))) {
      members.set(textOfBytes(bytes, at, endOf(bytes, at)), at - content);
    }
    if (members.size === count) return count;
    const all = bytes.slice(content, out.length);
    out.length = content;
    for (const at of members.values()) out.add(all, at, endOf(all, endOf(all, at)));
    return members.size;
  }
}
