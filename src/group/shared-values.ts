/** The values that shared settings have in a cluster, whatever its nodes were started with. */
import { memoryLimitSetting, workLimitSetting } from '../statemachine/api/admission.js';
import type { SharedSettings } from './group.js';

/** The only shared setting that may be empty, and that only newer members know. */
export const keepPrefixes = 'keep-prefixes';
/** A cluster from an older release has none of these limits until they are set. */
export const commandLimits = [memoryLimitSetting, workLimitSetting];

type Shared = Pick<SharedSettings, 'clusterSetting'>;

/** Returns whether the first leader has logged its settings. */
export function isFormed(shared: Shared): boolean {
  return shared.clusterSetting('maxmemory-policy') !== null;
}

/** Returns null if the cluster has no value, so that each node uses its own. */
export function sharedValue(shared: Shared, name: string): string | null {
  const value = shared.clusterSetting(name);
  if (commandLimits.includes(name) && isFormed(shared)) return value ?? '0';
  // Empty settings are not stored.
  return name === keepPrefixes ? (value ?? '') : value;
}
