/**
 * How `maxmemory-policy` is stored in the shared settings. A node of an older release stops at a
 * policy that it does not know, and shards of different releases pass their settings to each other.
 * So LRU is stored as the TLRU policy for the same keys, with a second setting that such nodes
 * ignore.
 */
import { firstLevel, Level } from '../../../levels.js';

export const policySetting = 'maxmemory-policy';
export const lruSetting = 'evicts-by-lru';

/** Returns the policy that a name means at this level. */
export function policyAtLevel(name: string, level: number): string {
  return level < Level.lruPolicies ? name.replace(/-lru$/, '-tlru') : name;
}

/** Returns the shared settings that stand for a policy. */
export function settingsOfPolicy(name: string): (readonly [string, string])[] {
  const stored = policyAtLevel(name, firstLevel);
  return [
    [policySetting, stored],
    [lruSetting, stored === name ? '' : 'yes'],
  ];
}

/** Returns the policy that is in force, or null before the cluster has settings. */
export function policyInForce(
  settings: { clusterSetting(name: string): string | null },
  level: number,
): string | null {
  const stored = settings.clusterSetting(policySetting);
  if (stored === null || settings.clusterSetting(lruSetting) === null) return stored;
  return policyAtLevel(stored.replace(/-tlru$/, '-lru'), level);
}
