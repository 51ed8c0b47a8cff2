/**
 * Encodes push messages, which do not answer a command. RESP3 has its own type for them, and RESP2
 * uses an array. Commands cannot write them into their replies (ReplySink), because a client would
 * then assign the rest of the reply to other commands. Client.push() sends them between two
 * replies.
 */
import { ReplyBuffer } from './reply-buffer.js';
import type { ReplySink } from './reply-sink.js';

/** Minimum length of a message that keeps its buffer while it waits. */
export const longPushBytesMin = 4096;

/** An encoded message, or a part of one, which all its receivers share. */
export class Push {
  readonly length: number;
  /** Number of clients for which it waits. */
  holders = 0;

  /** The content must not change. A string has one character for each byte. */
  constructor(private content: Uint8Array | string) {
    this.length = content.length;
  }

  /**
   * Call it before the message waits. A short buffer is part of a larger one, and would take many
   * times the memory of a string.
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

/** `write` writes the elements, whose number is `length`. */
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

/** Encodes the last element of messages that differ only in their other elements. */
export function encodeLastElement(bytes: Uint8Array): Push {
  const buffer = new ReplyBuffer();
  buffer.bulk(bytes, 0, bytes.length);
  return new Push(buffer.take()!);
}
