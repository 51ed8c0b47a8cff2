/** The JSON of /v1/key-facts/{key}: details of a key other than its value. */
import type { KeyRow } from '../../http/shapes/keys.js';

export interface KeyFacts extends KeyRow {
  /** The last change, or null if this node does not know it or the user may not run WATCH. */
  readonly changed: {
    readonly agoMs: number;
    /** The approximate index of the log entry. */
    readonly entry: number;
  } | null;
  /** Recent uses from 0 to 3, or null if the eviction policy does not count them. */
  readonly uses: number | null;
  /** The used share of `maxmemory` or `maxkeys`, whichever is greater. Null if neither is set. */
  readonly limitUsed?: number | null;
  /**
   * The number of clients that track the key with CLIENT TRACKING, or null if it is not known.
   * Nodes can't see which keys the Node.js library's near caches hold.
   */
  readonly holders: number | null;
  /** The number of clients that wait for the key, or null if it is not known. */
  readonly waiting: number | null;
  /**
   * Why the key is never evicted: clients have waited for it, `keep-prefixes` names it, it is a
   * stream with groups, or it was set with NOEVICT. Null if it may be evicted.
   */
  readonly kept: 'waited-for' | 'prefix' | 'groups' | 'noevict' | null;
  /** The name of the shard that has the key. Missing if the cluster is no shard. */
  readonly shard?: string;
}
