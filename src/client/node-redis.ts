/**
 * Loads the package redis, which is optional: applications that use ioredis need it only for
 * `connect`. So it is loaded when `connect` is called. If it is not installed, its types are `any`.
 */

/** biome-ignore lint/suspicious/noTsIgnore: an error only where the package is not installed. */
/** @ts-ignore */
import type * as redis from 'redis';
import { TgcacheError } from './errors.js';

export type { redis };

/** Ends a client. Older versions throw if the client was never connected or has already ended. */
export function discard(client: { destroy(): void }): void {
  try {
    client.destroy();
  } catch (error) {
    if ((error as Error).message !== 'The client is closed') throw error;
  }
}

export function loadNodeRedis(): typeof redis {
  const needed = 'connect() needs version 5.8 or later of the redis package: npm install redis@6';
  let loaded: typeof redis;
  try {
    loaded = require('redis') as typeof redis;
  } catch (cause) {
    throw new TgcacheError('UNSUPPORTED', needed, cause);
  }
  // Version 4 has no pools.
  if (typeof loaded.createClientPool !== 'function') throw new TgcacheError('UNSUPPORTED', needed);
  return loaded;
}
