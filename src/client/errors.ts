/**
 * The library's errors. Errors from the cluster, such as `NOPERM`, keep the Redis client's class.
 */

/**
 * The `code` of a `TgcacheError`:
 *
 * - `CLOSED`: the cache, replica or lock manager was closed.
 * - `CONFLICT`: other clients changed the value or its tags during every attempt to write it.
 * - `LOAD_TIMEOUT`: a loader took longer than `hardTimeout`.
 * - `LOCKED`: another process held the lock for longer than `wait`.
 * - `LOCK_LOST`: the lock expired before it was released, or its cluster was replaced.
 * - `LOGIN`: the cluster rejected the user name or password.
 * - `NOT_READY`: the replica hasn't loaded all of its keys yet.
 * - `QUEUE_FULL`: too many commands are waiting for a reply, or invalidations for a retry.
 * - `TIMEOUT`: the command timed out. It was not executed and never will be.
 * - `TOO_LARGE`: a replica's data exceeds `maxBytes`.
 * - `UNCERTAIN`: the command was executed either once or not at all; see `UncertainError`.
 * - `UNPROVEN`: a cache with a `source` may be missing changes from its database.
 * - `UNREACHABLE`: none of the nodes is responding.
 * - `UNREADABLE`: the codec can't decode a value.
 * - `UNSUPPORTED`: the server or the `redis` package doesn't support the operation.
 * - `WRITTEN`: a write succeeded, but may not be visible in the replica yet.
 */
export type ErrorCode =
  | 'CLOSED'
  | 'CONFLICT'
  | 'LOAD_TIMEOUT'
  | 'LOCKED'
  | 'LOCK_LOST'
  | 'LOGIN'
  | 'NOT_READY'
  | 'QUEUE_FULL'
  | 'TIMEOUT'
  | 'TOO_LARGE'
  | 'UNCERTAIN'
  | 'UNPROVEN'
  | 'UNREACHABLE'
  | 'UNREADABLE'
  | 'UNSUPPORTED'
  | 'WRITTEN';

/** Marks the errors of the library, also across copies of the package. */
const isOurs = Symbol.for('tgcache.error');

/**
 * An error raised by the library. Check `code` to find out what happened, which works even if
 * several copies of the package are loaded.
 */
export class TgcacheError extends Error {
  /** The name of the error class. */
  override readonly name: string = 'TgcacheError';

  constructor(
    /** The kind of error. */
    readonly code: ErrorCode,
    message: string,
    cause?: unknown,
  ) {
    super(message, cause === undefined ? {} : { cause });
  }
}

/**
 * Makes `instanceof TgcacheError` true for any error with the `isOurs` mark, including node-redis
 * errors that withCode() has marked.
 */
Object.defineProperty(TgcacheError, Symbol.hasInstance, {
  value(this: unknown, value: unknown): boolean {
    if (this === TgcacheError) return value instanceof Error && isOurs in value;
    return Function.prototype[Symbol.hasInstance].call(this, value);
  },
});
Object.defineProperty(TgcacheError.prototype, isOurs, { value: true });

/**
 * Gives an error of another package a name and a code. It is then an instance of its own class and
 * of `TgcacheError`.
 */
export function withCode<E extends Error>(error: E, name: string, code: ErrorCode): E {
  Object.defineProperty(error, isOurs, { value: true });
  return Object.assign(error, { name, code });
}
