/**
 * The interface for a *fill*, which stores a loader's result unless its key was invalidated since
 * it was read. lookup.ts chooses between the implementations in guarded-fill.ts and leased-fill.ts.
 */

export interface FillValue<T> {
  /** The value as the codec decodes it. */
  readonly value: T;
  readonly bytes: Buffer;
  /** The TTL in the cluster, or null for no expiry. */
  readonly ttlMs: number | null;
}

/** The methods that write resolve with false if the cluster refused the write. */
export interface Fill<T> {
  /** Returns true if nothing has invalidated the read so far. */
  confirm(): Promise<boolean>;
  /** Stores a value, and caches it if the cluster has certainly accepted it. */
  storeValue(value: FillValue<T>): Promise<boolean>;
  /** Deletes the value that was read, which has these bytes. */
  deleteValue(raw: Buffer): Promise<boolean>;
  /** Stores a note that the loader found no value, for `missTtl`. */
  storeMiss(ttlMs: number): Promise<boolean>;
}
