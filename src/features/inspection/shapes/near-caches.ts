/** The response of /v1/near-caches. */

/** The applications that keep keys in a near cache. */
export interface NearCaches {
  /** The application with the most keys comes first. */
  readonly applications: readonly NearApplication[];
  /** The nodes that didn't answer. Their clients aren't included. */
  readonly silent: readonly string[];
}

/**
 * An application: the clients with the same name that keep keys in a near cache. Keys and prefixes
 * are percent-encoded.
 */
export interface NearApplication {
  /**
   * The name from CLIENT SETNAME. Without one, this is the name of the client library, which may be
   * empty.
   */
  readonly name: string;
  /** The address by which clients without a name are grouped. Otherwise null. */
  readonly address: string | null;
  /** The approximate number of processes. One process may have several clients. */
  readonly instances: number;
  /** A sample of the clients' addresses. */
  readonly addresses: readonly string[];
  /** The nodes to which the clients are connected. */
  readonly nodes: readonly string[];
  /** The number of keys that the near caches may hold, summed over all instances. */
  readonly keys: number;
  /** True if `keys` is an estimate, because not all keys were counted. */
  readonly isAbout: boolean;
  /**
   * The number of keys by the first part of their names, for the ten largest groups. Only keys that
   * the user may read are counted.
   */
  readonly folders: readonly { readonly folder: string; readonly keys: number }[];
  /** The application is notified of all changes under these prefixes, whichever keys it holds. */
  readonly prefixes: readonly string[];
  /** The number of invalidations that were sent to the application. */
  readonly told: number;
  /** The most recent invalidations, newest first. */
  readonly lastTold: readonly ToldKey[];
  /** The memory that the near caches use, in bytes. Null if the application doesn't report it. */
  readonly bytes: number | null;
  /** The versions of the client libraries, if they report them. */
  readonly versions: readonly string[];
  /**
   * True if any of the clients is still loading the existing keys, before it follows their changes.
   */
  readonly fills: boolean;
  /**
   * How far the slowest near cache is behind the log, in milliseconds. 0 means that it has received
   * every change. Null if it is still loading the existing keys, or uses CLIENT TRACKING instead of
   * reading the change stream.
   */
  readonly behindMs: number | null;
  /** Reads as reported by the application, or null if it does not report them. */
  readonly reads: NearReads | null;
}

/** An invalidation that was sent to an application. */
export interface ToldKey {
  /** The invalidated key, or null if all keys were invalidated. */
  readonly key: string | null;
  /**
   * Why the key was invalidated, or null if that isn't known. `forgotten` means that the node
   * stopped tracking the key, for example because it was short of memory.
   */
  readonly why: 'changed' | 'deleted' | 'expired' | 'evicted' | 'flushed' | 'forgotten' | null;
  /** The time of the invalidation, as a Unix time in milliseconds. */
  readonly timeMs: number;
}

export interface NearReads {
  readonly perSecond: number;
  /** The near cache's hit ratio, from 0 to 1. */
  readonly nearShare: number;
  /**
   * The time from a change until the application receives it, in milliseconds. Null if the
   * application doesn't report it.
   */
  readonly lagMs: number | null;
}
