/**
 * Shares `notify-keyspace-events` once a client has set it. Programs such as Traefik set it once,
 * and then subscribe at any node. Until then each node has the value of its flags and file.
 */
import type { SettingPairs, SharedSettings } from '../../group/group.js';
import { firstLevel, Level } from '../../levels.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import type { LiveSettings } from '../live-settings.js';

export const keyEventsSetting = 'notify-keyspace-events';
/** The log stores no empty value, and an empty one must override the flags too. */
const mark = ':';

interface Parts {
  readonly sharedSettings: SharedSettings;
  readonly settings: SettingsAccess;
  readonly live: Pick<LiveSettings, 'refresh'>;
}

/** Returns the level from which members know all letters of this value. */
export function levelOfKeyEvents(value: string): number {
  return /[aocSTIV]/.test(value) ? Level.redis8KeyEvents : firstLevel;
}

/** Returns what the log stores for this value. */
export function sharedKeyEvents(value: string): SettingPairs {
  return [[keyEventsSetting, mark + value]];
}

/** Gives this node the value that is in the log, if there is one. */
export function adoptKeyEvents({ sharedSettings, settings, live }: Parts): void {
  const stored = sharedSettings.clusterSetting(keyEventsSetting);
  if (stored === null) return;
  // The value is refused only if it has a letter of a newer version. The present one then stays.
  if (settings.set(keyEventsSetting, stored.slice(mark.length)) === null) live.refresh();
}

export function followKeyEvents(parts: Parts): void {
  parts.sharedSettings.onSettings((changed) => {
    if (changed === null || changed.has(keyEventsSetting)) adoptKeyEvents(parts);
  });
}
