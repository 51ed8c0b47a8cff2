/** The response of /v1/shard-names. */

/** The names of the shards. */
export interface ShardNames {
  /** The name of the responding node's shard, or null if its cluster isn't a shard. */
  readonly own: string | null;
  readonly all: readonly string[];
  /** True if this node forwards requests to the other shards, which requires shared users. */
  readonly reachesAll: boolean;
}
