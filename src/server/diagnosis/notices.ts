/** Finds settings that may not do what an operator expects. Features add their own notices. */
import type { GroupReport, SharedSettings } from '../../group/group.js';
import type { Notice } from '../../group/node-reports.js';
import { commandLimits, effectiveValue, isFormed, sharedValue } from '../../group/shared-values.js';
import type { SettingsAccess } from '../../settings/settings-access.js';

export interface NoticeParts {
  readonly nodeId: string;
  readonly report: GroupReport;
  readonly settings: SettingsAccess;
  readonly sharedSettings: SharedSettings;
}

/** Returns the value that the cluster uses instead of that of this node, or null. */
function overriding(parts: NoticeParts, name: string): string | null {
  const { settings, sharedSettings, report } = parts;
  if (name === 'maxmemory' && report.memory.isAuto) return 'auto';
  if (settings.isClusterWide(name)) return sharedValue(sharedSettings, name);
  // This setting is shared from the first CONFIG SET on, and each node then adopts that value.
  return name === 'notify-keyspace-events' ? settings.redisValue(name) : null;
}

function* ignoredSettings(parts: NoticeParts): Iterable<Notice> {
  for (const [name, configured] of parts.settings.configured) {
    const used = overriding(parts, name);
    if (used === null || used === effectiveValue(parts.sharedSettings, name, configured)) continue;
    yield {
      check: 'ignored-setting',
      nodes: [parts.nodeId],
      cause: `The configured ${name} '${configured}' is ignored: the cluster uses '${used}'.`,
      remedy: `Send CONFIG SET ${name} '${configured}', or correct the flag, variable or file.`,
    };
  }
}

function* missingLimits({ settings, sharedSettings }: NoticeParts): Iterable<Notice> {
  const missing = commandLimits.filter((name) => sharedSettings.clusterSetting(name) === null);
  if (missing.length === 0) return;
  const values = missing.map((name) => `${name} ${settings.redisValue(name)}`);
  yield {
    check: 'no-command-limits',
    nodes: [],
    cause: `This cluster comes from an older release, so it has no ${missing.join(' and no ')}.`,
    remedy: `When the upgrade is final, send CONFIG SET ${values.join(' ')}.`,
  };
}

function* leftoverRestore({ nodeId, settings }: NoticeParts): Iterable<Notice> {
  if (!settings.configured.get('restore-from')) return;
  yield {
    check: 'leftover-restore',
    nodes: [nodeId],
    cause: 'restore-from is left over, so that backup returns if all members lose their data.',
    remedy: 'Remove the setting, and restart the node.',
  };
}

/** Returns none before the node knows the present settings of its cluster. */
export function findNotices(parts: NoticeParts): Notice[] {
  const { sharedSettings } = parts;
  if (sharedSettings.settingsKnown !== 'current' || !isFormed(sharedSettings)) return [];
  return [...ignoredSettings(parts), ...missingLimits(parts), ...leftoverRestore(parts)];
}
