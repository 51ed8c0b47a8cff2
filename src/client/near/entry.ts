/** One key in a near cache, linked into the queue that decides which entry is evicted. */

import type { LogPosition } from '../log-position.js';
import { noRequest } from '../no-request.js';

const noPositions: ReadonlyMap<string, LogPosition> = new Map();

/** The memory in bytes that an entry takes without its key, value and tags. */
export const entryBytes = 350;

interface EntryFields extends Pick<Entry, 'key' | 'value' | 'position' | 'readAtMs' | 'charge'> {
  readonly tagPositions?: Entry['tagPositions'] | undefined;
}

export class Entry {
  readonly key: string;
  /** The decoded value. `undefined` means that the key is known to be absent. */
  readonly value: unknown;
  /** The log position at which the value was read or stored. */
  position: LogPosition;
  /** The time at which the read was sent. */
  readonly readAtMs: number;
  /** The bytes that the entry counts towards the limit. */
  readonly charge: number;
  /** Each tag with the log position at which it was read. */
  readonly tagPositions: ReadonlyMap<string, LogPosition>;
  /** The number of recent uses, at most 3. */
  uses = 0;
  /**
   * When the key expires in the cluster, on the `elapsedMs()` clock. NaN if its TTL wasn't read.
   */
  dueMs = Number.NaN;
  /**
   * True for a cached miss: the key is absent, and the cluster has a note that its loader found no
   * value (`missTtl`).
   */
  isMissing = false;
  /**
   * The last reporting period in which this entry was used. Hits are reported to the cluster with
   * TOUCH at most once per period (touches.ts).
   */
  touchRound = 0;
  /**
   * True once a `getOrLoad` call that found this entry has had its options validated. Later hits
   * may then skip validating theirs, which takes longer than the hit itself.
   */
  hasCheckedCaller = false;
  /** True in the main queue, and false in the probation queue (see entries.ts). */
  isMain = false;
  /** The next newer and the next older entry of the queue. */
  newer: Entry | null = null;
  older: Entry | null = null;
  private promise: Promise<unknown> | null = null;

  constructor(fields: EntryFields) {
    this.key = fields.key;
    this.value = fields.value;
    this.position = fields.position;
    this.readAtMs = fields.readAtMs;
    this.charge = fields.charge;
    this.tagPositions = fields.tagPositions ?? noPositions;
  }

  get tags(): Iterable<string> {
    return this.tagPositions.keys();
  }

  /**
   * The log positions of the value and of its tags. They only differ if the cluster has shards,
   * where a tag may be in another shard's log.
   */
  get positions(): readonly LogPosition[] {
    return [this.position, ...this.tagPositions.values()];
  }

  /**
   * A promise of the value, shared by all callers, because creating one takes longer than finding
   * the entry.
   */
  get promised(): Promise<unknown> {
    this.promise ??= noRequest.runInAsyncScope(Promise.resolve, Promise, this.value);
    return this.promise;
  }
}
