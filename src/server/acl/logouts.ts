/**
 * Browser logins that ended before they expired. They are stored as shared settings in the log, so
 * that no node accepts a copy of the cookie. Each entry is removed when the cookie would have
 * expired.
 */
import { createHash } from 'node:crypto';
import type { SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import { serverLimits } from '../limits.js';

/** How long a browser login is valid. */
export const cookieLoginMs = 12 * 3_600_000;

const prefix = 'logout:';
/**
 * The prefix for logouts from other shards. We need those too, because another shard may have
 * forwarded HTTP requests for that login, or started bulk jobs here, which must then be stopped.
 */
const shardPrefix = 'shard-logout:';

/**
 * Returns the ID under which a logout is stored. `secret` is either a cookie's seal (its signature)
 * or the key that signs all cookies. The ID is a hash, so it can't be used to log in.
 */
export function logoutId(secret: string): string {
  return createHash('sha256').update(secret).digest('hex').slice(0, 32);
}

export class Logouts {
  /** Propagates logouts to the other shards. Set by the feature that implements this. */
  spread: (() => Promise<void>) | null = null;

  constructor(
    private readonly settings: Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>,
  ) {}

  has(id: string): boolean {
    return [prefix, shardPrefix].some((each) => this.settings.clusterSetting(each + id) !== null);
  }

  /** The id and the expiry of each logout in this cluster. */
  get own(): SettingPairs {
    return this.settings
      .clusterSettings(prefix)
      .map(([name, until]) => [name.slice(prefix.length), until]);
  }

  /**
   * Returns the settings changes that record another shard's logouts. If there are too many, the
   * oldest logouts from other shards are dropped. That is safe because the requests and jobs that
   * those logins had running here have already been stopped, and the shard that issued their
   * cookies refuses new ones.
   */
  addOfShard(logouts: SettingPairs, nowMs: number): SettingPairs {
    const added = logouts.filter(([id, until]) => Number(until) >= nowMs && !this.has(id));
    const recorded = [...this.settings.clusterSettings(shardPrefix)].sort(
      (a, b) => Number(b[1]) - Number(a[1]),
    );
    const space = serverLimits.logoutsMax - added.length;
    const gone = recorded.filter(([, until], nth) => nth >= space || Number(until) < nowMs);
    return [
      ...gone.map(([name]) => [name, ''] as const),
      ...added.map(([id, until]) => [shardPrefix + id, until] as const),
    ];
  }

  /**
   * Returns the settings changes that record a logout. If there are too many logouts to store, it
   * removes the key that signs all cookies instead, which ends every browser login. `keySetting` is
   * the name of the shared setting that holds that key, and `untilMs` is when the cookie expires.
   */
  add(seal: string, untilMs: number, nowMs: number, keySetting: string): SettingPairs {
    const recorded = this.settings.clusterSettings(prefix);
    const isFull =
      recorded.filter(([, until]) => Number(until) >= nowMs).length >= serverLimits.logoutsMax;
    const gone = recorded.filter(([, until]) => isFull || Number(until) < nowMs);
    const forgotten = gone.map(([name]) => [name, ''] as const);
    if (!isFull) return [...forgotten, [prefix + logoutId(seal), String(untilMs)]];
    // Record the key itself as logged out, which is how other shards learn that all of its logins
    // have ended.
    const ofKey = prefix + logoutId(this.settings.clusterSetting(keySetting) ?? '');
    return [...forgotten, [keySetting, ''], [ofKey, String(nowMs + cookieLoginMs)]];
  }
}
