/** What TGCACHE SHARD STATUS and the HTTP API report about all shards. */

/** Ranges of hash slots, each with its first and its last slot. */
export type SlotList = readonly (readonly number[])[];

/** The phases of a step of a move, in their order. Commands wait only in the last one. */
export type StepPhase =
  | 'announcing'
  | 'awaiting-deletion'
  | 'copying'
  | 'awaiting-jobs'
  | 'handing-over';

export interface MoveStatus {
  readonly name: string;
  /** The names of the source and the target. */
  readonly from: string;
  readonly to: string;
  readonly slots: SlotList;
  /** The slots that are still at the source. */
  readonly left: SlotList;
  readonly state: 'running' | 'success' | 'cancelled' | 'failed';
  /** The phase of its running step. Absent if it has none. */
  readonly phase?: StepPhase;
  /** Why it has failed, or what it waits for. Otherwise empty. */
  readonly message: string;
  /** Unix time in ms of the order, and of the last progress. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** Size of the keys at the time of the order, and how much of that is copied. */
  readonly bytes: number;
  readonly copiedBytes: number;
}

/** What a shard reports about itself. Older releases leave out the optional fields. */
export interface ShardReport {
  readonly slots: SlotList;
  readonly keys: number;
  readonly usedBytes: number;
  /** 0 means no limit. */
  readonly maxmemory: number;
  /** True if it serves nothing until it is repaired. */
  readonly isRestored: boolean;
  /** What more it can take without evicting, after its search indexes. Null means no limit. */
  readonly freeBytes?: number | null;
  /** The part of the setting that is reserved for search indexes. `maxmemory` is the rest. */
  readonly indexBytes?: number;
  /** True if it has evicted keys, and is still at least half full. */
  readonly isEvicting?: boolean;
  /** The slots that it has stopped serving, because another shard has a newer claim. */
  readonly contestedSlots?: SlotList;
  /** The ids of its running nodes whose `shard-name` is not the name of the shard. */
  readonly unnamedNodes?: readonly string[];
  /** True if it has not got the shared users yet. It takes no slots until then. */
  readonly awaitsUsers?: boolean;
  /** The ids of the other shards that it knows, and of a removed one whose answer it awaits. */
  readonly knows: readonly string[];
  /** The moves from this shard, from the oldest on. */
  readonly moves: readonly MoveStatus[];
}

export interface ShardNodeStatus {
  readonly id: string;
  /** The id in CLUSTER NODES and CLUSTER MIGRATESLOTS. */
  readonly redisId: string;
  /** HOST:PORT for Redis clients, for those with TLS, and for HTTP. */
  readonly address: string;
  readonly tlsAddress: string | null;
  readonly httpAddress: string | null;
  readonly connected: boolean;
}

export interface ShardStatus {
  readonly id: string;
  readonly name: string;
  /** Its own report of its slots, or else what was last heard. */
  readonly slots: SlotList;
  /** The last known leader comes first. */
  readonly nodes: readonly ShardNodeStatus[];
  /** Only the shard that was asked is listed after its removal. */
  readonly isRemoved: boolean;
  /** Null if the shard has not answered. `error` then says why. */
  readonly report: ShardReport | null;
  readonly error: string | null;
}

export interface ShardsStatus {
  /** The id of the shard that was asked. */
  readonly self: string;
  /** True if a change of users, tokens or settings at any node reaches all shards. */
  readonly sharesUsers: boolean;
  /** The name of the shard that orders these changes, or null. */
  readonly orderingShard: string | null;
  /** The users that `shard block` has locked out. */
  readonly blockedUsers: readonly string[];
  /** In the order of their names. */
  readonly shards: readonly ShardStatus[];
  /** The slots of shards that do not answer, have no leader, or need a repair. */
  readonly unservedSlots: SlotList;
  /** The slots that more than one shard claims. They need a repair. */
  readonly contestedSlots: SlotList;
  /** The users that are missing in a shard, or have other rules or passwords there. */
  readonly differentUsers: readonly string[];
  /** The libraries of functions that are missing in a shard, or have other code there. */
  readonly differentLibraries: readonly string[];
  /** Those of the settings that a new shard copies whose values differ. */
  readonly differentSettings: readonly string[];
}
