/**
 * What near caches and replicas need of a Redis client of any package. Arguments and replies are
 * bytes. Commands that are sent in one event loop iteration are sent in one pipeline.
 */
import type { ByteCount } from './byte-count.js';

export type Argument = string | Buffer;
export type Command = readonly Argument[];
export type Reply = Buffer | string | number | bigint | boolean | null | Error | readonly Reply[];

export interface Address {
  readonly host: string;
  /** The port, or 0 if only the host is known. */
  readonly port: number;
}

/**
 * A placeholder address for the node that the application's client is connected to, which may be
 * behind a Unix socket.
 */
export const ownNode: Address = { host: 'the address of the client', port: 0 };

export interface Sender {
  /** Rejects with the error of the server, or of the connection. */
  send(command: Command): Promise<Reply>;
}

/** A connection that the library has opened for itself, separate from the application's. */
export interface OwnConnection extends Sender {
  /** Closes the connection at once. Commands without an answer are rejected. */
  close(): void;
  readonly bytesRead?: ByteCount;
}

export interface Driver extends Sender {
  /** True if the client fails over by itself and never executes a write twice, like `connect()`. */
  readonly isSafe: boolean;
  /**
   * For a client from `connect()`, the object that decides whether a node belongs to our cluster.
   * Its type is `unknown` because another installed copy of this library may have created it.
   */
  readonly identity?: unknown;
  /** For a client from this copy of the library's `connect()`, its `ShardDirectory`. */
  readonly shards?: unknown;
  /** The time limit in ms that the application has set for commands, or null if it has none. */
  readonly timeoutMs: number | null;
  /** False if the application has closed the client. */
  readonly isOpen: boolean;
  /** The prefix for all keys that the library uses. `send` doesn't add it, so callers must. */
  readonly keyPrefix: string;
  /**
   * The `keyPrefix` option of a node-redis or `connect()` client, which becomes `keyPrefix` if the
   * application sets `useClientPrefix`.
   */
  readonly optionalKeyPrefix?: Argument | undefined;
  /**
   * The addresses of the nodes if the client knows them, otherwise an empty list. They may differ
   * from those that the nodes report, which need not be reachable from here.
   */
  addresses(): readonly Address[];
  /**
   * Opens a connection that does not reconnect and does not keep the process alive. Commands that
   * are sent before it is established wait for it.
   */
  open(address: Address, connectTimeoutMs: number): OwnConnection;
}

/**
 * The property that marks a client for `Driver.isSafe`. Near caches and replicas leave failover and
 * retries to such a client.
 */
export const isSafe = Symbol.for('tgcache.isSafe');
/** The property under which such a client exposes the object for `Driver.identity`. */
export const identityOfClient = Symbol.for('tgcache.identity');
/** The property for `Driver.shards`. Other copies of the library can't see it. */
export const shardsOfClient = Symbol('tgcache.shards');

/**
 * Returns the code at the beginning of an error of a server, such as `TOOOLD`, or null if the error
 * is not from a server. Errors of sockets and of this library have a member `code`.
 */
export function codeOf(error: unknown): string | null {
  const text = error instanceof Error && !('code' in error) ? error.message : '';
  return /^[A-Z]{3,}(?=$| )/.exec(text)?.[0] ?? null;
}
