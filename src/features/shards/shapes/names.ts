/** The JSON of /v1/shard-names. */
export interface ShardNames {
  /** The name of the responding node's shard, or null if its cluster isn't a shard. */
  readonly own: string | null;
  readonly all: readonly string[];
  /** True if this node forwards requests to the other shards, which needs shared users. */
  readonly reachesAll: boolean;
}
