/**
 * Replies with entries of a stream. Long replies are sent in pieces and show the entries as they
 * were at the time of the command.
 */
import { agreedLimits } from '../../../agreed-limits.js';
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import type { HeldTree } from '../../keyspace/trees/held-tree.js';
import { entriesIn, StreamBlock, type StreamEntry } from '../../keyspace/trees/stream-block.js';
import { ID_MAX, type StreamId, textOfId } from '../../keyspace/trees/stream-ids.js';
import type { PickedEntry, StreamItems } from '../../keyspace/trees/stream-items.js';
import { bulkHeader, lineEnd, sendStreamed } from '../../values/streamed-replies.js';
import { SteppedReply } from './stepped-reply.js';

export interface EntryRange {
  readonly first: StreamId;
  readonly last: StreamId;
  /** Maximum number of entries. */
  readonly most?: number;
  /** True to begin with the last one. */
  readonly isReversed?: boolean;
}

/** Replies with an array of the entries in a range. */
export function replyEntries(
  keyspace: StreamedView,
  stream: StreamItems,
  range: EntryRange,
  reply: ReplySink,
): void {
  const blocks = stream.blocks(range.first, range.last);
  if (blocks.count === 0 || range.most === 0) return reply.array(0);
  const hold = () => {
    stream.tree.seekAt(range.isReversed ? blocks.from + blocks.count - 1 : blocks.from);
    return keyspace.streamedReads.holdTree(stream.tree, blocks.count, range.isReversed);
  };
  const isWhole = range.first === 0n && range.last >= stream.lastId;
  const counted = isWhole ? null : hold();
  const entries = new RangeReply(hold(), counted, range, stream.count);
  const { tree } = stream;
  // Estimate the reply's size from the average tree item, to decide whether to stream it.
  const bytes = (tree.charge / tree.size) * Math.min(blocks.count, range.most ?? blocks.count);
  sendStreamed(entries, bytes > agreedLimits.streamedPieceBytes, reply);
}

/** With CLAIM, XREADGROUP adds how long an entry was idle, and how often it was delivered. */
export interface RepliedEntry extends PickedEntry {
  readonly numbers?: readonly [idleMs: number, deliveries: bigint];
}

/**
 * Replies with individually chosen entries. The caller writes the array's header. A deleted entry
 * has nil instead of its fields.
 */
export function replyPicked(
  keyspace: StreamedView,
  stream: StreamItems,
  picked: readonly RepliedEntry[],
  reply: ReplySink,
): void {
  const { tree } = stream;
  const from = stream.membersFrom;
  const bytes = picked.reduce((sum, entry) => sum + entryOverheadBytes + entry.bytes, 0);
  // A held tree can only be read in one direction.
  for (const entries of ascending(picked)) {
    const blocks = entries.flatMap(({ block }) => (block < 0 ? [] : [block]));
    const first = blocks[0] ?? 0;
    tree.seekAt(from + first);
    const held = keyspace.streamedReads.holdTree(
      tree,
      blocks.length === 0 ? 0 : blocks.at(-1)! - first + 1,
    );
    sendStreamed(
      new PickedReply(held, entries, first),
      bytes > agreedLimits.streamedPieceBytes,
      reply,
    );
  }
}

/** Splits the entries into runs whose blocks are in ascending order. */
function ascending(picked: readonly RepliedEntry[]): (readonly RepliedEntry[])[] {
  const parts: (readonly RepliedEntry[])[] = [];
  let [from, last] = [0, 0];
  for (const [at, { block }] of picked.entries()) {
    if (block >= 0 && block < last) {
      parts.push(picked.slice(from, at));
      from = at;
    }
    if (block >= 0) last = block;
  }
  return [...parts, picked.slice(from)];
}

abstract class EntriesReply extends SteppedReply {
  /** The approximate number of bytes written since the last pause. */
  private written = 0;

  /** Writes an entry of the current block. The caller adds `more` elements to its array. */
  protected *writeEntry(block: StreamBlock, entry: StreamEntry, more = 0): Generator<undefined> {
    const { held, reply } = this;
    const strings = block.stringsOf(entry, held.bytes, held.start);
    reply!.array(2 + more);
    reply!.text(entry.idText);
    reply!.array(strings.length / 2);
    const length = entry.end - entry.start;
    if (length > agreedLimits.streamedPieceBytes) return yield* this.writeLong(strings);
    for (let each = 0; each < strings.length; each += 2) {
      reply!.bulk(held.bytes, held.start + strings[each]!, held.start + strings[each + 1]!);
    }
    this.written += entryOverheadBytes + length;
    if (this.written < agreedLimits.streamedPieceBytes) return;
    this.written = 0;
    yield;
    held.read();
  }

  /** Writes strings of which at least one may be long, in pieces. */
  private *writeLong(strings: readonly number[]): Generator<undefined> {
    const { held } = this;
    let left: number = agreedLimits.streamedPieceBytes;
    for (let each = 0; each < strings.length; each += 2) {
      const [from, end] = [strings[each]!, strings[each + 1]!];
      this.reply!.raw(bulkHeader(end - from));
      for (let at = from; at < end; ) {
        const to = Math.min(end, at + left);
        this.reply!.raw(held.bytes.subarray(held.start + at, held.start + to));
        left -= to - at;
        at = to;
        if (left > 0) continue;
        left = agreedLimits.streamedPieceBytes;
        yield;
        // Read the block again, because it may have moved while the reply was paused.
        held.read();
      }
      this.reply!.raw(lineEnd);
    }
  }
}

class RangeReply extends EntriesReply {
  constructor(
    held: HeldTree,
    /** Null if the range covers the whole stream, so that nothing needs to be counted. */
    counted: HeldTree | null,
    private readonly range: EntryRange,
    /** The number of entries in the whole stream. */
    private readonly count: number,
  ) {
    super(held, counted);
  }

  protected *write(): Generator<undefined> {
    const { held, counted, range, count } = this;
    const found = counted === null ? count : yield* this.countEntries(counted);
    let left = Math.min(found, range.most ?? found);
    this.reply!.array(left);
    for (; left > 0 && held.exists(); held.next()) {
      held.read();
      const block = new StreamBlock(held.bytes, held.start);
      for (const entry of this.wanted(block).slice(0, left)) {
        yield* this.writeEntry(block, entry);
        left--;
      }
    }
  }

  private *countEntries(counted: HeldTree): Generator<undefined, number> {
    const countMax = this.range.most ?? Number.POSITIVE_INFINITY;
    let found = 0;
    for (let nth = 1; found < countMax && counted.exists(); nth++) {
      counted.read();
      const { bytes, start, left } = counted;
      // The range can only begin or end within the first and the last block.
      const isInside = nth > 1 && left > 1;
      found += isInside
        ? entriesIn(bytes, start)
        : this.wanted(new StreamBlock(bytes, start)).length;
      counted.next();
      if (nth % agreedLimits.streamedPieceKeys === 0) yield;
    }
    return found;
  }

  private wanted({ entries }: StreamBlock): readonly StreamEntry[] {
    const { first, last, isReversed } = this.range;
    const isWhole = entries[0]!.id >= first && entries.at(-1)!.id <= last;
    const inside = isWhole
      ? entries.slice()
      : entries.filter(({ id }) => id >= first && id <= last);
    return isReversed ? inside.reverse() : inside;
  }
}

class PickedReply extends EntriesReply {
  constructor(
    held: HeldTree,
    private readonly picked: readonly RepliedEntry[],
    /** The index of the block where `held` is positioned. */
    private at: number,
  ) {
    super(held);
  }

  protected *write(): Generator<undefined> {
    const { held, picked } = this;
    let current: StreamBlock | null = null;
    for (const { id, block, numbers = [] } of picked) {
      if (block < 0) {
        this.reply!.array(2);
        this.reply!.text(textOfId(id));
        this.reply!.nilArray();
        continue;
      }
      if (current === null || block > this.at) {
        held.skip(block - this.at);
        held.exists();
        held.read();
        current = new StreamBlock(held.bytes, held.start);
        this.at = block;
      }
      const entry = current.entries.find((each) => each.id === id)!;
      yield* this.writeEntry(current, entry, numbers.length);
      for (const number of numbers) this.reply!.integer(number);
    }
  }
}

/** Approximate size of the ID and the headers in the reply to an entry. */
const entryOverheadBytes = 40;
/** The range of all entries after this ID. */
export function after(id: StreamId): Pick<EntryRange, 'first' | 'last'> {
  return { first: id + 1n, last: ID_MAX };
}
