/**
 * Reads and writes the two payloads in which Redis stores hashes and sets whose members expire.
 * Both start with the earliest deadline. One continues with a count and separate strings, and the
 * other with a listpack. They only differ between the types in whether a value follows each name.
 */
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { StreamedView } from '../../keyspace/keyspace-view.js';
import { deadlineIn, type HashItems } from '../../keyspace/trees/hash-items.js';
import { DEADLINE_MAX_MS, type Moment } from '../../keyspace/trees/member-deadlines.js';
import type { ExpiredTest } from '../../keyspace/trees/member-items.js';
import { dumpedLength, dumpedString, dumpedTime, dumpOf } from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { listpackOf } from '../../payloads/listpack.js';
import { replyPayload } from '../../values/dumped-items.js';
import type { ItemStrings } from '../../values/item-replies.js';
import type { HashStrings } from './hash-values.js';

/** Returns a deadline (deadline.ts) as a time of the wall clock in unix ms, or 0 for none. */
function wallTimeOf(deadline: number, { logMs, wallMs }: Moment): number {
  return deadline === 0 ? 0 : Math.ceil(deadline) + wallMs - logMs;
}

/** Replies with the payload that has separate strings. The value must have deadlines. */
export function replyTimed(
  keyspace: StreamedView,
  hash: HashItems,
  kind: number,
  strings: HashStrings,
  reply: ReplySink,
): void {
  const { tree, count, liveCount, now } = hash;
  const firstMs = wallTimeOf(hash.nextDueMs, now);
  const timed = new TimedStrings(hash, strings, firstMs, now);
  const head = Uint8Array.of(kind, ...dumpedTime(firstMs), ...dumpedLength(liveCount));
  tree.seekAt(0);
  replyPayload(keyspace.streamedReads.holdTree(tree, count), tree.charge, head, timed, reply);
}

/** Extracts the deadline from each item, followed by the item's `strings`. */
class TimedStrings implements ItemStrings {
  readonly count: number;
  readonly isPaired = false;
  readonly isExpired: ExpiredTest | null;
  /** The encoded deadline, which is string number 0 of each item. */
  encoded: Uint8Array | undefined;
  /** A copy of MemberItems.skipped. */
  private readonly skipped: number;

  constructor(
    hash: HashItems,
    private readonly strings: HashStrings,
    private readonly firstMs: number,
    private readonly now: Moment,
  ) {
    this.count = 1 + strings.count;
    this.isExpired = this.strings.isExpired;
    this.skipped = hash.skipped;
  }

  get start(): number {
    return this.strings.start;
  }

  get end(): number {
    return this.strings.end;
  }

  locate(nth: number, bytes: Uint8Array, start: number, end: number): void {
    this.encoded = undefined;
    if (nth > 0) return this.strings.locate(nth - 1, bytes, start, end);
    const timeMs = wallTimeOf(deadlineIn(bytes, start + this.skipped, this.now), this.now);
    // Redis stores the offset from the earliest deadline plus 1, so that 0 can mean none.
    this.encoded = dumpedLength(timeMs === 0 ? 0 : timeMs - this.firstMs + 1);
  }
}

interface Field {
  readonly strings: readonly Uint8Array[];
  readonly timeMs: number;
}

/** Returns the payload that has a listpack. */
export function timedListpack(kind: number, fields: Field[]): Uint8Array {
  // Redis expects the fields in order of expiry, followed by those without a deadline.
  const rank = ({ timeMs }: Field) => (timeMs === 0 ? DEADLINE_MAX_MS + 1 : timeMs);
  fields.sort((one, other) => rank(one) - rank(other));
  const packed = listpackOf(
    fields.flatMap(({ strings, timeMs }) => [...strings, latin1Bytes(String(timeMs))]),
  );
  return dumpOf(kind, [dumpedTime(fields[0]?.timeMs ?? 0), ...dumpedString(packed)]);
}

/** Lists the fields that haven't expired. */
export function fieldsOf(hash: HashItems, strings: HashStrings): Field[] {
  const { tree, count, skipped, now } = hash;
  const { nodes } = tree;
  const fields: Field[] = [];
  tree.seekAt(0);
  for (let left = count; left > 0; left--) {
    tree.exists();
    tree.read();
    const { bytes, start, end } = nodes;
    if (!strings.isExpired?.(bytes, start)) {
      const found = Array.from({ length: strings.count }, (_, nth) => {
        strings.locate(nth, bytes, start, end);
        return bytes.subarray(strings.start, strings.end);
      });
      const timeMs = wallTimeOf(deadlineIn(bytes, start + skipped, now), now);
      fields.push({ strings: found, timeMs });
    }
    tree.next();
  }
  return fields;
}

export const isTime = (timeMs: number) => timeMs >= 0 && timeMs <= DEADLINE_MAX_MS;

/**
 * Reads the earliest deadline. Returns a function that reads the deadline before a field, which
 * must then be checked with isTime().
 */
export function timeReader(payload: DumpReader): () => number {
  const firstMs = payload.time() ?? -1;
  return () => {
    const later = payload.number();
    return later <= 0 ? later : firstMs + later - 1;
  };
}

/** Parses a deadline in a listpack, which must then be checked with isTime(). */
export const packedTime = (text: Uint8Array) => Number(parseInt64(text, 0, text.length) ?? -1);
