/** Finds settings that may not do what an operator expects. Features add their own notices. */

import { notice } from '../../group/findings.js';
import type { Group } from '../../group/group.js';
import type { Finding } from '../../group/node-reports.js';
import { evictPrefixes, isFormed, sharedValue } from '../../group/shared-values.js';
import { MiB } from '../../limits.js';
import type { SettingsAccess } from '../../settings/settings-access.js';
import { policySetting } from '../../statemachine/api/admission.js';
import type { MachineUsage } from '../metrics/machine-usage.js';
import { type ConversionParts, conversionOf, isShared } from '../shared-change.js';

export interface NoticeParts extends ConversionParts {
  readonly nodeId: string;
  readonly group: Pick<Group, 'keyspace' | 'health'>;
  readonly machineUsage: Pick<MachineUsage, 'disk'>;
  readonly settings: SettingsAccess;
}

/** Reports configured values that the cluster overrides. */
function* ignoredSettings(parts: NoticeParts): Iterable<Finding> {
  for (const [name, configured] of parts.settings.configured) {
    const used = isShared(parts.settings, name) ? conversionOf(name).inForce(parts) : null;
    if (used === null || used === configured) continue;
    yield notice(
      'ignored-setting',
      parts.nodeId,
      `The configured ${name} '${configured}' is ignored: the cluster uses '${used}'.`,
      `Run CONFIG SET ${name} '${configured}', or correct the flag, environment variable or ` +
        'configuration file.',
    );
  }
  if (!parts.acl.ignoresRequirepass) return;
  yield notice(
    'ignored-setting',
    parts.nodeId,
    'The configured requirepass is ignored: the cluster uses another password, which was set ' +
      'for all nodes or restored from a backup.',
    "Change the cluster's password with CONFIG SET requirepass, or correct this node's.",
  );
}

/** Reports a Redis policy that tgcache lacks. */
function* replacedPolicy({ nodeId, settings, sharedSettings }: NoticeParts): Iterable<Finding> {
  const requested = settings.requested(policySetting)?.trim().toLowerCase();
  const used = settings.redisValue(policySetting)!;
  if (requested === undefined || requested === used) return;
  // Someone may have chosen another policy since, at any node.
  if (used !== sharedValue(sharedSettings, policySetting)) return;
  yield notice(
    'replaced-policy',
    nodeId,
    `The ${policySetting} '${requested}' isn't available, so the cluster uses '${used}'.`,
    `Choose '${used}' or another policy on this node, both with CONFIG SET and in its ` +
      'configuration.',
  );
}

/** Reports `evict-prefixes` under a policy that ignores it, which a program may have chosen. */
function* ignoredPrefixes({ sharedSettings }: NoticeParts): Iterable<Finding> {
  const policy = sharedValue(sharedSettings, policySetting);
  if (policy === null || policy === 'reloadable-tlru') return;
  if (!sharedValue(sharedSettings, evictPrefixes)) return;
  const effect = policy === 'noeviction' ? 'no keys are evicted' : 'other keys may be evicted too';
  yield notice(
    'ignored-prefixes',
    null,
    `${evictPrefixes} is ignored because ${policySetting} is ${policy}, so ${effect}.`,
    `Run CONFIG SET ${policySetting} reloadable-tlru, or clear ${evictPrefixes}.`,
  );
}

function* leftoverRestore({ nodeId, settings }: NoticeParts): Iterable<Finding> {
  if (!settings.configured.get('restore-from')) return;
  yield notice(
    'leftover-restore',
    nodeId,
    'restore-from is still set, so that backup might be restored again if all members lost ' +
      'their data.',
    'Remove the setting, and restart the node.',
  );
}

/** A node needs space for its old snapshot and a new one, and at least this much for its log. */
const logBytesMin = 128 * MiB;

export function findSmallDisk({ nodeId, group, machineUsage }: NoticeParts): Finding | null {
  const { disk } = machineUsage;
  const { maxmemory } = group.keyspace();
  const { nodeCount } = group.health.space.diskShare;
  const neededBytes = nodeCount * (2 * maxmemory + logBytesMin);
  if (disk === null || maxmemory === 0 || disk.totalBytes >= neededBytes) return null;
  const mebibytes = (bytes: number) => `${Math.round(bytes / MiB)} MiB`;
  const sharers = nodeCount > 1 ? `${nodeCount} nodes with ` : '';
  return notice(
    'small-disk',
    nodeId,
    `A disk of ${mebibytes(disk.totalBytes)} is too small for ${sharers}a maxmemory of ` +
      `${mebibytes(maxmemory)}, so writes may be rejected once the cache fills up.`,
    `Use a disk of at least ${mebibytes(neededBytes)}, or lower maxmemory.`,
  );
}

/** Returns no notices until the node knows its cluster's current settings. */
export function findNotices(parts: NoticeParts): Finding[] {
  const { sharedSettings } = parts;
  if (sharedSettings.settingsKnown !== 'current' || !isFormed(sharedSettings)) return [];
  const smallDisk = findSmallDisk(parts);
  return [
    ...ignoredSettings(parts),
    ...replacedPolicy(parts),
    ...ignoredPrefixes(parts),
    ...leftoverRestore(parts),
    ...(smallDisk === null ? [] : [smallDisk]),
  ];
}
