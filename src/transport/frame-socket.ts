/**
 * Sends and receives frames on one TCP connection between peers, whichever side opened it. The
 * connection closes exactly once, with a reason. Any incomplete frame is then dropped, and nothing
 * more is delivered.
 */
import type { Socket } from 'node:net';
import { lendBytes } from '../codec/entry-memory.js';
import { announcedBytes } from '../codec/messages.js';
import { type ErrorCode, TgError } from '../errors.js';
import { limits } from '../limits.js';
import { serverProblem } from '../net/tls/causes.js';
import { tlsAtPlainPort, tlsFirstByte } from '../net/tls/is-encrypted.js';
import { partsAfter, writeNow } from '../net/write-now.js';
import type { MessageMemory } from '../ports.js';
import { FrameReader, frame, frameType, splitIntoFrames } from './frame.js';
import { transportLimits } from './limits.js';

/** Maximum size of a frame before the hello, when the other side is still unknown. */
const helloBytesMax = 64 * 1024;
/** How long finish() gives the peer to read the last frame before the socket is destroyed. */
const lastFrameMs = 2000;
/** The error codes that mean that the peer sent bad data, as opposed to a local bug. */
const faultsOfPeer: ReadonlySet<ErrorCode> = new Set(['PROTOCOL', 'CORRUPT', 'UNKNOWN_FORMAT']);

export interface FrameSocketEvents {
  /** A TgError that this method throws closes the connection with its message. */
  onFrame(type: number, payload: Uint8Array): void;
  /** Returns the pool into which entries and forwarded commands are received, if there is one. */
  memory(): MessageMemory | undefined;
  /** See `FrameReaderOptions.onPart`. */
  onPart(): void;
  onClose(reason: string): void;
}

/**
 * Copies a part if it may be a slice of Buffer's shared pool. While queued, the slice would pin the
 * pool's whole allocation, which none of our limits account for. Node.js may pad that allocation,
 * so it's recognized by a range of sizes.
 */
function outsidePool(part: Uint8Array): Uint8Array {
  const { poolSize } = Buffer;
  const { byteLength } = part.buffer;
  const isPooled = byteLength >= poolSize && byteLength < 2 * poolSize && part.length < byteLength;
  return isPooled ? new Uint8Array(part) : part;
}

export class FrameSocket {
  readonly #socket: Socket;
  readonly #reader: FrameReader;
  readonly #events: FrameSocketEvents;
  readonly #frameBytesMax: number;
  #closed = false;
  /** The buffers that have been written since cork(), and are waiting for uncork(). */
  #collected: Uint8Array[] = [];
  #collectedBytes = 0;
  #isCorked = false;
  /** The bytes that writeNow() has sent. They bypass the stream, so `bytesWritten` omits them. */
  #bytesSentNow = 0;
  /** True once the peer has been identified. */
  #isTrusted = false;
  #drained: (() => void)[] = [];

  constructor(socket: Socket, events: FrameSocketEvents, frameBytesMax: number) {
    this.#socket = socket;
    this.#events = events;
    this.#frameBytesMax = frameBytesMax;
    this.#reader = new FrameReader({
      frameBytesMax: helloBytesMax,
      messageBytesMax: helloBytesMax,
      announced: (type, begin) =>
        type === frameType.messages || type === frameType.bulk ? announcedBytes(begin) : 0,
      memoryFor: (type, bytes, isWhole) => this.#memoryFor(type, bytes, isWhole),
      giveBack: (bytes) => events.memory()?.giveBack(bytes),
      onPart: () => events.onPart(),
      onFrame: (type, payload) => events.onFrame(type, payload),
    });
    socket.on('drain', () => this.#wake());
    socket.on('end', () => this.close('closed by the peer'));
    socket.on('error', (error) => this.close(serverProblem(error) ?? error.message));
    socket.on('close', () => this.close('closed by the peer'));
  }

  /** Implements `FrameReaderOptions.memoryFor`. */
  #memoryFor(type: number, bytes: number, isWhole: boolean): Uint8Array | null {
    const memory = this.#isTrusted ? this.#events.memory() : undefined;
    if (memory === undefined) return null;
    if (type === frameType.messages || type === frameType.bulk) {
      return isWhole ? memory.take(bytes) : memory.takeUnshared(bytes);
    }
    // Of the other messages, only forwarded commands are often this large.
    const isLarge = type === frameType.application && bytes >= limits.pooledCommandBytesMin;
    return isLarge ? memory.takeUnshared(bytes) : null;
  }

  get closed(): boolean {
    return this.#closed;
  }

  /** Bytes that were written but not yet accepted by the kernel. */
  get outputBytes(): number {
    return this.#collectedBytes + this.#socket.writableLength;
  }

  get bytesRead(): number {
    return this.#socket.bytesRead;
  }

  get bytesSent(): number {
    return this.#bytesSentNow + this.#socket.bytesWritten - this.#socket.writableLength;
  }

  /** Raises the size limits for incoming frames and messages, once the peer has been identified. */
  trust(): void {
    this.#isTrusted = true;
    this.#reader.widen(transportLimits.peerFrameBytesMax, transportLimits.peerMessageBytesMax);
  }

  /** Larger payloads are sent as several frames. */
  get frameBytesMax(): number {
    return this.#frameBytesMax;
  }

  /** Handles received bytes, which are copied. After the connection is closed they are dropped. */
  receive(bytes: Uint8Array): void {
    try {
      this.#reader.push(bytes);
    } catch (error) {
      if (!(error instanceof TgError) || !faultsOfPeer.has(error.code)) throw error;
      const speaksTls = !this.#isTrusted && bytes[0] === tlsFirstByte;
      this.close(speaksTls ? tlsAtPlainPort : error.message);
    }
  }

  /** Collects everything that is written until uncork(), so that it needs only one system call. */
  cork(): void {
    this.#isCorked = true;
  }

  uncork(): void {
    this.#isCorked = false;
    this.#sendCollected();
  }

  /** Writes without waiting. Bytes that the kernel does not accept increase outputBytes. */
  write(type: number, parts: readonly Uint8Array[] = []): void {
    if (this.#closed) return;
    let bytes = 0;
    for (const part of parts) bytes += part.length;
    if (bytes <= this.#frameBytesMax) this.#collect(frame(type, parts, bytes));
    else for (const each of splitIntoFrames(type, parts, this.#frameBytesMax)) this.#collect(each);
    if (!this.#isCorked) this.#sendCollected();
  }

  #collect(parts: Uint8Array[]): void {
    for (const part of parts) this.#collectedBytes += part.length;
    if (this.#collected.length === 0) this.#collected = parts;
    else for (const part of parts) this.#collected.push(part);
  }

  /**
   * Writes directly to the kernel, because Node's stream costs more than the system call. Whatever
   * the kernel doesn't accept is queued in the stream.
   */
  #sendCollected(): void {
    const parts = this.#collected;
    if (parts.length === 0) return;
    const sent = writeNow(this.#socket, parts);
    const isAll = sent === this.#collectedBytes;
    this.#bytesSentNow += sent;
    this.#collected = [];
    this.#collectedBytes = 0;
    if (!isAll && !this.#closed) this.#stream(partsAfter(parts, sent));
  }

  #stream(parts: readonly Uint8Array[]): void {
    const socket = this.#socket;
    // With TLS, this is the usual case. It pins one pool at most, so a copy isn't worth its time.
    if (parts.length === 1 && socket.writableLength === 0) {
      socket.write(parts[0]!, lendBytes(parts[0]!));
      return;
    }
    socket.cork();
    for (const part of parts) socket.write(outsidePool(part), lendBytes(part));
    socket.uncork();
  }

  /**
   * Writes each frame after the previous one was sent. This bounds the memory and makes progress
   * visible.
   */
  async writeSlowly(type: number, parts: readonly Uint8Array[]): Promise<void> {
    const frameBytes = Math.min(this.#frameBytesMax, transportLimits.bulkFrameBytes);
    for (const each of splitIntoFrames(type, parts, frameBytes)) {
      if (this.#closed) return;
      this.#sendCollected();
      this.#stream(each);
      await this.#drain();
    }
  }

  pause(): void {
    this.#socket.pause();
  }

  resume(): void {
    if (!this.#closed) this.#socket.resume();
  }

  /** Tells the peer why it is refused, and then closes the connection. */
  refuse(text: string): void {
    this.finish(frameType.refused, [Buffer.from(text)], `refused: ${text}`);
  }

  /**
   * Sends a last frame after everything that was written before, and then closes the connection.
   */
  finish(type: number, parts: readonly Uint8Array[], reason: string): void {
    if (this.#closed) return;
    this.write(type, parts);
    this.#sendCollected();
    this.#socket.end();
    // A peer that does not read must not keep the socket open. This needs its own timer, because
    // the connection's handshake timeout is canceled as soon as we report the close below.
    const timer = setTimeout(() => this.#socket.destroy(), lastFrameMs);
    this.#socket.once('close', () => clearTimeout(timer));
    // If input were left unread, the kernel would reset the connection before the text arrives.
    this.#socket.resume();
    this.#end(reason);
  }

  /** Closes the connection immediately, dropping any unsent bytes. */
  close(reason: string): void {
    this.#socket.destroy();
    this.#end(reason);
  }

  /** Resolves when more can be written, or when the connection is closed. */
  #drain(): Promise<void> {
    if (this.#closed || !this.#socket.writableNeedDrain) return Promise.resolve();
    return new Promise((resolve) => this.#drained.push(resolve));
  }

  #end(reason: string): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#reader.stop();
    this.#wake();
    this.#events.onClose(reason);
  }

  #wake(): void {
    const waiting = this.#drained;
    this.#drained = [];
    for (const resolve of waiting) resolve();
  }
}
