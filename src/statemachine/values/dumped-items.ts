/**
 * Streams the DUMP payload of a collection. A bulk string starts with its length, so the whole
 * payload is encoded, piece by piece, before the reply begins.
 */
import { agreedLimits } from '../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../resp/reply-sink.js';
import type { StreamedView } from '../keyspace/keyspace-view.js';
import type { Collection } from '../keyspace/trees/collection.js';
import type { HeldTree } from '../keyspace/trees/held-tree.js';
import { DumpWriter, dumpedDouble, dumpedLength, dumpedString } from '../payloads/dump-format.js';
import type { ItemStrings } from './item-replies.js';
import { bulkHeader, lineEnd, sendStreamed } from './streamed-replies.js';

/**
 * Replies with a payload of this kind: the number of members, then the strings and numbers of each
 * one.
 */
export function replyDumped(
  keyspace: StreamedView,
  { count, tree, membersFrom }: Collection,
  kind: number,
  strings: ItemStrings,
  reply: ReplySink,
  isReversed = false,
): void {
  const head = Uint8Array.of(kind, ...dumpedLength(count));
  tree.seekAt(isReversed ? membersFrom + count - 1 : membersFrom);
  replyPayload(
    keyspace.streamedReads.holdTree(tree, count, isReversed),
    tree.charge,
    head,
    strings,
    reply,
  );
}

/**
 * Replies with a payload that has the held items between `head` and `tail`. `charge` is the tree's
 * size in bytes, which decides whether the reply is streamed.
 */
export function replyPayload(
  held: HeldTree,
  charge: number,
  head: Uint8Array,
  strings: ItemStrings,
  reply: ReplySink,
  tail?: Uint8Array,
): void {
  const dumped = new DumpedItems(held, head, strings, tail);
  sendStreamed(dumped, charge > agreedLimits.streamedPieceBytes, reply);
}

class DumpedItems implements StreamedReply {
  readonly length = 0;
  /** The encoded strings, in parts of about one piece each. `part` is the one being filled. */
  private readonly parts: Uint8Array[] = [];
  private part = new Uint8Array(1024);
  private used = 0;
  private encodedBytes = 0;
  /** Null until all items are encoded. */
  private payload: DumpWriter | null = null;

  constructor(
    private readonly held: HeldTree,
    private readonly head: Uint8Array,
    private readonly strings: ItemStrings,
    private readonly tail: Uint8Array = new Uint8Array(0),
  ) {}

  get heldBytes(): number {
    return this.part.length + this.encodedBytes + this.held.heldBytes;
  }

  next(reply: ReplySink): boolean {
    if (this.payload === null) {
      if (!this.encodePiece()) return false;
      this.add(this.tail);
      this.parts.push(this.part.subarray(0, this.used));
      this.payload = new DumpWriter(this.head, this.encodedBytes);
      reply.raw(bulkHeader(this.payload.length));
      reply.raw(this.payload.head);
    }
    const part = this.parts.shift()!;
    this.encodedBytes -= part.length;
    reply.raw(this.payload.add(part));
    if (this.parts.length > 0) return false;
    reply.raw(this.payload.finish());
    reply.raw(lineEnd);
    return true;
  }

  /** Returns true when everything is encoded. */
  private encodePiece(): boolean {
    const { held, strings, encodedBytes } = this;
    while (this.encodedBytes - encodedBytes < agreedLimits.streamedPieceBytes) {
      if (!held.exists()) return true;
      held.read();
      if (strings.isExpired?.(held.bytes, held.start)) {
        held.next();
        continue;
      }
      for (let nth = 0; nth < strings.count; nth++) {
        strings.locate(nth, held.bytes, held.start, held.end);
        if (strings.encoded !== undefined) this.add(strings.encoded);
        else if (strings.number === undefined) {
          const string = held.bytes.subarray(strings.start, strings.end);
          for (const bytes of dumpedString(string)) this.add(bytes);
        } else this.add(dumpedDouble(strings.number));
      }
      held.next();
    }
    return false;
  }

  private add(bytes: Uint8Array): void {
    if (this.used + bytes.length > this.part.length) {
      this.parts.push(this.part.subarray(0, this.used));
      const doubled = Math.min(this.part.length * 2, agreedLimits.streamedPieceBytes);
      this.part = new Uint8Array(Math.max(doubled, bytes.length));
      this.used = 0;
    }
    this.part.set(bytes, this.used);
    this.used += bytes.length;
    this.encodedBytes += bytes.length;
  }

  close(): void {
    this.held.close();
  }
}
