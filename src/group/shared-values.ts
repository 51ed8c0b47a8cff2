/** Looks up the cluster's values for shared settings, which override each node's configuration. */

import {
  memoryLimitSetting,
  policyInForce,
  policySetting,
  settingsOfPolicy,
  workLimitSetting,
} from '../statemachine/api/admission.js';
import { levelSetting } from '../statemachine/api/entries.js';
import type { SettingPairs, SharedSettings } from './shared-settings.js';

/**
 * The shared setting with the prefixes of keys that are never evicted. It may be empty, and older
 * releases don't have it.
 */
export const keepPrefixes = 'keep-prefixes';
/** The shared setting with the prefixes of reloadable keys. It may be empty or missing too. */
export const evictPrefixes = 'evict-prefixes';
/**
 * The shared setting with the patterns of keys that stay evictable when a client blocks on them. It
 * may be empty or missing too.
 */
export const evictableQueues = 'evictable-queues';
/** The shared setting that says that the password came from the nodes' configuration. */
export const configuredPasswordSetting = 'configured-password';
/**
 * The settings that limit one command's memory and work. A cluster that was created before they
 * existed has neither, until the leader logs its own.
 */
export const commandLimits = [memoryLimitSetting, workLimitSetting];

type Shared = Pick<SharedSettings, 'clusterSetting'>;

const levelOf = (shared: Shared): number => Number(shared.clusterSetting(levelSetting));

/** Returns whether the first leader has logged its settings. */
export function isFormed(shared: Shared): boolean {
  return shared.clusterSetting(policySetting) !== null;
}

/** Returns null if the cluster has no value, so that each node uses its own. */
export function sharedValue(shared: Shared, name: string): string | null {
  // A newer eviction policy is stored as an older one plus a flag, which only takes effect from the
  // level that introduced it.
  if (name === policySetting) return policyInForce(shared, levelOf(shared));
  const value = shared.clusterSetting(name);
  if (commandLimits.includes(name) && isFormed(shared)) return value ?? '0';
  // The log doesn't store empty values, so for these settings, a missing value means empty.
  return [keepPrefixes, evictPrefixes, evictableQueues].includes(name) ? (value ?? '') : value;
}

/** Returns the names and values that the log stores for a shared setting. */
export function storedPairs(name: string, value: string): SettingPairs {
  return name === policySetting ? settingsOfPolicy(value) : [[name, value]];
}
