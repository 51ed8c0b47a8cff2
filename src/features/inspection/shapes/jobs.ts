/** The requests and responses of /v1/key-count and /v1/jobs. */

/** Statistics about the keys that match a pattern. Keys are percent-encoded. */
export interface KeyCount {
  readonly keys: number;
  /** The memory that the keys use, in bytes. */
  readonly bytes: number;
  /** The number of keys that will expire within half an hour. */
  readonly soonGone: number;
  /**
   * The number of frequently used keys, which have reached the eviction policy's maximum of 3 uses.
   * Null if the policy doesn't count uses.
   */
  readonly usedMost: number | null;
  /** The number of keys that the user can't export, because that would need the DUMP permission. */
  readonly notExportable: number;
  /**
   * Only present if the request had the `fence` parameter, which is for a count before a deletion.
   * A fence makes the cluster refuse guarded fills of matching keys from loads that are already
   * running, so they can't bring deleted keys back. Null if the fence was set. Otherwise, the
   * reason why it wasn't set.
   */
  readonly whyNotFenced?: string | null;
  /** A random sample of the keys. */
  readonly samples: readonly string[];
  /**
   * A token for the moment of this count. Pass it when you start a job, and the job skips keys that
   * were set after the count.
   */
  readonly until: string;
}

export type JobAction = 'delete' | 'expire' | 'persist';

/** A request to start a job, which deletes all keys that match a pattern or changes their TTL. */
export interface JobOrder {
  readonly action: JobAction;
  /** The key pattern, percent-encoded. */
  readonly match: string;
  readonly db?: number;
  // Limits the job to keys of this Redis type, such as `hash`.
  readonly type?: string;
  /** The new TTL in milliseconds, for `expire`. */
  readonly ttlMs?: number;
  /**
   * The `until` token from /v1/key-count. By default, keys that are set after the job starts are
   * skipped.
   */
  readonly until?: string;
  /**
   * Whether to stop the guarded fills in progress under the pattern's literal prefix first. This is
   * the default for `delete`.
   */
  readonly fence?: boolean;
}

/** A job that has been started, with its progress. */
export interface Job {
  readonly id: string;
  readonly node: string;
  readonly user: string;
  readonly action: JobAction;
  /** The key pattern, percent-encoded. */
  readonly match: string;
  readonly db: number;
  // The Redis type that the job is limited to, or null for all types.
  readonly type: string | null;
  /** The new TTL in milliseconds, for `expire`. */
  readonly ttlMs: number | null;
  /**
   * `counts` while the job counts the keys, and `works` while it changes them. `waits` means that
   * there is no leader or the cluster is busy. The other states are final.
   */
  readonly state: 'counts' | 'works' | 'waits' | 'done' | 'stopped' | 'failed';
  /** Why the job failed, or null if it hasn't. */
  readonly why: string | null;
  /** When the job started, as a Unix time in milliseconds. */
  readonly startedAt: number;
  /** How long the job has run, in milliseconds. */
  readonly tookMs: number;
  /** The number of keys to change, counted at the start. */
  readonly keys: number;
  /** The number of keys that the job has changed. */
  readonly done: number;
  /**
   * The number of keys that needed no change, because they no longer existed or had no TTL to
   * remove.
   */
  readonly already: number;
  /** The number of keys that were skipped because they were set or changed after the count. */
  readonly spared: number;
  /** The number of keys that the user may read but not change. */
  readonly refused: number;
  /**
   * The number of keys whose outcome is unknown because the leader was lost. The job checks them
   * again at the end.
   */
  readonly notKnown: number;
  /**
   * Only present in the response that starts a job with a fence. Null if the fence was set.
   * Otherwise, the reason why it wasn't set.
   */
  readonly whyNotFenced?: string | null;
}

export interface Jobs {
  /** The jobs on all nodes, most recently started first. */
  readonly jobs: readonly Job[];
  /** The nodes that didn't answer. */
  readonly silent: readonly string[];
}
