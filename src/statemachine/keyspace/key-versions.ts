/**
 * Tells whether a key has changed since an earlier point, for WATCH, guarded fills and touches. A
 * key that exists has a version. For one that doesn't, the history of removals has the answer.
 */
import type { Budget } from '../bytes/budget.js';
import type { ByteRange } from '../bytes/byte-ranges.js';
import { Int } from './memory/header.js';
import { ABSENT, Field } from './records/record-table.js';
import type { KeyspaceState } from './state/keyspace-state.js';
import type { RemovalHistory, WatchedHash } from './state/removal-history.js';
import type { HistoryMark } from './state/removals.js';

/** A key that was missing, or had expired, at `mark`. */
export interface MissingKey {
  readonly key: ByteRange;
  readonly database: number;
  readonly mark: HistoryMark;
}

/**
 * How far skip() jumps. It is more versions than a cluster uses between taking a backup and
 * losing its data.
 */
const skippedVersions = 2 ** 30;

export class KeyVersions {
  constructor(
    private readonly state: KeyspaceState,
    private readonly history: RemovalHistory,
    private readonly budget: Budget,
  ) {}

  /** Returns true if the record has the same key and version as when `changes` was `validAt`. */
  isUnchanged(record: number, validAt: number): boolean {
    const changes = this.state.header.ints[Int.changes]!;
    const age = (changes - this.state.records.get(record, Field.version)) >>> 0;
    return age >= (changes - validAt) >>> 0;
  }

  /** Returns true if the key has definitely not been written or invalidated since entry `index`. */
  isUnchangedSince(index: number, key: ByteRange, database: number): boolean {
    const internal = this.state.databases.internal(database);
    const hash = this.state.hashIn(key.bytes, key.start, key.end, internal);
    const version = this.history.versionIfValid(index, key, hash, this.budget);
    if (version === null) return false;
    // A key that was written since may have expired, and not be removed yet.
    const record = this.state.index.find(hash, key.bytes, key.start, key.end, internal);
    return record === ABSENT || this.isUnchanged(record, version);
  }

  /** Returns the current point in the history of removals, for haveStayedMissing(). */
  historyMark(): HistoryMark {
    return this.history.mark(this.state.changes);
  }

  /** Returns true if none of these keys, which are missing now, has existed since its mark. */
  haveStayedMissing(keys: readonly MissingKey[]): boolean {
    const watched: WatchedHash[] = [];
    for (const { key, database, mark } of keys) {
      const internal = this.state.databases.internal(database);
      const hash = this.state.hashIn(key.bytes, key.start, key.end, internal);
      // A key that was written since may have expired, and not be removed yet.
      const record = this.state.index.find(hash, key.bytes, key.start, key.end, internal);
      if (record !== ABSENT && !this.isUnchanged(record, mark.version)) return false;
      watched.push({ hash, database, mark });
    }
    return !this.history.mayHaveRemoved(watched, this.state.changes);
  }

  /** Records the removal of a key that doesn't exist, so that earlier guarded fills are refused. */
  invalidate(bytes: Uint8Array, start: number, end: number, database: number): void {
    const internal = this.state.databases.internal(database);
    this.history.removed(this.state.hashIn(bytes, start, end, internal));
  }

  /**
   * Jumps ahead in the version numbers, such as when a restored backup starts a new log. Otherwise,
   * a client that remembers a version from the lost log could mistake a new change for that one.
   */
  skip(count = skippedVersions): void {
    const { ints } = this.state.header;
    ints[Int.changes] = (ints[Int.changes]! + count) | 0;
  }
}
