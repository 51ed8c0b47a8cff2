/** What TGCACHE SHARD STATUS and the HTTP API report about all shards. */

/** Ranges of hash slots, each with its first and its last slot. */
export type SlotList = readonly (readonly number[])[];

/** The phases of a migration step, in order. Commands only have to wait during the last one. */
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
  /** The phase of the current step. Absent if no step is running. */
  readonly phase?: StepPhase;
  /** Why the migration failed, or what it is waiting for. Otherwise empty. */
  readonly message: string;
  /** When the migration was requested and when it last made progress, as Unix times in ms. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /**
   * The size of the keys when the migration was requested, and how much of that has been copied.
   */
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
  /** True if the shard was restored from a backup, and serves nothing until it is repaired. */
  readonly isRestored: boolean;
  /**
   * How much more it can store without evicting, allowing for search indexes. Null means no limit.
   */
  readonly freeBytes?: number | null;
  /** The memory reserved for search indexes. The `maxmemory` field is the setting minus this. */
  readonly indexBytes?: number;
  /** True if it has evicted keys, and is still at least half full. */
  readonly isEvicting?: boolean;
  /** The slots that it has stopped serving, because another shard has a newer claim. */
  readonly contestedSlots?: SlotList;
  /** The ids of its running nodes whose `shard-name` is not the name of the shard. */
  readonly unnamedNodes?: readonly string[];
  /** True if it hasn't received the shared users yet. It can't take slots until it has. */
  readonly awaitsUsers?: boolean;
  /**
   * The IDs of the other shards it knows, including a removed one that still owes it a step's
   * outcome.
   */
  readonly knows: readonly string[];
  /** The migrations from this shard, oldest first. */
  readonly moves: readonly MoveStatus[];
}

export interface ShardNodeStatus {
  readonly id: string;
  /** The id in CLUSTER NODES and CLUSTER MIGRATESLOTS. */
  readonly redisId: string;
  /** The HOST:PORT addresses for Redis clients, Redis clients with TLS, and HTTP. */
  readonly address: string;
  readonly tlsAddress: string | null;
  readonly httpAddress: string | null;
  readonly connected: boolean;
}

export interface ShardStatus {
  readonly id: string;
  readonly name: string;
  /** The slots that the shard reports, or its last known slots if it didn't answer. */
  readonly slots: SlotList;
  /** The last known leader comes first. */
  readonly nodes: readonly ShardNodeStatus[];
  /** A removed shard is only listed if it is the one that was asked. */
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
  /** Sorted by name. */
  readonly shards: readonly ShardStatus[];
  /** The slots of shards that do not answer, have no leader, or need a repair. */
  readonly unservedSlots: SlotList;
  /** The slots that more than one shard claims. They need a repair. */
  readonly contestedSlots: SlotList;
  /** The users that are missing from a shard, or whose rules or passwords differ between shards. */
  readonly differentUsers: readonly string[];
  /** The function libraries that are missing from a shard, or whose code differs between shards. */
  readonly differentLibraries: readonly string[];
  /** The settings that differ between shards, among those that a new shard copies. */
  readonly differentSettings: readonly string[];
}
