/** Streams a filter's bits in pieces, as they were when the command ran. */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink, StreamedReply } from '../../../resp/reply-sink.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import { bulkHeader, lineEnd, sendStreamed } from '../../values/streamed-replies.js';
import { type BloomFilter, blockBytes, numberAt, numberBytes } from './bloom-filter.js';

const blocksAtOnce = Math.floor(agreedLimits.streamedPieceBytes / blockBytes);

export class HeldBits {
  readonly held: HeldTree;

  /** Preserves the blocks from `firstBlock` onward. Pass this object to replyPieces(). */
  constructor(keyspace: StreamedView, filter: BloomFilter, firstBlock: number) {
    this.held = keyspace.streamedReads.holdTree(filter.tree, filter.seekBlock(firstBlock));
  }

  /** Yields `length` bytes of one layer, from byte `at` of a block. Calls must move forward. */
  *pieces(firstBlock: number, at: number, length: number): Generator<Uint8Array> {
    const { held } = this;
    const end = at + length;
    for (let done = 0; done < end; done += blocksAtOnce * blockBytes) {
      const blocks = Math.min(blocksAtOnce, Math.ceil((end - done) / blockBytes));
      const first = firstBlock + done / blockBytes;
      const piece = new Uint8Array(blocks * blockBytes);
      for (; held.exists(); held.next()) {
        held.read();
        const nth = numberAt(held.bytes, held.start) - first;
        if (nth >= blocks) break;
        piece.set(held.bytes.subarray(held.start + numberBytes, held.end), nth * blockBytes);
      }
      yield piece.subarray(done === 0 ? at : 0, end - done);
    }
  }
}

/** Replies with a bulk string of this length that consists of the pieces. */
export function replyPieces(
  { held }: HeldBits,
  length: number,
  pieces: Iterator<Uint8Array>,
  reply: ReplySink,
): void {
  let head: Uint8Array | null = bulkHeader(length);
  const streamed: StreamedReply = {
    length: head.length + length + lineEnd.length,
    get heldBytes() {
      return held.heldBytes;
    },
    next(sink) {
      if (head !== null) sink.raw(head);
      head = null;
      const { done, value } = pieces.next();
      sink.raw(done ? lineEnd : value);
      return done === true;
    },
    close: () => held.close(),
  };
  sendStreamed(streamed, length > agreedLimits.streamedPieceBytes, reply);
}
