/**
 * Enforces MAXCOUNT and MAXSIZE, which limit the reply of XREAD or XREADGROUP over all its streams.
 * Sizes are those of RESP2, because the other nodes don't know the client's protocol.
 */
import { StreamBlock } from '../../keyspace/trees/stream-block.js';
import { type StreamId, textOfId } from '../../keyspace/trees/stream-ids.js';
import type { StreamItems } from '../../keyspace/trees/stream-items.js';
import { pieceEntries } from './group-values.js';
import { hasQuota, type ReadOptions } from './read-options.js';

/** The entries are counted without a pause, so a read with a quota returns at most this many. */
const quotaEntriesMax = 100_000;
const entrySteps = 8;

/** The size of a line that consists of a type byte and a number, such as an array's header. */
export const numberLineBytes = (number: number | bigint) => 3 + String(number).length;
const bulkBytes = (length: number) => numberLineBytes(length) + length + 2;

export class ReadQuota {
  /** The number of entries that have been admitted. */
  private taken = 0;
  private readonly countMax: number;
  private bytesLeft: number;

  /** Returns null if the command has neither option. */
  static of(options: ReadOptions): ReadQuota | null {
    return hasQuota(options) ? new ReadQuota(options) : null;
  }

  private constructor({ totalMax, bytesMax }: ReadOptions) {
    this.countMax = Math.min(totalMax, quotaEntriesMax);
    this.bytesLeft = bytesMax;
  }

  /** As in Redis, the entry that exceeds MAXSIZE is still returned, so a read always advances. */
  get isSpent(): boolean {
    return this.taken >= this.countMax || (this.taken > 0 && this.bytesLeft <= 0);
  }

  /** The work of counting and measuring the entries. */
  get steps(): number {
    return this.taken * entrySteps;
  }

  /**
   * Returns how many of these entries of one stream the reply has room for, and counts them.
   * `extraBytes` is the size of what CLAIM adds to an entry.
   */
  admit(
    stream: StreamItems,
    keyLength: number,
    ids: Iterable<StreamId>,
    extraBytes?: (id: StreamId, nth: number) => number,
  ): number {
    const hasSizeLimit = Number.isFinite(this.bytesLeft);
    const sizeOf = entrySizes(stream);
    this.bytesLeft -= numberLineBytes(2) + bulkBytes(keyLength);
    let count = 0;
    for (const id of ids) {
      if (this.isSpent) break;
      if (hasSizeLimit) this.bytesLeft -= sizeOf(id) + (extraBytes?.(id, count) ?? 0);
      this.taken++;
      count++;
    }
    this.bytesLeft -= numberLineBytes(count);
    return count;
  }
}

/** Yields up to `countMax` IDs from `first` on, and reads them only as they are needed. */
export function* idsFrom(stream: StreamItems, first: StreamId, countMax: number) {
  for (let from = first, left = countMax; left > 0 && from <= stream.lastId; ) {
    const ids = stream.ids(from, Math.min(left, pieceEntries));
    if (ids.length === 0) return;
    yield* ids;
    from = ids.at(-1)! + 1n;
    left -= ids.length;
  }
}

/** Returns a function that measures an entry's reply. It parses each block only once. */
function entrySizes(stream: StreamItems): (id: StreamId) => number {
  const sizes = new Map<StreamId, number>();
  const measureBlock = (id: StreamId) => {
    const { tree } = stream;
    const index = stream.pick([id])[0]!.block;
    sizes.clear();
    if (index < 0) return;
    tree.seekAt(stream.membersFrom + index);
    tree.read();
    const { bytes, start } = tree.nodes;
    const block = new StreamBlock(bytes, start);
    for (const entry of block.entries) {
      const strings = block.stringsOf(entry, bytes, start);
      let size = bulkBytes(entry.idText.length) + numberLineBytes(strings.length / 2);
      for (let at = 0; at < strings.length; at += 2)
        size += bulkBytes(strings[at + 1]! - strings[at]!);
      sizes.set(entry.id, size);
    }
  };
  return (id) => {
    if (!sizes.has(id)) measureBlock(id);
    // A deleted entry has nil instead of its fields.
    const size = sizes.get(id) ?? bulkBytes(textOfId(id).length) + numberLineBytes(-1);
    return numberLineBytes(2) + size;
  };
}
