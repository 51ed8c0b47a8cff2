/**
 * Builds the reply to an XREAD of a feed. Entries and their fields are encoded as they are added.
 */

import type { ReplyBuffer } from '../../resp/reply-buffer.js';
import type { ReplySink } from '../../resp/reply-sink.js';
import { streamingBuffer } from '../../server/streaming-buffer.js';
import type { StreamedView } from '../../statemachine/api/keys.js';
import { isTree, replyRange, sendStreamed, typeOfCode } from '../../statemachine/api/values.js';

export class FeedEntries {
  count = 0;
  /** Null until there are entries, because thousands of reads may wait for their first one. */
  private buffer: ReplyBuffer | null = null;

  private get encoded(): ReplyBuffer {
    this.buffer ??= streamingBuffer();
    return this.buffer;
  }

  get byteLength(): number {
    return this.buffer?.length ?? 0;
  }

  /** Starts an entry. The caller must then add exactly `fields` fields with the methods below. */
  begin(id: string, fields: number): void {
    this.count++;
    this.encoded.array(2);
    this.encoded.text(id);
    this.encoded.array(fields * 2);
  }

  field(name: string, value: string): void {
    this.encoded.text(name);
    this.encoded.text(value);
  }

  bytes(name: string, bytes: Uint8Array, start: number, end: number): void {
    this.encoded.text(name);
    this.encoded.bulk(bytes, start, end);
  }

  /** Adds the current value of a key if it is a string, otherwise its type. */
  value(keyspace: StreamedView, record: number): void {
    const type = keyspace.typeOf(record);
    if (isTree(type)) return this.type(type);
    this.encoded.text('value');
    replyRange(keyspace, record, 0, keyspace.valueLength(record), this.encoded);
  }

  /** Adds the type of a value that is not a string. */
  type(code: number): void {
    this.field('type', typeOfCode(code).name);
  }

  writeTo(reply: ReplySink): void {
    reply.array(this.count);
    moveReplies(this.encoded, reply);
  }

  /** Discards the entries. */
  drop(): void {
    this.buffer?.clear();
  }
}

/**
 * Moves a buffer's replies to a client. Streamed replies are still only generated as they're sent.
 */
export function moveReplies(from: ReplyBuffer, reply: ReplySink): void {
  for (;;) {
    for (const part of from.takeParts()) reply.raw(part);
    const late = from.nextLate;
    if (late === null) return;
    from.endLate();
    const isLong = true;
    sendStreamed(late, isLong, reply);
  }
}
