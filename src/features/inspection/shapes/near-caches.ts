/** The JSON of /v1/near-caches. */
export interface NearCaches {
  /** The application with the most keys comes first. */
  readonly applications: readonly NearApplication[];
  /** Members that did not answer. Their clients are missing. */
  readonly silent: readonly string[];
}

/**
 * Clients with the same name that keep keys in a near cache. Keys and prefixes are percent-encoded.
 */
export interface NearApplication {
  /** The name from CLIENT SETNAME. Without one it is the client library, which may be empty. */
  readonly name: string;
  /** Clients without a name are grouped by this address. */
  readonly address: string | null;
  /** The approximate number of processes. One process may have several clients. */
  readonly instances: number;
  /** Some of the addresses. */
  readonly addresses: readonly string[];
  /** The nodes to which the clients are connected. */
  readonly nodes: readonly string[];
  /** The number of keys that the instances may hold. Each instance counts. */
  readonly keys: number;
  /** Whether `keys` is an estimate, because not all keys were counted. */
  readonly isAbout: boolean;
  /** The keys that the user may read, grouped by the first part of their names. */
  readonly folders: readonly { readonly folder: string; readonly keys: number }[];
  /** The application is notified of all changes under these prefixes, whichever keys it holds. */
  readonly prefixes: readonly string[];
  /** The number of keys of which the application was notified. */
  readonly told: number;
  /** The newest notification comes first. */
  readonly lastTold: readonly ToldKey[];
  /** Memory of the near caches, or null if the application does not report it. */
  readonly bytes: number | null;
  /** Versions of the client libraries, if they report them. */
  readonly versions: readonly string[];
  /** Whether any of the clients loads the keys first and then follows the changes. */
  readonly fills: boolean;
  /**
   * How far the near cache is behind the log. 0 means that it has received every change. Null if it
   * is still loading or tracks single keys.
   */
  readonly behindMs: number | null;
  /** Reads as reported by the application, or null if it does not report them. */
  readonly reads: NearReads | null;
}

export interface ToldKey {
  /** Null means all keys. */
  readonly key: string | null;
  /**
   * `forgotten` means that the node no longer tracks the key, for example for lack of memory. Null
   * if the reason is not known.
   */
  readonly why: 'changed' | 'deleted' | 'expired' | 'evicted' | 'flushed' | 'forgotten' | null;
  /** Unix time in ms. */
  readonly timeMs: number;
}

export interface NearReads {
  readonly perSecond: number;
  /** The share of reads that the near cache answered, from 0 to 1. */
  readonly nearShare: number;
  /** Time from a change until the application has received it, or null if it does not report it. */
  readonly lagMs: number | null;
}
