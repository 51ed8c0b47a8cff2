/** The interface between the relay and a database. This directory's README explains the terms. */

/** A database that records invalidations in its transactions. Create it with `postgres()`. */
export interface InvalidationSource {
  /** Opens the outbox for the relay of a near cache. Applications do not call this. */
  openOutbox(prefix: string): Outbox;
}

/** How far the outbox is applied. */
export interface Progress {
  /** The ID of the relay's pass that the database has stored for this prefix. */
  readonly receipt: string;
  /** Stands for a set of committed transactions. Only the database interprets it. */
  readonly cursor: string;
}

/**
 * `name` is a key, a tag, or for `clear`, a prefix of the keys to delete. It doesn't include the
 * cache's own prefix.
 */
export type Invalidation = readonly [kind: 'key' | 'tag' | 'clear', name: string];

/**
 * The result of a read. Its cursor covers every transaction that committed before the read was
 * sent.
 */
export interface Batch extends Progress {
  readonly invalidations: readonly Invalidation[];
}

export interface ReadRequest {
  /**
   * How far the relay has already read. The read continues from this cursor if the database still
   * has this receipt, and otherwise from the cursor that the database has stored.
   */
  readonly after: Progress | null;
  /** Above this number of distinct names, the batch has one invalidation that clears the prefix. */
  readonly rowsMax: number;
  /**
   * If true, the read also checks that the database hasn't been restored, and that its triggers
   * still record all changes.
   */
  readonly isForProof: boolean;
}

export interface Claim {
  readonly receipt: string;
  /**
   * The recent receipts of this cluster. If the database has recently stored any other receipt for
   * the prefix, that came from a *rival*: another cluster that is applying the same rows.
   */
  readonly ownReceipts: readonly string[];
  /** Describes this cluster in the error that a rival gets when it tries to claim the prefix. */
  readonly holder: string;
}

/** What a proof is about. The values are only compared, and contain no spaces. */
export interface Origin {
  /** Differs between a database and any copy of it. It may change at a restart or failover. */
  readonly database: string;
  /** Changes whenever a watch of the prefix does. */
  readonly watches: string;
}

/** `Origin.watches` if the prefix has none. */
export const noWatches = '0';

/** What a process has found in its own database. */
export interface Finding extends Origin {
  /**
   * Describes a watch whose triggers lack a template that this process asked for, or is null if
   * there is none.
   */
  readonly missing: string | null;
}

/** Queries this process's database, independently of the relay's calls. */
export interface DatabaseCheck {
  /** Counts the changes to the watches that this process has asked for. */
  readonly revision: number;
  run(): Promise<Finding>;
  /** Gives up a check that is waiting or still running. */
  close(): void;
}

/** The rows of one prefix. The relay makes one call at a time, and each has a time limit. */
export interface Outbox {
  /** The origin of the last claim or read for a proof. Null before the first one. */
  readonly origin: Origin | null;
  readonly check: DatabaseCheck;
  /**
   * Returns null if the outbox may be missing some changes. The relay must then call claim() and
   * clear the prefix.
   */
  read(request: ReadRequest): Promise<Batch | null>;
  /** Skips all committed rows, and returns the new cursor. Rejects if there is a rival. */
  claim(claim: Claim): Promise<string>;
  /**
   * Stores the progress if the database still has the receipt `before`, and deletes some of the
   * applied rows. Returns `more` if it must be called again to delete the rest, and `refused` if
   * the database has another receipt.
   */
  settle(before: string, progress: Progress): Promise<'done' | 'more' | 'refused'>;
  /** Closes the connection. The next call opens a new one. */
  disconnect(): void;
}
