/** The JSON of /v1/shard-names. */
export interface ShardNames {
  /** The shard of the node that answers. Null if its cluster is no shard. */
  readonly own: string | null;
  readonly all: readonly string[];
  /** True if this node forwards requests to the other shards, which needs shared users. */
  readonly reachesAll: boolean;
}
