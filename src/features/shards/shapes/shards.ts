/** What TGCACHE SHARD STATUS and the HTTP API report about all shards. */

/** Ranges of hash slots, each as `[first, last]`. */
export type SlotList = readonly (readonly number[])[];

/**
 * A migration moves its slots in steps, and each step goes through these phases in order:
 * - `announcing`: the source tells the target which slots are coming.
 * - `awaiting-deletion`: the target still has old keys in those slots, and must delete them.
 * - `copying`: the keys are being copied.
 * - `awaiting-jobs`: the source waits for workers to receive jobs that it has handed out.
 * - `handing-over`: the slots change owner. Commands only have to wait during this phase.
 */
export type StepPhase =
  | 'announcing'
  | 'awaiting-deletion'
  | 'copying'
  | 'awaiting-jobs'
  | 'handing-over';

/** The progress of a slot migration. */
export interface MoveStatus {
  readonly name: string;
  /** The name of the source shard. */
  readonly from: string;
  /** The name of the target shard. */
  readonly to: string;
  readonly slots: SlotList;
  /** The slots that are still at the source. */
  readonly left: SlotList;
  readonly state: 'running' | 'success' | 'cancelled' | 'failed';
  /** The phase of the current step. Absent if no step is running. */
  readonly phase?: StepPhase;
  /** Why the migration failed, or what it is waiting for. Otherwise empty. */
  readonly message: string;
  /** When the migration was requested, as a Unix time in milliseconds. */
  readonly createdMs: number;
  /** When the migration last made progress, as a Unix time in milliseconds. */
  readonly updatedMs: number;
  /** The size of the keys when the migration was requested, in bytes. */
  readonly bytes: number;
  /** How much of `bytes` has been copied. */
  readonly copiedBytes: number;
}

/** What a shard reports about itself. Older releases leave out the optional fields. */
export interface ShardReport {
  readonly slots: SlotList;
  readonly keys: number;
  readonly usedBytes: number;
  /** The memory limit for keys in bytes, or 0 if there is none. */
  readonly maxmemory: number;
  /** True if the shard was restored from a backup, and serves nothing until it is repaired. */
  readonly isRestored: boolean;
  /**
   * How many more bytes the shard can store without evicting, allowing for search indexes. Null if
   * there is no limit.
   */
  readonly freeBytes?: number | null;
  /**
   * The memory reserved for search indexes, in bytes. The `maxmemory` field is the setting of that
   * name minus this amount.
   */
  readonly indexBytes?: number;
  /** True if the shard has evicted keys, and is still at least half full. */
  readonly isEvicting?: boolean;
  /**
   * The slots that the shard has stopped serving, because another shard has a newer claim to them.
   */
  readonly contestedSlots?: SlotList;
  /**
   * The IDs of the shard's running nodes that weren't started with its name in `shard-name`.
   */
  readonly unnamedNodes?: readonly string[];
  /** True if the shard hasn't received the shared users yet. It can't take slots until it has. */
  readonly awaitsUsers?: boolean;
  /**
   * The IDs of the other shards that this shard knows. A removed shard stays in the list until this
   * shard has learned the outcome of a migration step from it.
   */
  readonly knows: readonly string[];
  /** The migrations from this shard, oldest first. */
  readonly moves: readonly MoveStatus[];
}

export interface ShardNodeStatus {
  readonly id: string;
  /** The node's ID in CLUSTER NODES and CLUSTER MIGRATESLOTS. */
  readonly redisId: string;
  /** The HOST:PORT for Redis clients. */
  readonly address: string;
  /** The HOST:PORT for Redis clients that use TLS, or null. */
  readonly tlsAddress: string | null;
  /** The HOST:PORT for HTTP, or null. */
  readonly httpAddress: string | null;
  readonly connected: boolean;
}

export interface ShardStatus {
  readonly id: string;
  readonly name: string;
  /** The slots that the shard reports, or its last known slots if it didn't answer. */
  readonly slots: SlotList;
  /** The shard's nodes, starting with its last known leader. */
  readonly nodes: readonly ShardNodeStatus[];
  /**
   * True if the shard has been removed. Such a shard is only listed if it answered this request.
   */
  readonly isRemoved: boolean;
  /** What the shard reports about itself. Null if it didn't answer, and `error` then says why. */
  readonly report: ShardReport | null;
  readonly error: string | null;
}

export interface ShardsStatus {
  /** The ID of the shard that answered this request. */
  readonly self: string;
  /** True if a change to users, tokens or settings on any node reaches all shards. */
  readonly sharesUsers: boolean;
  /**
   * The name of the shard that puts changes to shared users, tokens and settings in order, or null.
   */
  readonly orderingShard: string | null;
  /** The users that `shard block` has locked out. */
  readonly blockedUsers: readonly string[];
  /** The shards, sorted by name. */
  readonly shards: readonly ShardStatus[];
  /** The slots of shards that do not answer, have no leader, or need a repair. */
  readonly unservedSlots: SlotList;
  /** The slots that more than one shard claims. They need a repair. */
  readonly contestedSlots: SlotList;
  /** The users that are missing from a shard, or whose rules or passwords differ between shards. */
  readonly differentUsers: readonly string[];
  /** The function libraries that are missing from a shard, or whose code differs between shards. */
  readonly differentLibraries: readonly string[];
  /**
   * The settings that differ between shards. Only those that all shards should have in common are
   * compared, such as `default-ttl` and `maxmemory-policy`, but not `maxmemory`.
   */
  readonly differentSettings: readonly string[];
}
