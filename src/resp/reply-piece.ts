/**
 * Holds one piece of a large reply, which is produced and sent a piece at a time so that it doesn't
 * block the node. A piece is written to the socket as soon as it has been produced, so it can refer
 * to large values in the keyspace instead of copying them. Like any ReplyBuffer, it is a list of
 * Buffers, called parts.
 */
import { ReplyBuffer } from './reply-buffer.js';

export class ReplyPiece extends ReplyBuffer {
  /** The keyspace's buffers that the parts refer to. */
  private readonly views = new Set<ArrayBufferLike>();

  rawView(bytes: Uint8Array): void {
    this.views.add(bytes.buffer);
    this.addPart(Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length));
  }

  /**
   * Makes the parts that the kernel didn't accept safe to queue. Any that refer to the keyspace are
   * copied, because the keyspace may change before they are sent.
   */
  takeBack(parts: readonly Buffer[]): readonly Buffer[] {
    const kept = parts.flatMap((part) => (this.views.has(part.buffer) ? this.copy(part) : [part]));
    this.views.clear();
    return kept;
  }

  private copy(part: Buffer): readonly Buffer[] {
    this.raw(part);
    return this.takeParts();
  }
}
