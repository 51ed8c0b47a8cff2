/**
 * Implements `rateLimit`. Each request runs one script in the cluster, so the limit is exact across
 * all processes, even during a failover.
 */
import { CommandSender } from './command-sender.js';
import type { Driver } from './driver/driver.js';
import { driverOf, type KeyPrefixOptions, type RedisClient } from './driver/driver-of.js';
import { KnownNodes } from './driver/known-nodes.js';
import { type Duration, milliseconds } from './duration.js';
import { Keyspace } from './keyspace.js';
import { atLeast1, refuseUnknown } from './option-checks.js';
import { Script } from './script.js';

/** Options for `rateLimit()`. */
export interface RateLimitOptions extends KeyPrefixOptions {
  /** The number of requests allowed in any period of length `window`. */
  readonly limit: number;
  /** The length of the sliding window, such as `'1m'`. */
  readonly window: Duration;
  /** The prefix added to a name to form its key. Defaults to `'rate:'`. */
  readonly prefix?: string;
}

/** The rate limiter's decision for one request. */
export interface RateLimitResult {
  /** True if the request is within the limit. Denied requests don't count toward the limit. */
  readonly allowed: boolean;
  /** How many more requests would be allowed now. */
  readonly remaining: number;
  /** The time until `remaining` next increases, in milliseconds. */
  readonly resetMs: number;
  /**
   * HTTP response headers: `RateLimit-Limit`, `RateLimit-Remaining` and `RateLimit-Reset`, plus
   * `Retry-After` if the request was denied. Times are in seconds.
   */
  readonly headers: Readonly<Record<string, string>>;
}

const names: ReadonlySet<string> = new Set([
  'limit',
  'window',
  'prefix',
  'useClientPrefix',
] satisfies (keyof RateLimitOptions)[]);

/**
 * A sliding window log. For each name, a limit keeps a list of the times (in ms) of the requests
 * that it allowed, newest first. Several limits may share a name. The first to be used gets
 * KEYS[1], and reserves it in KEYS[2]. Any other limit uses its own KEYS[3] until that expires.
 *
 * ARGV holds the limit and the window in ms. The script returns whether the request is allowed (1
 * or 0), the number of requests in the window, and the time until one more is allowed. If KEYS[2]
 * was evicted, the list may be a higher limit's, so several requests may have to leave it first.
 */
const script = new Script(`
local limit, window = tonumber(ARGV[1]), tonumber(ARGV[2])
local rule = ARGV[1] .. '/' .. ARGV[2]
local isFirst = (redis.call('GET', KEYS[2]) or rule) == rule and redis.call('EXISTS', KEYS[3]) == 0
local list = isFirst and KEYS[1] or KEYS[3]
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local length = redis.call('LLEN', list)
local count, outside = 0, length
while count < outside do
  local middle = math.floor((count + outside) / 2)
  if now - redis.call('LINDEX', list, middle) < window then count = middle + 1
  else outside = middle end
end
local allowed = 0
if count < limit then
  redis.call('LPUSH', list, string.format('%d', now))
  redis.call('PEXPIRE', list, window)
  if isFirst then redis.call('SET', KEYS[2], rule, 'PX', window) end
  count, length, allowed = count + 1, length + 1, 1
end
if count < length then redis.call('LTRIM', list, 0, count - 1) end
local next = redis.call('LINDEX', list, math.min(count, limit) - 1)
return {allowed, count, next + window - now}`);

/** A sliding-window rate limiter. Create it with `rateLimit()`. */
export class RateLimit implements AsyncDisposable {
  private readonly sender: CommandSender;
  private readonly keyspace: Keyspace;
  private readonly limit: number;
  private readonly windowMs: number;

  constructor(driver: Driver, options: RateLimitOptions) {
    refuseUnknown(options, names, 'rateLimit');
    const { limit, window, prefix = 'rate:' } = options;
    this.limit = atLeast1(limit, 'limit');
    this.windowMs = milliseconds(window, 'window');
    const nodes = new KnownNodes(driver);
    this.sender = new CommandSender(driver, nodes);
    this.keyspace = new Keyspace(this.sender, driver.keyPrefix + prefix);
    void nodes.learn({ send: this.keyspace.read });
  }

  /**
   * Checks a request against the limit for `name`, such as a user ID or an IP address, and counts
   * it if it is allowed. Rejects if the cluster doesn't respond.
   */
  async request(name: string): Promise<RateLimitResult> {
    const args = [String(this.limit), String(this.windowMs)];
    // All keys begin with the name, so that a prefix in a user's permissions, or in the setting
    // that protects keys from eviction (`keep-prefixes`), covers all three.
    const keys = [name, `${name}\0first`, `${name}\0limit:${args.join('/')}`];
    const reply = (await script.run(this.keyspace, keys, args)) as readonly unknown[];
    const [allowed = 0, count = 0, resetMs = 0] = reply.map(Number);
    const remaining = Math.max(0, this.limit - count);
    const resetSeconds = String(Math.ceil(resetMs / 1000));
    return {
      allowed: allowed === 1,
      remaining,
      resetMs,
      headers: {
        'RateLimit-Limit': String(this.limit),
        'RateLimit-Remaining': String(remaining),
        'RateLimit-Reset': resetSeconds,
        ...(allowed === 1 ? {} : { 'Retry-After': resetSeconds }),
      },
    };
  }

  /** Closes the rate limiter's connections. The client stays open. */
  async close(): Promise<void> {
    this.sender.close();
  }

  /** Calls `close()`, for explicit resource management. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/**
 * Creates a rate limiter whose limit applies across all processes. `client` can come from
 * `connect()`, node-redis or ioredis, and you can keep using it for other commands.
 */
export function rateLimit(client: RedisClient, options: RateLimitOptions): RateLimit {
  return new RateLimit(driverOf(client, options), options);
}
