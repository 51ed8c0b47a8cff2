/**
 * Browser logins that ended before they expired. They are stored as shared settings in the log, so
 * that no node accepts a copy of the cookie. Each entry is removed when the cookie would have
 * expired.
 */
import { createHash } from 'node:crypto';
import type { SettingPairs, SharedSettings } from '../../group/group.js';
import { serverLimits } from '../limits.js';

const prefix = 'logout:';

function settingOf(seal: string): string {
  return prefix + createHash('sha256').update(seal).digest('hex').slice(0, 32);
}

export class Logouts {
  constructor(
    private readonly settings: Pick<SharedSettings, 'clusterSetting' | 'clusterSettings'>,
  ) {}

  has(seal: string): boolean {
    return this.settings.clusterSetting(settingOf(seal)) !== null;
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
    return [...forgotten, isFull ? [keySetting, ''] : [settingOf(seal), String(untilMs)]];
  }
}
