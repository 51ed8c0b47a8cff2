/** The client library: everything that `import ... from 'tgcache'` exports. */

export { type AnyCodec, type Codec, codecs, type Packer } from './codecs.js';
export type { CompressionOptions } from './compression.js';
export { type ConnectOptions, connect } from './connect/connect.js';
export { UncertainError } from './connect/outcome.js';
export type { RedisClient } from './driver/driver-of.js';
export type { Duration } from './duration.js';
export { type ErrorCode, TgcacheError } from './errors.js';
export { type KeyvStore, keyvStore } from './keyv/keyv-store.js';
export type { KeyvStoreOptions } from './keyv/options.js';
export type { Lock } from './locks/lock.js';
export { type AcquireOptions, type Locks, type LocksOptions, locks } from './locks/locks.js';
export {
  type NearCache,
  type NearCacheEvents,
  type NearCacheStats,
  nearCache,
} from './near/near-cache.js';
export type { LoadOptions, NearCacheOptions, WhenDisconnected } from './near/options.js';
export {
  type PostgresPool,
  type PostgresSource,
  postgres,
  postgresSql,
  type WatchOptions,
} from './postgres/postgres.js';
export {
  type RateLimit,
  type RateLimitOptions,
  type RateLimitResult,
  rateLimit,
} from './rate-limit.js';
export {
  type Replica,
  type ReplicaEvents,
  type ReplicaOptions,
  replica,
} from './replica/replica.js';
export type { ReplicaChange } from './replica/state.js';
export type { SourceStats } from './source/agreement.js';
export type { EntryOptions } from './writes.js';
