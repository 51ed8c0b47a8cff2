/**
 * A position in the cluster's log: after the entry `index`, or after the `nth` change within that
 * entry. It means the same on every node.
 */
export interface LogPosition {
  readonly index: number;
  /**
   * Orders the changes within the entry. In a feed's positions, it is the change's number (starting
   * at 1) times `logs`, plus the log number. 0 comes before all of the entry's changes, and
   * Infinity means after the whole entry.
   */
  readonly nth: number;
  /** The id of the shard whose log is meant. It is undefined without shards. */
  readonly shard?: string | undefined;
}

/** The position before the first entry. */
export const logStart: LogPosition = { index: 0, nth: 0 };

/**
 * A feed ID has the form `INDEX-NUMBER`, and this many trailing digits of NUMBER hold `nth`. While
 * a feed is still sending the keys that existed when it began, the digits before them say how far
 * it has got.
 */
const nthDigits = 10;
/**
 * The number of possible log numbers. A log number is derived from the cluster's ID, so that a
 * position from another cluster can be detected.
 */
export const logs = 1000;

/**
 * Parses an ID of the feed, such as `48309018-2`, or of TGCACHE GET, such as `48309018`, which
 * means after that whole entry.
 */
export function parseLogPosition(id: string): LogPosition {
  const dash = id.indexOf('-');
  const index = Number(dash < 0 ? id : id.slice(0, dash));
  const nth = dash < 0 ? Number.POSITIVE_INFINITY : Number(id.slice(dash + 1).slice(-nthDigits));
  if (id === '' || Number.isNaN(index + nth)) throw new Error(`invalid log position: ${id}`);
  return { index, nth };
}

/**
 * Parses the position of TGCACHE GET. Among several shards it is `INDEX@SHARD@EPOCH`. The epoch of
 * a slot begins with 1, and grows whenever the slot moves.
 */
export function parseReadPosition(text: string): { position: LogPosition; epoch: number } {
  const [id, shard, epoch = 1] = text.split('@');
  const { index, nth } = parseLogPosition(id!);
  return { position: { index, nth, shard }, epoch: Number(epoch) };
}

/** Positions in different shards are unordered, so each counts as being after the other. */
export function isAfter(one: LogPosition, other: LogPosition): boolean {
  if (one.shard !== other.shard) return true;
  return one.index === other.index ? one.nth > other.nth : one.index > other.index;
}

/**
 * Returns true if two marks of a feed, in the order in which they arrived, must come from different
 * logs: either the index went backwards, or the log number changed.
 */
export function isOfOtherLog(later: LogPosition, earlier: LogPosition): boolean {
  return later.index < earlier.index || later.nth % logs !== earlier.nth % logs;
}

/**
 * Returns true if the feed's `change` of a key just reports the guarded fill that we cached at
 * `start`. We only know a fill's log entry, so it is cached with `nth` 0. The fill is always the
 * key's first change in that entry, because the cluster would have refused it after another change.
 */
export function isFillAt(start: LogPosition, change: LogPosition): boolean {
  return start.nth === 0 && start.index === change.index && start.shard === change.shard;
}
