/**
 * Collects the received pieces of one payload for the frame reader, copying them out of the buffer
 * that all peers' sockets share into *blocks*, which are buffers of our own.
 *
 * A payload may live as long as a log entry, so unless it is in reusable memory, it ends up in a
 * buffer of exactly its size. Blocks are normally allocated as data arrives, so the memory exceeds
 * the received bytes by at most one block. But joining the blocks of a large payload would stall
 * this node, so expect() allocates one block for its whole announced size. The part that hasn't
 * arrived yet uses no physical memory.
 */
import { transportLimits } from './limits.js';

/** The largest block that is allocated as data arrives. Any single frame fits in one block. */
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
  /** The reusable memory that holds the first bytes, if there is any. */
  #borrowed: Uint8Array | null = null;
  readonly #giveBack: (bytes: Uint8Array) => void;

  /**
   * `blockBytesMin` stops a payload of many small frames from allocating a block for each.
   * `giveBack` receives borrowed memory that the payload has outgrown.
   */
  constructor(blockBytesMin: number, giveBack: (bytes: Uint8Array) => void = () => {}) {
    this.#giveBack = giveBack;
    this.#blockBytesMin = blockBytesMin;
  }

  get bytes(): number {
    return this.#fullBytes + this.#used;
  }

  /**
   * Appends a copy of `piece`. `expected` is the number of bytes left in its frame, including this
   * piece, and determines the size of a new block.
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
  expect(total: number, allocateBlock = allocate): void {
    if (total > this.bytes) this.#moveTo(allocateBlock(total));
  }

  /** Moves the bytes so far into this reusable memory, which may be larger than the payload. */
  borrow(block: Uint8Array): void {
    this.#moveTo(block);
    this.#borrowed = block;
  }

  hasBorrowedFor(total: number): boolean {
    return this.#borrowed !== null && total <= this.#borrowed.length;
  }

  #moveTo(block: Uint8Array): void {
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
    this.#borrowed = null;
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

  /**
   * Returns the payload as one buffer. Borrowed memory and large blocks from expect() are returned
   * as views, even if the payload is shorter, to avoid copying it.
   */
  #join(): Uint8Array {
    if (this.#full.length === 0) {
      if (this.#used === this.#block.length) return this.#block;
      const mayHaveSlack = this.#borrowed !== null || this.#block.length > blockBytesMax;
      if (mayHaveSlack) return this.#block.subarray(0, this.#used);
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
    if (this.#borrowed !== null) this.#giveBack(this.#borrowed);
    this.#borrowed = null;
    return at + this.#used;
  }
}

/**
 * A slice of Buffer's shared pool is far cheaper than a separate buffer, but pins the pool's whole
 * allocation. So it's only used for payloads that are too small to contain an entry.
 */
function allocate(bytes: number): Uint8Array {
  return bytes <= pooledBytesMax ? Buffer.allocUnsafe(bytes) : Buffer.allocUnsafeSlow(bytes);
}
