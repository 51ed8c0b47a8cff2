/**
 * The calling conventions of Keyv 6. It normally wraps a store in a bridge that passes TTLs. If the
 * store's capabilities include `expires`, Keyv calls it directly and passes timestamps instead.
 */

interface Store {
  set(key: string, value: string, ttl?: number | string): Promise<unknown>;
  deleteMany(keys: readonly string[]): Promise<unknown>;
}

/** Stores several keys. */
export type SetMany = <Result = boolean[]>(
  entries: readonly { key: string; value: string; ttl?: number | string }[],
) => Promise<Result>;

/**
 * `set` may get either a TTL or a timestamp. A number counts as a timestamp unless it would be more
 * than this far in the past.
 */
const pastMsMax = 86_400_000;

export const directCapabilities = { expires: true };

export function createSetMany(store: Store): SetMany {
  return async <Result>(entries: readonly (Parameters<SetMany>[0][0] & { expires?: number })[]) => {
    await Promise.all(
      entries.map(({ key, value, ttl, expires }) =>
        store.set(key, value, expires === undefined ? ttl : ttlUntil(expires)),
      ),
    );
    return entries.map(() => true) as Result;
  };
}

/**
 * Adapts a store's `set` and `deleteMany` to Keyv 6's direct calls, which expect `true` from `set`
 * and one boolean per key from `deleteMany`. The adapted methods still work if Keyv wraps the store
 * in its bridge, which accepts those results too.
 */
export function acceptDirectCalls(store: Store): void {
  const { set, deleteMany } = Object.getPrototypeOf(store) as Store;
  store.set = async (key, value, time) => {
    const isTimestamp = typeof time === 'number' && time > Date.now() - pastMsMax;
    await set.call(store, key, value, isTimestamp ? ttlUntil(time) : time);
    return true;
  };
  store.deleteMany = async (keys) => {
    const hasDeleted = await deleteMany.call(store, keys);
    return keys.map(() => hasDeleted);
  };
}

/**
 * Converts a timestamp to a TTL. A TTL of 0 would mean that the key doesn't expire, so a timestamp
 * of exactly now gives -1, as if it had just passed.
 */
function ttlUntil(expiresAtMs: number): number {
  return expiresAtMs - Date.now() || -1;
}
