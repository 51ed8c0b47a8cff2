/**
 * Parses the changes that the cluster reports for the keys under a prefix: the answer to XREAD on
 * `tgcache:changes:PREFIX` or `tgcache:changed-keys:PREFIX`. Unknown fields are skipped, as later
 * releases may add some.
 */
import type { Reply } from './driver/driver.js';
import { type LogPosition, logs, parseLogPosition } from './log-position.js';

export interface FeedEntry {
  /** The ID after which reading continues, as the server sent it. */
  readonly id: string;
  readonly position: LogPosition;
  /**
   * What the entry reports. `state` is the current value of a key. `mark` means that everything
   * that was acknowledged before the request arrived has been reported. `place` only advances the
   * feed's ID, past changes that weren't reported. `packed` holds several changes. All others are
   * the event names of keyspace notifications.
   */
  readonly event: string;
  /**
   * The key with its prefix. Null for `mark`, `place` and `packed`, and when all keys were deleted.
   */
  readonly key: Buffer | null;
  /**
   * The stored bytes. Null if the key was deleted or isn't a string, or if the feed omits values.
   */
  readonly value: Buffer | null;
  /** The key's type, if it isn't a string. */
  readonly type: string | null;
  /** The key's remaining TTL. Null if it has none, or if the feed omits values. */
  readonly ttlMs: number | null;
  /**
   * A Unix time in ms, or null if the server sent none. For a change, it is the time recorded in
   * the log. For a mark, it comes from the clock of the node that answered.
   */
  readonly timeMs: number | null;
  /** The id of the shard in a mark. Null in other entries, and without shards. */
  readonly shard: string | null;
  /** The batch of fills and evictions in a `packed` event, for unpack(). Null in other entries. */
  readonly packed: { readonly index: number; readonly changes: Buffer } | null;
}

const packedHeadBytes = 12;

/**
 * Calls `take` for each change in a packed entry, with the first `prefixBytes` removed from its
 * key. A change consists of three 32-bit little-endian integers and then the key. The integers are
 * the offset from `packed.index`, the change's number within its log entry, and twice the key's
 * length, plus 1 for an eviction.
 */
export function unpack(
  { packed, position: { nth, shard } }: Pick<FeedEntry, 'packed' | 'position'>,
  prefixBytes: number,
  take: (key: string, event: string, position: LogPosition) => void,
): void {
  const { index, changes } = packed!;
  // Decode the buffer once, so that each ASCII key is just a slice.
  const text = changes.toString('latin1');
  for (let at = 0; at < changes.length; ) {
    const start = at + packedHeadBytes + prefixBytes;
    const word = changes.readUInt32LE(at + 8);
    const end = at + packedHeadBytes + (word >>> 1);
    let bits = 0;
    for (let each = start; each < end; each++) bits |= changes[each]!;
    const key = bits < 128 ? text.slice(start, end) : changes.toString('utf8', start, end);
    const position = {
      index: index + changes.readUInt32LE(at),
      nth: changes.readUInt32LE(at + 4) * logs + (nth % logs),
      shard,
    };
    take(key, word % 2 === 1 ? 'evicted' : 'set', position);
    at = end;
  }
}

/** Parses an answer of XREAD: `[[stream, entries]]`, or a map in RESP3. */
export function parseFeedEntries(reply: Reply): FeedEntry[] {
  // In the initial state, many consecutive keys have the same ID, so parse it only once.
  let previousId: Pick<FeedEntry, 'id' | 'position'> | null = null;
  let previousBytes: Buffer = Buffer.alloc(0);
  return rawEntriesOf(reply).map((entry) => {
    const [bytes, fields] = Array.isArray(entry) ? entry : [];
    if (!Buffer.isBuffer(bytes) || !Array.isArray(fields)) throw unknownFormat(entry);
    if (previousId === null || !bytes.equals(previousBytes)) {
      const id = bytes.toString('latin1');
      previousId = { id, position: parseLogPosition(id) };
      previousBytes = bytes;
    }
    return feedEntryOf(previousId, fields);
  });
}

function rawEntriesOf(reply: Reply): readonly Reply[] {
  if (Array.isArray(reply)) {
    const [first, second] = reply;
    const entries = Array.isArray(first) ? first[1] : second;
    if (Array.isArray(entries)) return entries;
  } else if (typeof reply === 'object' && reply !== null) {
    // Clients may be configured to return maps as objects.
    const entries = reply instanceof Map ? [...reply.values()][0] : Object.values(reply)[0];
    if (Array.isArray(entries)) return entries;
  }
  throw unknownFormat(reply);
}

function unknownFormat(reply: unknown): Error {
  return new Error(`the server reported changes in an unknown format: ${String(reply)}`);
}

function feedEntryOf(
  { id, position }: Pick<FeedEntry, 'id' | 'position'>,
  fields: readonly Buffer[],
): FeedEntry {
  let event = 'state';
  let [key, value]: [Buffer | null, Buffer | null] = [null, null];
  let shard: string | null = null;
  let changes: Buffer | null = null;
  let index = Number.NaN;
  let type: string | null = null;
  let [ttlMs, timeMs]: [number | null, number | null] = [null, null];
  for (let at = 0; at + 1 < fields.length; at += 2) {
    const name = fields[at]!;
    const content = fields[at + 1]!;
    if (equalsText(name, 'key')) key = content;
    else if (equalsText(name, 'value')) value = content;
    else if (equalsText(name, 'type')) type = content.toString('latin1');
    else if (equalsText(name, 'event')) event = content.toString('latin1');
    else if (equalsText(name, 'ttl')) ttlMs = Number(content.toString('latin1'));
    else if (equalsText(name, 'time')) timeMs = Number(content.toString('latin1'));
    else if (equalsText(name, 'shard')) shard = content.toString('latin1');
    else if (equalsText(name, 'index')) index = Number(content.toString('latin1'));
    else if (equalsText(name, 'changes')) changes = content;
  }
  if (changes !== null && !(Number.isInteger(index) && isWhole(changes)))
    throw unknownFormat(fields);
  const packed = changes === null ? null : { index, changes };
  return { id, position, event, key, value, type, ttlMs, timeMs, shard, packed };
}

/** Returns true if the bytes consist of whole packed changes. */
function isWhole(changes: Buffer): boolean {
  let at = 0;
  while (at + packedHeadBytes <= changes.length) {
    at += packedHeadBytes + (changes.readUInt32LE(at + 8) >>> 1);
  }
  return at === changes.length;
}

/**
 * Compares bytes with ASCII text. That is much faster than creating a string for each field name in
 * each entry.
 */
function equalsText(bytes: Buffer, text: string): boolean {
  if (bytes.length !== text.length) return false;
  for (let at = 0; at < text.length; at++) if (bytes[at] !== text.charCodeAt(at)) return false;
  return true;
}
