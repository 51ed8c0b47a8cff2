/**
 * The scripts behind a lock and its wait queue (the *line*). Releasing a lock hands it directly to
 * the first waiter, so a later arrival can't jump the queue. Each step is one script, so it is
 * atomic. A user who may not run scripts doesn't use the line, but can't get in during a handover
 * either, because the lock's key is overwritten rather than deleted.
 */
import { elapsedMs } from '../clock.js';
import { isPermissionDenied } from '../connect/outcome.js';
import type { Command } from '../driver/driver.js';
import type { Keyspace } from '../keyspace.js';
import { Script } from '../script.js';

/**
 * Unless it is renewed, a position in line expires after the lock's TTL, clamped to these limits.
 * All of a crashed process's positions expire within that time, so however many it had, they block
 * other waiters for about as long as one crashed holder would.
 */
const positionTtlMs = { min: 1000, max: 15_000 };
/** A position in line is renewed this many times within its TTL. */
const renewalsPerTtl = 3;
/**
 * A waiter must claim a lock that was handed to it within this time, and before its position would
 * have expired. Otherwise the lock is free again.
 */
const takeMs = 2000;

/**
 * KEYS are the lock, the line, and the prefix of the keys that show that a waiter is still alive.
 * ARGV[1] is the caller's ID. The scripts also run when memory is full, because the application may
 * need a lock in order to clean up.
 */
const shared = `#!lua flags=allow-oom
local lock, line, waits, own = KEYS[1], KEYS[2], KEYS[3], ARGV[1]
local function hold(id, ms)
  redis.call('SET', lock, id, 'PX', ms, 'NOEVICT')
end
local function leave(id)
  redis.call('ZREM', line, id)
  redis.call('DEL', waits .. id)
end
-- Gives the lock to the first one in line whose process still waits, and returns its ID.
local function pass()
  while true do
    local id = redis.call('ZRANGE', line, 0, 0)[1]
    if not id then return nil end
    local left = redis.call('PTTL', waits .. id)
    leave(id)
    if left > 0 then
      hold(id, math.min(left, ${takeMs}))
      return id
    end
  end
end
`;

/**
 * ARGV[2] is the lock's TTL in ms. ARGV[3] is the TTL of the caller's position in line if the lock
 * is taken, or 0 if the caller doesn't want to wait.
 */
const takeScript = new Script(`${shared}
local holder = redis.call('GET', lock) or pass() or own
if holder == own then
  hold(own, ARGV[2])
  leave(own)
  return 1
end
if ARGV[3] ~= '0' then
  if not redis.call('ZSCORE', line, own) then
    local last = redis.call('ZRANGE', line, -1, -1, 'WITHSCORES')[2] or 0
    redis.call('ZADD', line, last + 1, own)
  end
  redis.call('PEXPIRE', line, ${positionTtlMs.max})
  redis.call('SET', waits .. own, '', 'PX', ARGV[3])
end
return 0`);

const renewScript = new Script(`${shared}
if redis.call('GET', lock) ~= own then return 0 end
hold(own, ARGV[2])
return 1`);

const releaseScript = new Script(`${shared}
leave(own)
if redis.call('GET', lock) ~= own then return 0 end
if not pass() then redis.call('DEL', lock) end
return 1`);

export class LockLine {
  private readonly key: string;
  private readonly ttl: string;
  private readonly positionTtlMs: number;
  /** When this caller last asked to join the line or to keep its position. */
  private stayedAtMs = Number.NEGATIVE_INFINITY;
  /** True if the cluster may have a position in line or the lock for this process. */
  private isKnown = false;

  constructor(
    private readonly keyspace: Keyspace,
    private readonly name: string,
    /** What the key of the lock contains while this process holds it. */
    private readonly id: string,
    ttlMs: number,
  ) {
    this.key = keyspace.fullKey(name);
    this.ttl = String(ttlMs);
    this.positionTtlMs = Math.min(Math.max(ttlMs, positionTtlMs.min), positionTtlMs.max);
  }

  /** The time in ms until this process must call `take` again to keep its position in line. */
  get dueInMs(): number {
    return this.stayedAtMs + this.positionTtlMs / renewalsPerTtl - elapsedMs();
  }

  /**
   * Takes the lock if it was handed to this caller, or if it is free and nobody is ahead in line.
   * Otherwise it returns false, and joins the line if `waits` is true.
   */
  async take(waits: boolean): Promise<boolean> {
    this.isKnown = true;
    if (waits) this.stayedAtMs = elapsedMs();
    const alone = ['SET', this.key, this.id, 'NX', 'PX', this.ttl, 'NOEVICT'];
    const isTaken = await this.run(
      takeScript,
      [this.ttl, String(waits ? this.positionTtlMs : 0)],
      alone,
    );
    if (!isTaken && !waits) this.isKnown = false;
    return isTaken;
  }

  /** Sets the TTL of the lock again. Returns false if this process does not hold it. */
  renew(): Promise<boolean> {
    const alone = ['SET', this.key, this.id, 'IFEQ', this.id, 'PX', this.ttl, 'NOEVICT'];
    return this.run(renewScript, [this.ttl], alone);
  }

  /**
   * Gives the lock to the first one in line, or deletes it if there is none. Returns false if this
   * process did not hold it.
   */
  release(): Promise<boolean> {
    return this.run(releaseScript, [], ['DELEX', this.key, 'IFEQ', this.id]);
  }

  /** Leaves the line. If the lock was given to this process just now, the next one gets it. */
  async giveUp(): Promise<void> {
    if (this.isKnown) await this.release();
  }

  /**
   * Runs a script, and returns whether it succeeded. A user may lack the ACL permissions for
   * scripts or sorted sets. In that case, this sends `alone`, a plain command that takes, renews or
   * releases the lock without using the line.
   */
  private async run(script: Script, args: readonly string[], alone: Command): Promise<boolean> {
    const keys = [this.name, `\0line:${this.name}`, `\0waits:${this.name}:`];
    try {
      return Number(await script.run(this.keyspace, keys, [this.id, ...args])) === 1;
    } catch (error) {
      if (!isPermissionDenied(error) && !isRefusedInScript(error)) throw error;
      // SET replies null and DELEX replies 0 if the condition is not met.
      const reply = await this.keyspace.write(alone);
      return reply !== null && Number(reply) !== 0;
    }
  }
}

function isRefusedInScript(error: unknown): boolean {
  return error instanceof Error && error.message.startsWith('ERR The user executing the script ');
}
