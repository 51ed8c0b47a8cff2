/** What it takes to change shared settings, whether by CONFIG SET or by restarts with an edit. */
import type { GroupReport, SettingPairs } from '../group/group.js';
import { evictPrefixes, storedPairs } from '../group/shared-values.js';
import { Level } from '../levels.js';
import { bytesOfSetting, type SettingsAccess } from '../settings/settings-access.js';
import { policySetting } from '../statemachine/api/admission.js';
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

/** Returns the name of a new value or setting that needs more than the given level, or null. */
export function tooNewFor(
  clusterLevel: number,
  values: ReadonlyMap<string, string>,
): { name: string; level: number } | null {
  const level = Level.reloadableKeys;
  if (clusterLevel >= level) return null;
  if (values.get(policySetting) === 'reloadable-tlru') return { name: 'reloadable-tlru', level };
  return values.get(evictPrefixes) ? { name: evictPrefixes, level } : null;
}
