/** What it takes to change shared settings, whether by CONFIG SET or by restarts with an edit. */
import type { GroupReport, SettingPairs } from '../group/group.js';
import { storedPairs } from '../group/shared-values.js';
import { bytesOfSetting, type SettingsAccess } from '../settings/settings-access.js';
import type { Acl } from './acl/acl.js';
import { keyEventsSetting, sharedKeyEvents } from './commands/key-events-setting.js';

export const passwordSetting = 'requirepass';

/** Returns whether CONFIG SET stores the setting in the log, so that it applies to all nodes. */
export function isShared(settings: SettingsAccess, name: string): boolean {
  return name === passwordSetting || name === keyEventsSetting || settings.isClusterWide(name);
}

/** Returns what the log stores for a setting's normalized value. */
export function pairsToLog(
  { acl, report }: { readonly acl: Acl; readonly report: GroupReport },
  name: string,
  value: string,
): SettingPairs {
  if (name === passwordSetting) return acl.settingsForPassword(bytesOfSetting(value));
  if (name === 'maxmemory') return report.memory.settingsFor(value);
  return name === keyEventsSetting ? sharedKeyEvents(value) : storedPairs(name, value);
}
