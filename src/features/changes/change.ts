/** A change to a key or to whole databases, with its position in the stream of all changes. */

/**
 * The position after a change: the index of its log entry, and the number of the change within that
 * entry, counted from 1. Infinity stands for the end of the entry. It means the same at every node.
 */
export interface Position {
  readonly index: number;
  readonly ordinal: number;
}

export interface Change {
  readonly position: Position;
  /** Unix time in milliseconds, taken from the log, so that it is the same at every node. */
  readonly timeMs: number;
  /** The name of the event in Redis' keyspace notifications, or flushall, flushdb or swapdb. */
  readonly event: string;
  /** Null if the change affects whole databases. */
  readonly key: Buffer | null;
  readonly database: number;
  /** The second database of SWAPDB, otherwise equal to `database`. */
  readonly otherDatabase: number;
  /** The code of the value's type after the change; null if the key was deleted. */
  readonly type: number | null;
  /** Length of the value after the change, or of the deleted value; null if unknown. */
  readonly valueBytes: number | null;
  /** Time to live after the change, in milliseconds; null if the key has no TTL. */
  readonly ttlMs: number | null;
}

/** Formats a position as `48309018-2`, or as `48309018` for the end of the entry. */
export function positionText({ index, ordinal }: Position): string {
  return ordinal === Number.POSITIVE_INFINITY ? String(index) : `${index}-${ordinal}`;
}

/** Parses a position. Returns null if the text is invalid. */
export function positionIn(text: string): Position | null {
  const [, index, ordinal] = /^(\d{1,15})(?:-(\d{1,10}))?$/.exec(text) ?? [];
  if (index === undefined) return null;
  return { index: Number(index), ordinal: ordinal ? Number(ordinal) : Number.POSITIVE_INFINITY };
}

/** Returns true if `one` comes after `other` in the log. */
export function isAfter(one: Position, other: Position): boolean {
  return one.index === other.index ? one.ordinal > other.ordinal : one.index > other.index;
}
