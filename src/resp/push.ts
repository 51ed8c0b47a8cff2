/**
 * Encodes push messages, such as Pub/Sub messages, which aren't the reply to any command. RESP3 has
 * a type for them, and RESP2 uses an array. A command can't write one into its reply (ReplySink),
 * because the client would then attribute the rest of that reply to other commands. Instead,
 * Client.push() sends them between replies.
 */
import { ReplyBuffer } from './reply-buffer.js';
import type { ReplySink } from './reply-sink.js';

/** Messages of at least this size stay in a buffer while queued. Smaller ones become strings. */
export const longPushBytesMin = 4096;

/** An encoded message, or a part of one, that is shared by all of its recipients. */
export class Push {
  readonly length: number;
  /** The number of clients that still have it queued. */
  holders = 0;

  /** The content must not change. A string has one character for each byte. */
  constructor(private content: Uint8Array | string) {
    this.length = content.length;
  }

  /**
   * Call this before queueing the message. It converts a small message to a string, because its
   * buffer is a slice of a larger one, and would pin many times as much memory.
   */
  compact(): void {
    const { content, length } = this;
    if (typeof content === 'string' || length >= longPushBytesMin) return;
    this.content = Buffer.from(content.buffer, content.byteOffset, length).toString('latin1');
  }

  write(buffer: ReplyBuffer, from = 0, to = this.length): void {
    const { content } = this;
    if (typeof content === 'string') buffer.latin1(content.slice(from, to));
    else buffer.raw(to - from === this.length ? content : content.subarray(from, to));
  }
}

/** Encodes a push message with `length` elements, which `write` must write. */
export function encodePush(
  protocol: 2 | 3,
  length: number,
  write: (elements: ReplySink) => void,
): Push {
  const buffer = new ReplyBuffer();
  buffer.protocol = protocol;
  buffer.push(length);
  write(buffer);
  return new Push(buffer.take()!);
}

/** Encodes a message's last element separately, so that several messages can share it. */
export function encodeLastElement(bytes: Uint8Array): Push {
  const buffer = new ReplyBuffer();
  buffer.bulk(bytes, 0, bytes.length);
  return new Push(buffer.take()!);
}
