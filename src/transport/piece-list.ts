/**
 * Collects the received pieces of one payload for the frame reader. The pieces are copied from the
 * buffer that the sockets of all peers share. A payload of one block is copied only once. Each
 * payload ends in memory of exactly its size, because it may live as long as a log entry. Whatever
 * the size of the pieces and frames, the memory exceeds the received bytes by at most one block. A
 * long payload gets one block for all its bytes, because joining blocks would block this node for
 * too long. Announced bytes that have not arrived use no physical memory.
 */
import { transportLimits } from './limits.js';

/** A payload of one frame needs one block. */
const blockBytesMax = transportLimits.peerFrameBytesMax;
const pooledBytesMax = 64;
const noBlock = new Uint8Array(0);

export class PieceList {
  readonly #blockBytesMin: number;
  #full: Uint8Array[] = [];
  /** Bytes of the full blocks. */
  #fullBytes = 0;
  #block: Uint8Array = noBlock;
  #used = 0;

  /**
   * `blockBytesMin` is the minimum size of a block. It is for payloads of many frames, which may be
   * small.
   */
  constructor(blockBytesMin: number) {
    this.#blockBytesMin = blockBytesMin;
  }

  get bytes(): number {
    return this.#fullBytes + this.#used;
  }

  /**
   * Copies `piece`. `expected` is the number of bytes that its frame still has, including this
   * piece.
   */
  add(piece: Uint8Array, expected: number): void {
    for (let at = 0; at < piece.length; ) {
      if (this.#used === this.#block.length) this.#openBlock(expected - at);
      const bytes = Math.min(piece.length - at, this.#block.length - this.#used);
      this.#block.set(bytes === piece.length ? piece : piece.subarray(at, at + bytes), this.#used);
      this.#used += bytes;
      at += bytes;
    }
  }

  /** Collects the next payload in this memory, which has exactly its size. */
  use(block: Uint8Array): void {
    this.#block = block;
  }

  /** Allocates memory for a payload of `total` bytes. */
  expect(total: number): void {
    if (total <= this.bytes) return;
    const block = allocate(total);
    const used = this.#joinInto(block);
    this.#full = [];
    this.#fullBytes = 0;
    this.#block = block;
    this.#used = used;
  }

  /** A view of the first bytes. */
  get begin(): Uint8Array {
    return this.#full[0] ?? this.#block.subarray(0, this.#used);
  }

  /** Returns all bytes in one buffer that is not used elsewhere, and empties the list. */
  take(): Uint8Array {
    const payload = this.#join();
    if (this.#full.length > 0) this.#full = [];
    this.#fullBytes = 0;
    this.#block = noBlock;
    this.#used = 0;
    return payload;
  }

  #openBlock(expected: number): void {
    if (this.#used > 0) this.#full.push(this.#block);
    this.#fullBytes += this.#used;
    const wanted = Math.max(expected, this.#blockBytesMin);
    this.#block = allocate(Math.min(wanted, blockBytesMax));
    this.#used = 0;
  }

  #join(): Uint8Array {
    if (this.#full.length === 0) {
      if (this.#used === this.#block.length) return this.#block;
      if (this.#block.length > blockBytesMax) return this.#block.subarray(0, this.#used);
    }
    const joined = allocate(this.bytes);
    this.#joinInto(joined);
    return joined;
  }

  #joinInto(whole: Uint8Array): number {
    let at = 0;
    for (const block of this.#full) {
      whole.set(block, at);
      at += block.length;
    }
    whole.set(this.#block.subarray(0, this.#used), at);
    return at + this.#used;
  }
}

/**
 * A part of the shared pool of Buffer is far cheaper than a buffer of its own, but keeps the whole
 * pool in memory. So it is used only for payloads that are too short to contain an entry.
 */
function allocate(bytes: number): Uint8Array {
  return bytes <= pooledBytesMax ? Buffer.allocUnsafe(bytes) : Buffer.allocUnsafeSlow(bytes);
}
