/** What TGCACHE SHARD STATUS and the HTTP API report about all shards. */

/** Ranges of hash slots, each with its first and its last slot. */
export type SlotList = readonly (readonly number[])[];

export interface MoveStatus {
  readonly name: string;
  /** The names of the source and the target. */
  readonly from: string;
  readonly to: string;
  readonly slots: SlotList;
  /** The slots that are still at the source. */
  readonly left: SlotList;
  readonly state: 'running' | 'success' | 'cancelled' | 'failed';
  /** Why it has failed, or what it waits for. Otherwise empty. */
  readonly message: string;
  /** Unix time in ms of the order, and of the last progress. */
  readonly createdMs: number;
  readonly updatedMs: number;
  /** Size of the keys at the time of the order, and how much of that is copied. */
  readonly bytes: number;
  readonly copiedBytes: number;
}

/** What a shard reports about itself. */
export interface ShardReport {
  readonly slots: SlotList;
  readonly keys: number;
  readonly usedBytes: number;
  /** 0 means no limit. */
  readonly maxmemory: number;
  /** True if it serves nothing until it is repaired. */
  readonly isRestored: boolean;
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
  /** In the order of their names. */
  readonly shards: readonly ShardStatus[];
  /** The slots of shards that do not answer, have no leader, or need a repair. */
  readonly unservedSlots: SlotList;
  /** The users that are missing in a shard, or have other rules or passwords there. */
  readonly differentUsers: readonly string[];
}
