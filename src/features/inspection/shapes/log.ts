/** The JSON of /v1/log: the log of a node, the newest entry first. */
export interface LogCommand {
  /** The name in upper case. */
  readonly name: string;
  /** Percent-encoded. Null if the command has no key. */
  readonly key: string | null;
  /** Whether `key` is only the beginning of the key. */
  readonly isCut: boolean;
  /** The number of other keys of the same command. */
  readonly moreKeys: number;
  readonly db: number;
}

export interface MemberChange {
  readonly node: string;
  readonly now: 'votes' | 'learns' | 'left' | 'moved';
  /** Whether it was a member before this change. */
  readonly isKnown: boolean;
}

/** What an entry did. */
export type LogEntrySummary =
  | {
      readonly kind: 'commands';
      /** Null if the user may not read the keys of any inspected command. */
      readonly first: LogCommand | null;
      /** The number of commands in the entry, including the first one. */
      readonly commands: number;
      readonly isTransaction: boolean;
    }
  /** The entry updated the clock of the log, so that keys could expire. */
  | { readonly kind: 'time' }
  /** The entry recorded which keys were read, for eviction. */
  | { readonly kind: 'reads' }
  /** The entry changed settings that all nodes share. `leaders` is the leadership history. */
  | {
      readonly kind: 'settings';
      readonly about: 'settings' | 'users' | 'leaders';
      /** The names of the changed settings. */
      readonly names: readonly string[];
    }
  /** The entry raised the level of the cluster, which enables features of a newer version. */
  | { readonly kind: 'level' }
  /** Null if it is no longer known. */
  | { readonly kind: 'term'; readonly leader: string | null }
  | { readonly kind: 'members'; readonly changes: readonly MemberChange[] }
  /** The entry was written by a newer version. */
  | { readonly kind: 'unknown' };

export interface LogEntry {
  readonly index: number;
  readonly term: number;
  /** Unix time in ms, or null if it is not known. */
  readonly at: number | null;
  readonly did: LogEntrySummary;
  readonly bytes: number;
  /**
   * Time from the arrival at the leader until a majority had the entry. Null if it was not
   * measured.
   */
  readonly tookMs: number | null;
  /** The number of keys that this entry expired and evicted. Null if they were not counted. */
  readonly expired: number | null;
  readonly evicted: number | null;
}

export interface LogDisk {
  readonly node: string;
  /** The node has all entries up to this index on disk. Null if that is not known now. */
  readonly through: number | null;
  /** False if the leader does not receive answers from the node. */
  readonly answers: boolean;
}

export interface LogPage {
  readonly term: number;
  readonly leader: string | null;
  readonly commitIndex: number;
  readonly lastIndex: number;
  /** Before this index only new terms and membership changes are shown. */
  readonly firstIndex: number;
  /** Entries can be missing between two neighbours, which their indexes then show. */
  readonly entries: readonly LogEntry[];
  readonly disks: readonly LogDisk[];
  /** The number of nodes that must have an entry on disk before it is committed. */
  readonly majority: number;
  /** Recent activity: the number of new entries within `ms`, and the slowest of them. */
  readonly lately: {
    readonly entries: number;
    readonly ms: number;
    readonly slowestMs: number | null;
  };
  /** The search covered all entries down to this index. */
  readonly lookedTo: number;
}
