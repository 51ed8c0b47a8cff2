/** The response of /v1/key-facts/{key}. */
import type { KeyRow } from '../../http/shapes/keys.js';

/** Details about a key, other than its value. */
export interface KeyFacts extends KeyRow {
  /** The last change, or null if this node does not know it or the user may not run WATCH. */
  readonly changed: {
    /** The time since the change, in milliseconds. */
    readonly agoMs: number;
    /** The approximate index of the log entry. */
    readonly entry: number;
  } | null;
  /** The key's recent uses, from 0 to 3. Null if the eviction policy doesn't count uses. */
  readonly uses: number | null;
  /**
   * How full the cluster is, as a fraction of `maxmemory` or `maxkeys`, whichever fraction is
   * greater. Null if neither limit is set.
   */
  readonly limitUsed: number | null;
  /**
   * The number of clients that track the key with CLIENT TRACKING, or null if it is not known.
   * Nodes can't see which keys the Node.js library's near caches hold.
   */
  readonly holders: number | null;
  /** The number of clients that are blocked on the key, or null if it isn't known. */
  readonly waiting: number | null;
  /**
   * Why the key is protected from eviction, or null if it isn't:
   * - `waited-for`: clients have blocked on it.
   * - `prefix`: it matches `keep-prefixes`.
   * - `groups`: it is a stream with consumer groups.
   * - `noevict`: it was set with NOEVICT.
   * - `blessed`: only BLESS protects it.
   */
  readonly kept: 'waited-for' | 'prefix' | 'groups' | 'noevict' | 'blessed' | null;
  /** Whether the current policy may evict the key. */
  readonly isEvictable: boolean;
  /**
   * Whether a guarded fill or SET with RELOADABLE stored the value. Nodes before 0.16.0 don't
   * report this field.
   */
  readonly isMarkedReloadable?: boolean;
  /** Whether BLESS protects the key. Nodes before 0.16.0 don't report this field. */
  readonly isBlessed?: boolean;
  /** The name of the shard that holds the key. Absent if the cluster isn't a shard. */
  readonly shard?: string;
}
