/** Converts hashes, including their fields' deadlines, to and from DUMP payloads. */
import type { ReplySink } from '../../../resp/reply-sink.js';
import type { KeyspaceView, StreamedView } from '../../keyspace/keyspace-view.js';
import { deadlineAtWall } from '../../keyspace/records/deadline.js';
import type { HashItems } from '../../keyspace/trees/hash-items.js';
import {
  dumpedLength,
  dumpedString,
  dumpedTime,
  dumpOf,
  valkeyKinds,
} from '../../payloads/dump-format.js';
import type { DumpReader } from '../../payloads/dump-reader.js';
import { listpackOf, readListpack } from '../../payloads/listpack.js';
import { readTemplateHash, TemplateKind } from '../../payloads/template-hashes.js';
import { readZiplist } from '../../payloads/ziplist.js';
import { readZipmap } from '../../payloads/zipmap.js';
import { replyDumped } from '../../values/dumped-items.js';
import { Encoding, HashStrings, setString } from './hash-values.js';
import {
  fieldsOf,
  isTime,
  packedTime,
  replyTimed,
  timedListpack,
  timeReader,
} from './timed-payload.js';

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
/** Hashes with a template become ordinary ones. */
export const templateKinds: readonly number[] = [TemplateKind.packed, TemplateKind.listed];
type ReadPacked = (bytes: Uint8Array, level: number) => Uint8Array[] | null;
const readPacked: Readonly<Record<number, ReadPacked>> = {
  [Kind.zipmap]: readZipmap,
  [Kind.ziplist]: readZiplist,
  [Kind.listpack]: readListpack,
  [Kind.oldTimedListpack]: readListpack,
  [Kind.timedListpack]: readListpack,
};

export function dumpHash(keyspace: StreamedView, hash: HashItems, reply: ReplySink): void {
  const strings = new HashStrings(hash, 'both');
  if (hash.encoding === Encoding.hashtable) {
    if (hash.hasDeadlines) return replyTimed(keyspace, hash, Kind.timed, strings, reply);
    return replyDumped(keyspace, hash, Kind.strings, strings, reply);
  }
  const fields = fieldsOf(hash, strings);
  const payload =
    hash.encoding === Encoding.listpackex
      ? timedListpack(Kind.timedListpack, fields)
      : dumpOf(Kind.listpack, dumpedString(listpackOf(fields.flatMap((field) => field.strings))));
  reply.bulk(payload, 0, payload.length);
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
export const isTimed = ({ kind }: DumpReader) =>
  kind >= Kind.oldTimed && !templateKinds.includes(kind);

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
    case Kind.timed:
      return readStrings(payload, add, timeReader(payload));
    case TemplateKind.packed:
    case TemplateKind.listed:
      return readTemplateHash(payload, (field, value) => add(field, value, 0));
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
    const timeMs = step === 3 ? packedTime(strings[at + 2]!) : 0;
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
