/**
 * Chooses the driver for the client of the application, by the members that the client has and not
 * by its class.
 */
import { checkBoolean } from '../option-checks.js';
import { warnOfOption } from '../warnings.js';
import type { Driver } from './driver.js';
import { ioredisClient, ioredisCluster } from './ioredis.js';
import {
  nodeRedisClient,
  nodeRedisCluster,
  nodeRedisPool,
  nodeRedisSentinel,
} from './node-redis.js';

/**
 * A client of node-redis (`connect` of this package, `createClient`, `createClientPool`,
 * `createCluster`, `createSentinel`) or of ioredis (`Redis`, `Cluster`).
 */
export interface RedisClient {
  /** Sends any command. Both packages have this method. */
  sendCommand(...args: never[]): unknown;
}

/** The option of everything that stores keys through a client. */
export interface KeyPrefixOptions {
  /**
   * Whether the `keyPrefix` of a client of node-redis or `connect()` is put before the keys. All
   * processes that share the keys need the same value. The default is false, with a warning if the
   * client has one. That of ioredis is always used.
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
  // Clients of version 4 have no `destroy`.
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

/** Libraries up to 0.9.0 ignore the prefix, so using it by default would split a running fleet. */
function withKeyPrefix(driver: Driver, isUsed: boolean | undefined): Driver {
  const { ignoredKeyPrefix: prefix } = driver;
  if (isUsed !== undefined) checkBoolean(isUsed, 'useClientPrefix');
  if (prefix === undefined || isUsed === false) return driver;
  if (isUsed === undefined) {
    warnOfOption(
      `caches, replicas, locks and rate limits ignore the keyPrefix '${prefix}' of their ` +
        'client: set useClientPrefix: true in all processes at the same time, or ' +
        'useClientPrefix: false to keep using the existing keys',
    );
    return driver;
  }
  if (!Buffer.from(String(prefix)).equals(Buffer.from(prefix)))
    throw new TypeError('useClientPrefix: keyPrefix must be UTF-8');
  return Object.assign(driver, { keyPrefix: String(prefix), ignoredKeyPrefix: undefined });
}
