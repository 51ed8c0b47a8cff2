/** The response of /v1/log: a node's Raft log, newest entry first. */

/** A command in a log entry. */
export interface LogCommand {
  /** The command's name, in upper case. */
  readonly name: string;
  /** The command's key, percent-encoded. Null if the command has no key. */
  readonly key: string | null;
  /** True if `key` was truncated. */
  readonly isCut: boolean;
  /** The number of other keys in the same command. */
  readonly moreKeys: number;
  readonly db: number;
}

export interface MemberChange {
  readonly node: string;
  /**
   * The node's state after the change. It is a voter (`votes`) or a learner (`learns`), was removed
   * (`left`), or has a new peer address or data directory (`moved`).
   */
  readonly now: 'votes' | 'learns' | 'left' | 'moved';
  /** True if the node was already a member before this change. */
  readonly isKnown: boolean;
}

/**
 * What a log entry did, by `kind`:
 * - `commands`: it ran clients' commands.
 * - `time`: it advanced the log's clock, so that keys could expire.
 * - `reads`: it recorded which keys were read, for eviction.
 * - `settings`: it changed settings that all nodes share.
 * - `level`: it raised the cluster's level, which enables a newer version's features.
 * - `term`: it began a new leader's term. `leader` is null if the leader is no longer known.
 * - `members`: it changed the cluster's membership.
 * - `unknown`: it was written by a newer version.
 */
export type LogEntrySummary =
  | {
      readonly kind: 'commands';
      /**
       * The first command whose keys the user may read, or null if none of the inspected commands
       * qualifies.
       */
      readonly first: LogCommand | null;
      /** The number of commands in the entry, including the first one. */
      readonly commands: number;
      readonly isTransaction: boolean;
    }
  | { readonly kind: 'time' }
  | { readonly kind: 'reads' }
  | {
      readonly kind: 'settings';
      /** What changed. `leaders` is the leadership history. */
      readonly about: 'settings' | 'users' | 'leaders';
      /** The names of the changed settings. */
      readonly names: readonly string[];
    }
  | { readonly kind: 'level' }
  | { readonly kind: 'term'; readonly leader: string | null }
  | { readonly kind: 'members'; readonly changes: readonly MemberChange[] }
  | { readonly kind: 'unknown' };

export interface LogEntry {
  readonly index: number;
  readonly term: number;
  /** When the entry was written, as a Unix time in milliseconds. Null if it isn't known. */
  readonly at: number | null;
  readonly did: LogEntrySummary;
  /** The entry's size, in bytes. */
  readonly bytes: number;
  /**
   * The time from the entry's arrival at the leader until a majority had it, in milliseconds. Null
   * if it wasn't measured.
   */
  readonly tookMs: number | null;
  /** The number of keys that expired in this entry, or null if they weren't counted. */
  readonly expired: number | null;
  /** The number of keys that this entry evicted, or null if they weren't counted. */
  readonly evicted: number | null;
}

/** How much of the log one node has on disk. */
export interface LogDisk {
  readonly node: string;
  /** The node has all entries up to this index on disk. Null if that isn't currently known. */
  readonly through: number | null;
  /** False if the node isn't responding to the leader. */
  readonly answers: boolean;
}

export interface LogPage {
  readonly term: number;
  readonly leader: string | null;
  /** The index of the newest committed entry. */
  readonly commitIndex: number;
  /** The index of the newest entry in this node's log. */
  readonly lastIndex: number;
  /**
   * The index of the oldest entry that is still available. Before it, only new terms and membership
   * changes are listed.
   */
  readonly firstIndex: number;
  /** The entries, newest first. A gap between two indexes means that entries were left out. */
  readonly entries: readonly LogEntry[];
  readonly disks: readonly LogDisk[];
  /** The number of nodes that must have an entry on disk before it is committed. */
  readonly majority: number;
  /**
   * Recent activity. `entries` were added in the last `ms` milliseconds, and the slowest of them
   * took `slowestMs` milliseconds to reach a majority.
   */
  readonly lately: {
    readonly entries: number;
    readonly ms: number;
    readonly slowestMs: number | null;
  };
  /**
   * The lowest index that the search covered. A search stops after a short time, so pass this as
   * `before` to continue it.
   */
  readonly lookedTo: number;
}
