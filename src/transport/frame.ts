/**
 * Splits payloads into frames, and reassembles received frames into payloads. A frame is a
 * big-endian header followed by some or all of a payload:
 *
 *   length u32 | type u8 | format version u8 | CRC-32 u32 | payload bytes
 *
 * The CRC covers the rest of the header and the frame's payload bytes. The CONTINUES flag in the
 * type byte means that the payload continues in the next frame of that type.
 *
 * The reader validates a header before allocating memory for its payload, and verifies a payload's
 * checksum before delivering it. Whatever length the peer announces, new physical memory never
 * exceeds the received bytes by more than one block (piece-list.ts). Reused memory is the
 * exception: once the peer is identified, a payload may borrow a pooled buffer for its whole
 * announced or estimated size, and all of that buffer may already be resident. The pool bounds how
 * much can be borrowed this way (`pooledEntryBytesMax`).
 */
import { crc32OfRange } from '../codec/checksums.js';
import { allocateWithMargins } from '../codec/entry-memory.js';
import { sharedCrc32 } from '../codec/shared-crc32.js';
import { TgError } from '../errors.js';
import { limits } from '../limits.js';
import { PieceList } from './piece-list.js';

export const frameType = {
  hello: 1,
  refused: 2,
  messages: 3,
  application: 4,
  ping: 5,
  pong: 6,
  snapshotStart: 7,
  snapshotChunk: 8,
  snapshotEnd: 9,
  snapshotResult: 10,
  ready: 11,
  /** Raft messages that need several frames. Frames of other types may be sent in between. */
  bulk: 12,
  /**
   * Opens the handshake if the cluster has a secret. The dialer sends its nonce, and the acceptor
   * replies with its own nonce and its proof.
   */
  challenge: 13,
  /** The dialer's proof that it knows the secret. */
  proof: 14,
} as const;

/** The offsets of the header's fields. */
const lengthAt = 0;
const typeAt = 4;
const versionAt = 5;
const sumAt = 6;
export const frameHeaderBytes = 10;
const formatVersion = 2;
const CONTINUES = 0x80;
const newestType = frameType.proof;
/** Bytes of a payload that must have arrived before its total length can be read from it. */
const announcementBytes = 64;
/** A payload of unknown length is given this multiple of the memory that it has needed so far. */
const estimateGrowth = 2.5;
const joinedBytesMax = 1024;
/** Small frames of a large payload are collected in blocks of at least this size. */
const sharedBlockBytes = 16 * 1024;

/**
 * Splits one payload, given in parts, into frames. Each frame is a list of buffers to write in
 * order. Only short payloads are copied. A payload above frameBytesMax becomes several frames, each
 * created on demand.
 */
export function* splitIntoFrames(
  type: number,
  parts: readonly Uint8Array[],
  frameBytesMax: number,
): Generator<Uint8Array[]> {
  let open: Uint8Array[] = [];
  let openBytes = 0;
  for (const part of parts) {
    for (let at = 0; at < part.length; ) {
      if (openBytes === frameBytesMax) {
        yield frame(type | CONTINUES, open, openBytes);
        open = [];
        openBytes = 0;
      }
      const bytes = Math.min(part.length - at, frameBytesMax - openBytes);
      open.push(bytes === part.length ? part : part.subarray(at, at + bytes));
      openBytes += bytes;
      at += bytes;
    }
  }
  yield frame(type, open, openBytes);
}

/** Returns a whole frame that tells the other side why it is refused. */
export function refusedFrame(reason: string): Uint8Array {
  const text = Buffer.from(reason);
  return joinedFrame(frameType.refused, [text], text.length);
}

/** Returns one frame for a payload of this many bytes, as a list of buffers. */
export function frame(type: number, parts: readonly Uint8Array[], bytes: number): Uint8Array[] {
  if (bytes <= joinedBytesMax) return [joinedFrame(type, parts, bytes)];
  const header = Buffer.allocUnsafe(frameHeaderBytes);
  let sum = writeHeaderFields(header, type, bytes);
  for (const part of parts) sum = sharedCrc32(part, sum);
  header.writeUInt32BE(sum, sumAt);
  return [header, ...parts];
}

/** Copies a small payload after its header, because one buffer is faster to write than several. */
function joinedFrame(type: number, parts: readonly Uint8Array[], bytes: number): Buffer {
  const whole = Buffer.allocUnsafe(frameHeaderBytes + bytes);
  let at = frameHeaderBytes;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  const sum = writeHeaderFields(whole, type, bytes);
  whole.writeUInt32BE(crc32OfRange(whole, frameHeaderBytes, whole.length, sum), sumAt);
  return whole;
}

/** Writes the header except for its checksum. Returns the checksum so far. */
function writeHeaderFields(header: Buffer, type: number, bytes: number): number {
  header.writeUInt32BE(bytes, lengthAt);
  header.writeUInt8(type, typeAt);
  header.writeUInt8(formatVersion, versionAt);
  return crc32OfRange(header, 0, sumAt);
}

export interface FrameReaderOptions {
  readonly frameBytesMax: number;
  readonly messageBytesMax: number;
  /**
   * Predicts the total length of a multi-frame payload from its type and first bytes. Returns 0 if
   * the length is unknown.
   */
  readonly announced?: (type: number, begin: Uint8Array) => number;
  /**
   * Returns reusable memory of this size, or null if the payload should get a new buffer. `isWhole`
   * means that the payload fits in one frame and the size is exact. Otherwise, it's an estimate,
   * and memory that turns out to be too small is passed to `giveBack`.
   */
  readonly memoryFor?: (type: number, bytes: number, isWhole: boolean) => Uint8Array | null;
  readonly giveBack?: (bytes: Uint8Array) => void;
  /** Called after each frame whose payload continues in another one. */
  readonly onPart?: () => void;
  /** The receiver owns `payload`. If this method throws, it is not called again. */
  readonly onFrame: (type: number, payload: Uint8Array) => void;
}

/**
 * Reads the frames of one connection. Received chunks are copied. After push() has thrown, the
 * reader must not be used again.
 */
export class FrameReader {
  readonly #options: FrameReaderOptions;
  readonly #header = Buffer.allocUnsafe(frameHeaderBytes);
  #headerBytes = 0;
  /**
   * Payload bytes of the current frame that have not arrived yet, or -1 while the header is read.
   */
  #missing = -1;
  #sum = 0;
  /** The type of the payload that continues in further frames, or 0 if there is none. */
  #continuedType = 0;
  /** True once a block has been allocated for the whole multi-frame payload. */
  #measured = false;
  #stopped = false;
  readonly #continued = new PieceList(sharedBlockBytes, (bytes) => this.#options.giveBack?.(bytes));
  readonly #single = new PieceList(0);
  /** The list to which the current frame belongs. */
  #pieces = this.#single;
  #frameBytesMax: number;
  #messageBytesMax: number;

  constructor(options: FrameReaderOptions) {
    this.#options = options;
    this.#frameBytesMax = options.frameBytesMax;
    this.#messageBytesMax = options.messageBytesMax;
  }

  /** Raises the limits after the hello. */
  widen(frameBytesMax: number, messageBytesMax: number): void {
    this.#frameBytesMax = frameBytesMax;
    this.#messageBytesMax = messageBytesMax;
  }

  /** Drops the remaining frames of the chunk, because an earlier one closed the connection. */
  stop(): void {
    this.#stopped = true;
  }

  /** @throws TgError PROTOCOL if a frame is damaged, unknown or too large. */
  push(chunk: Uint8Array): void {
    let at = 0;
    while (at < chunk.length && !this.#stopped) {
      at = this.#missing < 0 ? this.#readHeader(chunk, at) : this.#readPayload(chunk, at);
    }
  }

  #readHeader(chunk: Uint8Array, at: number): number {
    const bytes = Math.min(frameHeaderBytes - this.#headerBytes, chunk.length - at);
    for (let next = at; next < at + bytes; next++) this.#header[this.#headerBytes++] = chunk[next]!;
    if (this.#headerBytes === frameHeaderBytes) this.#judgeHeader();
    return at + bytes;
  }

  #judgeHeader(): void {
    const bytes = this.#header.readUInt32BE(lengthAt);
    const type = this.#header[typeAt]! & ~CONTINUES;
    const continues = (this.#header[typeAt]! & CONTINUES) !== 0;
    if (this.#header[versionAt] !== formatVersion)
      refuse(`frame version ${this.#header[versionAt]}`);
    if (type < 1 || type > newestType) refuse(`frame type ${type}`);
    this.#pieces = continues || type === this.#continuedType ? this.#continued : this.#single;
    if (continues && this.#continuedType !== 0 && type !== this.#continuedType) {
      refuse('a second payload in several frames');
    }
    if (bytes > this.#frameBytesMax) refuse(`a frame of ${bytes} bytes`);
    if (this.#pieces.bytes + bytes > this.#messageBytesMax) refuse('a message above the limit');
    // Empty frames would never complete the payload, and a peer could send them forever.
    if (continues && bytes === 0) refuse('an empty frame that continues');
    const memory =
      this.#pieces === this.#single ? this.#options.memoryFor?.(type, bytes, true) : null;
    if (memory != null) this.#single.use(memory);
    this.#missing = bytes;
    this.#sum = crc32OfRange(this.#header, 0, sumAt);
    if (bytes === 0) this.#endFrame();
  }

  #readPayload(chunk: Uint8Array, at: number): number {
    const bytes = Math.min(this.#missing, chunk.length - at);
    this.#sum = crc32OfRange(chunk, at, at + bytes, this.#sum);
    this.#pieces.add(chunk.subarray(at, at + bytes), this.#missing);
    this.#missing -= bytes;
    if (this.#pieces === this.#continued && !this.#measured) this.#measure();
    if (this.#missing === 0) this.#endFrame();
    return at + bytes;
  }

  /**
   * Moves a multi-frame payload into a single block as soon as its size can be estimated.
   * piece-list.ts explains why.
   */
  #measure(): void {
    const { bytes, begin } = this.#continued;
    const needed = bytes + this.#missing;
    // Wait until the length can be read, and keep any reusable memory that is still large enough.
    if (begin.length < announcementBytes || this.#continued.hasBorrowedFor(needed)) return;
    const type = this.#header[typeAt]! & ~CONTINUES;
    const announcedBytes = this.#options.announced?.(type, begin) ?? 0;
    const estimate = announcedBytes >= needed ? announcedBytes : Math.ceil(needed * estimateGrowth);
    const memory = this.#options.memoryFor?.(type, estimate, false);
    if (memory != null) return this.#continued.borrow(memory);
    // No reusable memory is available. If the length is unknown, a single block has to be as large
    // as the largest possible message.
    if (announcedBytes === 0 && bytes < limits.wholeRoomFromBytes) return;
    this.#measured = true;
    const max = this.#messageBytesMax;
    if (announcedBytes > 0) return this.#continued.expect(Math.min(announcedBytes, max));
    // This is probably a forwarded command, which can become a log entry where it is.
    this.#continued.expect(max, allocateWithMargins);
  }

  #endFrame(): void {
    if (this.#sum !== this.#header.readUInt32BE(sumAt)) refuse('a frame with a wrong checksum');
    const type = this.#header[typeAt]!;
    this.#headerBytes = 0;
    this.#missing = -1;
    if ((type & CONTINUES) !== 0) {
      this.#continuedType = type & ~CONTINUES;
      this.#options.onPart?.();
      return;
    }
    if (type === this.#continuedType) {
      this.#continuedType = 0;
      this.#measured = false;
    }
    this.#options.onFrame(type, this.#pieces.take());
  }
}

function refuse(what: string): never {
  throw new TgError('PROTOCOL', `${what} from a peer`);
}
