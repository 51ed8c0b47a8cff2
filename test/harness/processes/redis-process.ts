/** A redis-server with an empty keyspace on a free port, the oracle of the differential test. */

import { execFileSync } from 'node:child_process';
import { type RedisServer, startRedisServer } from './shared/redis-server.js';
import { needs, redis8, valkey9 } from './tools.js';

export function redisVersion(): string {
  needs('redis-server');
  return /v=(\S+)/.exec(execFileSync('redis-server', ['--version'], { encoding: 'utf8' }))![1]!;
}

/** Without compression, DUMP returns the same bytes as it does in tgcache. */
const flags = ['--rdbcompression', 'no', '--save', '', '--appendonly', 'no'];

export type RedisProcess = RedisServer;
export const RedisProcess = {
  /** Starts the redis-server in PATH, by default on a free port. */
  start(more: readonly string[] = [], port?: number): Promise<RedisProcess> {
    needs('redis-server');
    return startRedisServer([...flags, ...more], { port });
  },

  /** Starts Redis 8.8. */
  startNewest(more: readonly string[] = []): Promise<RedisProcess> {
    needs('redis-8');
    return startRedisServer([...flags, ...more], { program: redis8 });
  },

  /** Starts Valkey 9.1. */
  startValkey(more: readonly string[] = []): Promise<RedisProcess> {
    needs('valkey-9');
    return startRedisServer([...flags, ...more], { program: valkey9 });
  },
};
