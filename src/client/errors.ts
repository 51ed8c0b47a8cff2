/**
 * The errors of the library. Errors of the cluster, such as `NOPERM`, keep the class of the client.
 */

/**
 * Identifies the kind of an error:
 * - `CLOSED`: the cache, replica or lock manager was closed.
 * - `CONFLICT`: other clients changed the value during each attempt to update it.
 * - `LOAD_TIMEOUT`: a loader took longer than `hardTimeout`.
 * - `LOCKED`: another process held the lock for longer than `wait`.
 * - `LOCK_LOST`: the lock has expired before it was released.
 * - `LOGIN`: the cluster refused the user name or password.
 * - `NOT_READY`: the replica does not have all keys yet.
 * - `QUEUE_FULL`: more than `commandsQueueMaxLength` commands wait for an answer.
 * - `TIMEOUT`: the command was not executed within its time limit, and will not be.
 * - `TOO_LARGE`: the keys of a replica take more than `maxBytes`.
 * - `UNCERTAIN`: the command was executed once or not at all, see `UncertainError`.
 * - `UNPROVEN`: a cache with a `source` may lack changes of its database.
 * - `UNREACHABLE`: no node answers.
 * - `UNREADABLE`: the codec cannot read a value.
 * - `UNSUPPORTED`: the server or the package `redis` lacks what is needed.
 * - `WRITTEN`: a write succeeded, but it is not known whether the replica shows it yet.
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

/** An error of the library. Its `code` tells what happened, also across copies of the package. */
export class TgcacheError extends Error {
  /** The name of the class. */
  override readonly name: string = 'TgcacheError';

  constructor(
    /** The kind of the error. */
    readonly code: ErrorCode,
    message: string,
    cause?: unknown,
  ) {
    super(message, cause === undefined ? {} : { cause });
  }
}

/** Errors with a class of node-redis, such as `TimeoutError`, are also a `TgcacheError`. */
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
