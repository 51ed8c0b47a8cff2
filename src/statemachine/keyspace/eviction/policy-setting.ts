/**
 * How `maxmemory-policy` is stored in the shared settings. Those are the settings in the log, which
 * all nodes apply. A node of an older release exits if it finds an unknown policy there, and shards
 * of different releases pass their settings to each other. So a newer policy is stored as an older
 * one that evicts no other keys, plus a flag that such nodes ignore.
 */
import { Level } from '../../../levels.js';

export const policySetting = 'maxmemory-policy';

/** `stored` is the older policy's name, `flag` the extra setting, and `since` the level needed. */
const newerPolicies = [
  { name: 'allkeys-lru', stored: 'allkeys-tlru', flag: 'evicts-by-lru', since: Level.lruPolicies },
  {
    name: 'volatile-lru',
    stored: 'volatile-tlru',
    flag: 'evicts-by-lru',
    since: Level.lruPolicies,
  },
  { name: 'volatile-ttl', stored: 'volatile-tlru', flag: 'evicts-by-ttl', since: Level.ttlPolicy },
  {
    name: 'reloadable-tlru',
    stored: 'noeviction',
    flag: 'evicts-reloadable',
    since: Level.reloadableKeys,
  },
];

const flagsOf = (policies: typeof newerPolicies): string[] => [
  ...new Set(policies.map(({ flag }) => flag)),
];

/**
 * Returns the flags to clear when the cluster goes from one level to the other, because they would
 * take effect and change its policy. The flag of `reloadable-tlru` stays. A shard may have received
 * it from another one, and would otherwise be left with `noeviction`, which nobody chose.
 */
export function policyFlagsToClear(before: number, level: number): string[] {
  const added = newerPolicies.filter(({ since }) => before < since && since <= level);
  return flagsOf(added.filter(({ name }) => name !== 'reloadable-tlru'));
}

/** The shared settings that choose the policy, together with `policySetting`. */
export const policyFlags: readonly string[] = flagsOf(newerPolicies);

/** Returns the shared settings that stand for a policy. An empty value removes a flag. */
export function settingsOfPolicy(name: string): (readonly [string, string])[] {
  const newer = newerPolicies.find((each) => each.name === name);
  const flags = policyFlags.map((flag) => [flag, flag === newer?.flag ? 'yes' : ''] as const);
  return [[policySetting, newer?.stored ?? name], ...flags];
}

/** Returns the policy that is in force, or null before the cluster has settings. */
export function policyInForce(
  settings: { clusterSetting(name: string): string | null },
  level: number,
): string | null {
  const policy = settings.clusterSetting(policySetting);
  const newer = newerPolicies.find(
    ({ stored, flag, since }) =>
      stored === policy && level >= since && settings.clusterSetting(flag) !== null,
  );
  return newer?.name ?? policy;
}
