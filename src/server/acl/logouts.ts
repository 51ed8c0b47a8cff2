/**
 * Browser logins that ended before they expired. They are stored as shared settings in the log, so
 * that no node accepts a copy of the cookie. Each entry is removed when the cookie would have
 * expired.
 */
import { createHash } from 'node:crypto';
import type { SettingPairs, SharedSettings } from '../../group/group.js';
import { serverLimits } from '../limits.js';

/** The time for which a login of a browser is valid. */
export const cookieLoginMs = 12 * 3_600_000;

const prefix = 'logout:';
/** The logouts of other shards, whose logins may have requests and jobs here. */
const shardPrefix = 'shard-logout:';

/** Returns the id of the seal of a cookie, or of the key of all seals. It logs nobody in. */
export function logoutId(secret: string): string {
  return createHash('sha256').update(secret).digest('hex').slice(0, 32);
}

export class Logouts {
  /** Takes the logouts to other shards. Set by the feature that can do so. */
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
   * Returns the settings to change for the logouts of another shard. Earlier ones make way, as they
   * have ended their work, and their own shard refuses new requests.
   */
  addOfShard(logouts: SettingPairs, nowMs: number): SettingPairs {
    const added = logouts.filter(([id, until]) => Number(until) >= nowMs && !this.has(id));
    const known = [...this.settings.clusterSettings(shardPrefix)].sort(
      (a, b) => Number(b[1]) - Number(a[1]),
    );
    const space = serverLimits.logoutsMax - added.length;
    const gone = known.filter(([, until], nth) => nth >= space || Number(until) < nowMs);
    return [
      ...gone.map(([name]) => [name, ''] as const),
      ...added.map(([id, until]) => [shardPrefix + id, until] as const),
    ];
  }

  /**
   * Returns the settings to change for a logout. If there are too many logouts to store, the key of
   * all seals is removed instead, which ends every login.
   */
  add(seal: string, untilMs: number, nowMs: number, keySetting: string): SettingPairs {
    const known = this.settings.clusterSettings(prefix);
    const isFull =
      known.filter(([, until]) => Number(until) >= nowMs).length >= serverLimits.logoutsMax;
    const gone = known.filter(([, until]) => isFull || Number(until) < nowMs);
    const forgotten = gone.map(([name]) => [name, ''] as const);
    if (!isFull) return [...forgotten, [prefix + logoutId(seal), String(untilMs)]];
    const ofKey = prefix + logoutId(this.settings.clusterSetting(keySetting) ?? '');
    return [...forgotten, [keySetting, ''], [ofKey, String(nowMs + cookieLoginMs)]];
  }
}
