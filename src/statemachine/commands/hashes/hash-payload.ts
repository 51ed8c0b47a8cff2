/** Converts hashes, including their fields' deadlines, to and from DUMP payloads. */
import type { ReplySink } from '../../../resp/reply-sink.js';
import { latin1Bytes } from '../../bytes/latin1.js';
import { parseInt64 } from '../../bytes/numbers.js';
import type { KeyspaceView, StreamedView } from '../../keyspace/keyspace-view.js';
import { deadlineAtWall } from '../../keyspace/records/deadline.js';
import { deadlineIn, type HashItems } from '../../keyspace/trees/hash-items.js';
import { DEADLINE_MAX_MS, type Moment } from '../../keyspace/trees/member-deadlines.js';
import type { ExpiredTest } from '../../keyspace/trees/member-items.js';
import {
  dumpedLength,
  dumpedString,
  dumpedTime,
  dumpOf,
  valkeyKinds,
} from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { listpackOf, readListpack } from '../../payloads/listpack.js';
import { readZiplist } from '../../payloads/ziplist.js';
import { readZipmap } from '../../payloads/zipmap.js';
import { replyDumped, replyPayload } from '../../values/dumped-items.js';
import type { ItemStrings } from '../../values/item-replies.js';
import { Encoding, HashStrings, setString } from './hash-values.js';

/**
 * The RDB type bytes for hashes. `strings` lists each field and value separately, and the next
 * three are Redis's compact encodings for small hashes. The last five store a deadline per field:
 *
 * - `timed` and `timedListpack` start with the earliest deadline.
 * - `oldTimed` and `oldTimedListpack` come from the release candidates of Redis 7.4.
 * - `ofValkey` is Valkey's format.
 */
export const Kind = {
  strings: 4,
  zipmap: 9,
  ziplist: 13,
  listpack: 16,
  oldTimed: 22,
  oldTimedListpack: 23,
  timed: 24,
  timedListpack: 25,
  // Valkey also uses the type byte 22, so an offset is added to tell it from `oldTimed`.
  ofValkey: valkeyKinds + 22,
} as const;
type ReadPacked = (bytes: Uint8Array, level: number) => Uint8Array[] | null;
const readPacked: Readonly<Record<number, ReadPacked>> = {
  [Kind.zipmap]: readZipmap,
  [Kind.ziplist]: readZiplist,
  [Kind.listpack]: readListpack,
  [Kind.oldTimedListpack]: readListpack,
  [Kind.timedListpack]: readListpack,
};

function nowOf({ nowMs, unixMs }: KeyspaceView): Moment {
  return { logMs: nowMs, wallMs: unixMs };
}

/** Returns a deadline (deadline.ts) as a time of the wall clock in unix ms, or 0 for none. */
function wallTimeOf(deadline: number, { logMs, wallMs }: Moment): number {
  return deadline === 0 ? 0 : Math.ceil(deadline) + wallMs - logMs;
}

export function dumpHash(keyspace: StreamedView, hash: HashItems, reply: ReplySink): void {
  if (hash.encoding !== Encoding.hashtable) return dumpPacked(keyspace, hash, reply);
  if (!hash.hasDeadlines) {
    return replyDumped(keyspace, hash, Kind.strings, new HashStrings(hash, 'both'), reply);
  }
  const { tree, count, liveCount } = hash;
  const now = nowOf(keyspace);
  const firstMs = wallTimeOf(hash.nextDueMs, now);
  const strings = new TimedStrings(hash, firstMs, now);
  const head = Uint8Array.of(Kind.timed, ...dumpedTime(firstMs), ...dumpedLength(liveCount));
  tree.seekAt(0);
  replyPayload(keyspace.holdTree(tree, count), tree.charge, head, strings, reply);
}

/** Extracts the deadline, field and value from each item of a hash. */
class TimedStrings implements ItemStrings {
  readonly count = 3;
  readonly isPaired = false;
  readonly isExpired: ExpiredTest | null;
  /** The encoded deadline, which is string number 0 of each item. */
  encoded: Uint8Array | undefined;
  private readonly strings: HashStrings;
  /** A copy of MemberItems.skipped. */
  private readonly skipped: number;

  constructor(
    hash: HashItems,
    private readonly firstMs: number,
    private readonly now: Moment,
  ) {
    this.strings = new HashStrings(hash, 'both');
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

/** Replies with the payload of a hash that would be a listpack in Redis. */
function dumpPacked(keyspace: StreamedView, hash: HashItems, reply: ReplySink): void {
  const now = nowOf(keyspace);
  const fields = fieldsOf(hash, now);
  const isTimed = hash.encoding === Encoding.listpackex;
  // Redis expects the fields in order of expiry, followed by those without a deadline.
  const rank = ({ timeMs }: Field) => (timeMs === 0 ? DEADLINE_MAX_MS + 1 : timeMs);
  if (isTimed) fields.sort((one, other) => rank(one) - rank(other));
  const packed = listpackOf(
    fields.flatMap(({ strings, timeMs }) =>
      isTimed ? [...strings, latin1Bytes(String(timeMs))] : strings,
    ),
  );
  const payload = isTimed
    ? dumpOf(Kind.timedListpack, [dumpedTime(fields[0]?.timeMs ?? 0), ...dumpedString(packed)])
    : dumpOf(Kind.listpack, dumpedString(packed));
  reply.bulk(payload, 0, payload.length);
}

/** Lists the fields that haven't expired. */
function fieldsOf(hash: HashItems, now: Moment): Field[] {
  const { tree, count, skipped } = hash;
  const { nodes } = tree;
  const strings = new HashStrings(hash, 'both');
  const fields: Field[] = [];
  tree.seekAt(0);
  for (let left = count; left > 0; left--) {
    tree.exists();
    tree.read();
    const { bytes, start, end } = nodes;
    if (!strings.isExpired?.(bytes, start)) {
      const found = [0, 1].map((nth) => {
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

/** Receives a field with its value, and when it expires, in unix ms, or 0. */
type AddField = (field: Uint8Array, value: Uint8Array, timeMs: number) => unknown;

/** Adds the fields of a payload to an empty hash. Returns false if the payload is damaged. */
export function restoreFields(
  hash: HashItems,
  payload: DumpReader,
  keyspace: KeyspaceView,
): boolean {
  const isWhole = readFields(payload, (field, value, timeMs) => {
    const deadline = timeMs === 0 ? 0 : deadlineAtWall(keyspace, timeMs);
    return deadline >= 0 && setString(hash, field, value, deadline);
  });
  // Redis keeps this encoding even if no field has a deadline any more.
  if (isWhole && isTimed(payload) && hash.encoding === Encoding.listpack) {
    hash.encoding = Encoding.listpackex;
  }
  return isWhole;
}

/** Returns true if the payload's format has room for a deadline on each field. */
export const isTimed = ({ kind }: DumpReader) => kind >= Kind.oldTimed;

/**
 * Passes each field of a payload to `add`. Returns false if the payload is damaged or `add`
 * returned false.
 */
export function readFields(payload: DumpReader, add: AddField): boolean {
  switch (payload.kind) {
    case Kind.strings:
      return readStrings(payload, add, () => 0);
    case Kind.oldTimed:
      return readStrings(payload, add, () => payload.number());
    case Kind.timed: {
      const firstMs = payload.time() ?? -1;
      return readStrings(payload, add, () => {
        const later = payload.number();
        return later <= 0 ? later : firstMs + later - 1;
      });
    }
    case Kind.ofValkey:
      return readStringsOfValkey(payload, add);
    default:
      return readPackedFields(payload, add);
  }
}

/** Re-encodes a payload in Valkey's format for hashes with expiring fields. */
export function payloadForValkey(payload: DumpReader): Uint8Array {
  const parts: Uint8Array[] = [];
  let count = 0;
  readFields(payload, (field, value, timeMs) => {
    parts.push(...dumpedString(field), ...dumpedString(value), dumpedTime(timeMs || -1));
    count++;
  });
  return dumpOf(Kind.ofValkey, [dumpedLength(count), ...parts]);
}

const isTime = (timeMs: number) => timeMs >= 0 && timeMs <= DEADLINE_MAX_MS;

/** Reads fields that are stored as separate strings. `readTime` reads the deadline before each. */
function readStrings(payload: DumpReader, add: AddField, readTime: () => number): boolean {
  for (let left = payload.length(); left !== 0; left--) {
    const timeMs = left < 0 ? -1 : readTime();
    const field = isTime(timeMs) ? payload.string() : null;
    const value = payload.string();
    if (field === null || value === null || add(field, value, timeMs) === false) return false;
  }
  return true;
}

/** Valkey writes the deadline of each field after its value, and -1 for none. */
function readStringsOfValkey(payload: DumpReader, add: AddField): boolean {
  for (let left = payload.length(); left !== 0; left--) {
    const field = left < 0 ? null : payload.string();
    const value = payload.string();
    const time = payload.time();
    const timeMs = time === -1 ? 0 : (time ?? -1);
    if (field === null || value === null || !isTime(timeMs)) return false;
    if (add(field, value, timeMs) === false) return false;
  }
  return true;
}

function readPackedFields(payload: DumpReader, add: AddField): boolean {
  const { kind } = payload;
  if (kind === Kind.timedListpack && (payload.time() ?? -1) < 0) return false;
  const packed = payload.string();
  const strings = packed === null ? null : readPacked[kind]!(packed, payload.level);
  const step = isTimed(payload) ? 3 : 2;
  if (strings === null || strings.length % step !== 0) return false;
  for (let at = 0; at < strings.length; at += step) {
    const time = step === 3 ? parseInt64(strings[at + 2]!, 0, strings[at + 2]!.length) : 0;
    const timeMs = Number(time ?? -1);
    if (!isTime(timeMs) || add(strings[at]!, strings[at + 1]!, timeMs) === false) return false;
  }
  return true;
}

/** Returns the length of the fields and values in a payload. */
export function fieldBytes(payload: DumpReader): number {
  const { kind } = payload;
  if (!(kind in readPacked)) return payload.byteLength;
  if (kind === Kind.timedListpack) payload.time();
  return payload.stringBytes();
}
