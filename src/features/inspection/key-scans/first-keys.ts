/**
 * Selects one page of a sorted key list without sorting all keys (top-k selection). It collects up
 * to twice the page size and then discards the worse half, so most keys are rejected with one
 * comparison. Long names are truncated, and ties between them are broken by their hashes.
 */
import { equalBytes, hashBytes } from '../../../statemachine/api/bytes.js';
import type { StreamedView } from '../../../statemachine/api/keys.js';

export interface Ranked {
  /**
   * The primary sort value: the size in bytes or the time of expiry. Equal ranks are sorted by key.
   */
  readonly rank: number;
  /** The name, or the beginning of a long one. */
  readonly head: Uint8Array;
  /** The hash of a long name; null if `head` is the whole name. */
  readonly hash: number | null;
}

interface Found extends Ranked {
  readonly record: number;
}

/**
 * Names up to this length are kept whole. A page's last name becomes the cursor in the next
 * request's URL, which must fit within the size limit for HTTP headers.
 */
const headBytes = 8 * 1024;

/** The rank of a key in each order. Keys without a TTL expire last. */
const rankOf = {
  key: () => 0,
  bytes: (keyspace: StreamedView, record: number) => keyspace.charge(record),
  ttl: (keyspace: StreamedView, record: number) =>
    keyspace.dueMs(record) || Number.POSITIVE_INFINITY,
} as const;

export const orders = ['key', '-key', 'bytes', '-bytes', 'ttl', '-ttl'] as const;
export type SortOrder = (typeof orders)[number];

export class TopKeys {
  /**
   * `found` counts all added keys, and `behind` counts those that sort after `after`, which is the
   * previous page's last key, or null for the first page.
   */
  found = 0;
  behind = 0;
  private rows: Found[] = [];
  /** Keys that come after this one are not needed; null while any key may be needed. */
  private worst: Ranked | null = null;
  private readonly rank: (keyspace: StreamedView, record: number) => number;
  private readonly rankSign: number;
  private readonly keySign: number;

  constructor(
    order: SortOrder,
    private readonly count: number,
    private readonly after: Ranked | null,
  ) {
    this.rank = rankOf[order.replace('-', '') as keyof typeof rankOf];
    this.rankSign = order.startsWith('-') ? -1 : 1;
    this.keySign = order === '-key' ? -1 : 1;
  }

  add(keyspace: StreamedView, record: number): void {
    this.found++;
    const rank = this.rank(keyspace, record);
    const bytes = keyspace.keyBuffer(record);
    const start = keyspace.keyStart(record);
    const length = keyspace.keyLength(record);
    const end = start + Math.min(length, headBytes);
    const hash = length > headBytes ? hashBytes(bytes, start, start + length) : null;
    if (this.after !== null && this.compare(rank, bytes, start, end, hash, this.after) <= 0) return;
    this.behind++;
    if (this.worst !== null && this.compare(rank, bytes, start, end, hash, this.worst) >= 0) return;
    this.rows.push({ rank, head: bytes.slice(start, end), hash, record });
    if (this.rows.length === 2 * this.count) this.worst = this.best().at(-1)!;
  }

  /** Returns the first keys in order. They may have changed since they were found. */
  best(): readonly Found[] {
    const { rows } = this;
    rows.sort((a, b) => this.compare(a.rank, a.head, 0, a.head.length, a.hash, b));
    rows.length = Math.min(rows.length, this.count);
    return rows;
  }

  private compare(
    rank: number,
    bytes: Uint8Array,
    start: number,
    end: number,
    hash: number | null,
    other: Ranked,
  ): number {
    if (rank !== other.rank) return rank < other.rank ? -this.rankSign : this.rankSign;
    const { head } = other;
    const both = Math.min(end - start, head.length);
    for (let at = 0; at < both; at++) {
      const difference = bytes[start + at]! - head[at]!;
      if (difference !== 0) return difference * this.keySign;
    }
    const difference = end - start - head.length || (hash ?? noHash) - (other.hash ?? noHash);
    return difference * this.keySign;
  }
}

/** Lower than any hash, so that a whole name sorts before truncated names with the same bytes. */
const noHash = -(2 ** 32);

/** Returns true if the key is still in the record where the scan found it. */
export function isStillAt(
  keyspace: StreamedView,
  { record, head, hash }: Found,
  database: number,
): boolean {
  if (!keyspace.isLiveIn(record, database)) return false;
  const bytes = keyspace.keyBuffer(record);
  const start = keyspace.keyStart(record);
  const length = keyspace.keyLength(record);
  if (hash === null ? length !== head.length : length <= head.length) return false;
  if (!equalBytes(bytes, start, head, 0, head.length)) return false;
  return hash === null || hash === hashBytes(bytes, start, start + length);
}
