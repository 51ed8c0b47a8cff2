/** The JSON of /v1/key-count and /v1/jobs. Keys and patterns are percent-encoded. */
export interface KeyCount {
  readonly keys: number;
  readonly bytes: number;
  /** The number of keys that expire within half an hour anyway. */
  readonly soonGone: number;
  /**
   * The number of keys with the highest use count, or null if the eviction policy does not count
   * uses.
   */
  readonly usedMost: number | null;
  /** The number of keys that need DUMP to be exported, for which the user has no permission. */
  readonly notExportable: number;
  /** Only with `fence`: null if guarded fills can no longer store such keys, or why they may. */
  readonly whyNotFenced?: string | null;
  /** Some of the keys. */
  readonly samples: readonly string[];
  /** Identifies this moment. A job with this value leaves keys alone that are set later. */
  readonly until: string;
}

export type JobAction = 'delete' | 'expire' | 'persist';

/** The body of a request that starts a job. */
export interface JobOrder {
  readonly action: JobAction;
  readonly match: string;
  readonly db?: number;
  readonly type?: string;
  /** The new TTL, for `expire`. */
  readonly ttlMs?: number;
  /**
   * The value from a count. The default is the start of the job. Keys that are set later are left
   * alone.
   */
  readonly until?: string;
}

export interface Job {
  readonly id: string;
  readonly node: string;
  readonly user: string;
  readonly action: JobAction;
  readonly match: string;
  readonly db: number;
  readonly type: string | null;
  readonly ttlMs: number | null;
  /**
   * `waits` means that there is no leader or the cluster is busy. After `failed`, `why` contains
   * the reason.
   */
  readonly state: 'counts' | 'works' | 'waits' | 'done' | 'stopped' | 'failed';
  readonly why: string | null;
  /** Unix time in ms. */
  readonly startedAt: number;
  readonly tookMs: number;
  /** The number of keys to change, counted at the start. */
  readonly keys: number;
  readonly done: number;
  /** Keys that needed no change: they no longer existed, or had no TTL to remove. */
  readonly already: number;
  /** Keys that were left alone, because they were set or changed after the count. */
  readonly spared: number;
  /** Keys that the user may read but not change. */
  readonly refused: number;
  /**
   * Keys with an unknown outcome, because the leader was lost. They are checked again at the end.
   */
  readonly notKnown: number;
}

export interface Jobs {
  /** The jobs of all nodes. The job that started last comes first. */
  readonly jobs: readonly Job[];
  /** Members that did not answer. */
  readonly silent: readonly string[];
}
