/**
 * Makes `notify-keyspace-events` a cluster-wide setting once a client sets it, because programs
 * such as Traefik set it once and then subscribe on any node. Until then, each node uses the value
 * from its own flags and configuration file.
 */
import type { SettingPairs, SharedSettings } from '../../group/shared-settings.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import type { LiveSettings } from '../live-settings.js';

export const keyEventsSetting = 'notify-keyspace-events';
/**
 * A prefix that keeps the stored value from being empty. Logging an empty value would delete the
 * shared setting, but `CONFIG SET notify-keyspace-events ""` must override the nodes' flags too.
 */
const mark = ':';

interface Parts {
  readonly sharedSettings: SharedSettings;
  readonly settings: SettingsAccess;
  readonly live: Pick<LiveSettings, 'refresh'>;
}

/** Returns what the log stores for this value. */
export function sharedKeyEvents(value: string): SettingPairs {
  return [[keyEventsSetting, mark + value]];
}

/** Returns the value that is in the log, or null if each node uses its own. */
export function loggedKeyEvents(sharedSettings: SharedSettings): string | null {
  return sharedSettings.clusterSetting(keyEventsSetting)?.slice(mark.length) ?? null;
}

/** Gives this node the value that is in the log, if there is one. */
export function adoptKeyEvents({ sharedSettings, settings, live }: Parts): void {
  const value = loggedKeyEvents(sharedSettings);
  if (value === null) return;
  // This only fails if the value has a letter from a newer release. The current value then stays.
  if (settings.set(keyEventsSetting, value) === null) live.refresh();
}

export function followKeyEvents(parts: Parts): void {
  parts.sharedSettings.onSettings((changed) => {
    if (changed === null || changed.has(keyEventsSetting)) adoptKeyEvents(parts);
  });
}
