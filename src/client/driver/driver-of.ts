/**
 * Chooses the driver for the application's Redis client, by duck typing rather than by its class.
 */
import { checkBoolean } from '../option-checks.js';
import type { Driver } from './driver.js';
import { ioredisClient, ioredisCluster } from './ioredis.js';
import {
  nodeRedisClient,
  nodeRedisCluster,
  nodeRedisPool,
  nodeRedisSentinel,
} from './node-redis.js';

/**
 * A client from this package's `connect()`, from node-redis (`createClient`, `createClientPool`,
 * `createCluster` or `createSentinel`) or from ioredis (`Redis` or `Cluster`).
 */
export interface RedisClient {
  /** Sends an arbitrary command. Both node-redis and ioredis clients have this method. */
  sendCommand(...args: never[]): unknown;
}

/** Options shared by everything that stores keys through a client. */
export interface KeyPrefixOptions {
  /**
   * Whether to prepend the `keyPrefix` of a node-redis or `connect()` client to keys. All processes
   * that share the keys must use the same value. It is required if the client has such a prefix.
   * An ioredis client's prefix is always used. Defaults to none.
   */
  readonly useClientPrefix?: boolean;
}

type Make = (client: never) => Driver;

/** The first kind whose members all exist is used, so specific kinds come before general ones. */
const kinds: readonly [members: readonly string[], make: Make][] = [
  [['callBuffer', 'nodes'], ioredisCluster],
  [['callBuffer', 'duplicate'], ioredisClient],
  [['sendCommand', 'nodeClient', 'masters'], nodeRedisCluster],
  [['sendCommand', 'getMasterNode', '_execute'], nodeRedisSentinel],
  [['sendCommand', 'execute', 'totalClients'], nodeRedisPool],
  // Requiring `destroy` rules out node-redis 4, which is not supported.
  [['sendCommand', 'duplicate', 'isOpen', 'destroy'], nodeRedisClient],
];

export function driverOf(client: RedisClient, options?: KeyPrefixOptions): Driver {
  if (typeof client === 'object' && client !== null) {
    const kind = kinds.find(([members]) => members.every((member) => member in client));
    if (kind !== undefined)
      return withKeyPrefix(kind[1](client as never), options?.useClientPrefix);
  }
  throw new TypeError(
    'this is not a client of node-redis (version 5 or later) or ioredis (5 or later): ' +
      'pass the result of connect(), createClient(), createCluster() or new Redis()',
  );
}

/**
 * Applies the client's key prefix if asked to. Neither default would be safe. Ignoring the prefix
 * gives one tenant another's values, and applying it gives a lock two holders while other processes
 * still ignore it.
 */
function withKeyPrefix(driver: Driver, isUsed: boolean | undefined): Driver {
  const { optionalKeyPrefix: prefix } = driver;
  if (isUsed !== undefined) checkBoolean(isUsed, 'useClientPrefix');
  if (prefix === undefined || isUsed === false) return driver;
  if (isUsed === undefined) {
    throw new TypeError(
      `the client has the keyPrefix '${prefix}': set useClientPrefix: true to apply it, which ` +
        'all processes must do at the same time, or useClientPrefix: false to ignore it',
    );
  }
  if (!Buffer.from(String(prefix)).equals(Buffer.from(prefix)))
    throw new TypeError('useClientPrefix: keyPrefix must be UTF-8');
  return Object.assign(driver, { keyPrefix: String(prefix) });
}
