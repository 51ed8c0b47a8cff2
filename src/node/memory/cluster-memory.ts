/**
 * Derives the cluster's memory settings from the voters' limits. All nodes must evict and refuse
 * identically, so they can't each use their own limit. Instead, each node reports its limit in its
 * hello, and the leader logs the smallest voter's capacity.
 */
import type { SettingPairs } from '../../group/shared-settings.js';
import type { MemoryLimit } from '../../ports.js';
import {
  memoryCapacitySetting,
  memoryHeadroomSetting,
  plannedMemorySetting,
} from '../../statemachine/api/admission.js';
import { autoMaxmemory, capacityBytes, commandBytes, lendableBytes } from './plan.js';

/** `maxmemory` counts as automatic while this setting has the same value. */
const autoSetting = 'maxmemory-auto';
/** Present if detected memory limits have been binding since the cluster's first write. */
export const detectsSetting = 'memory-detected';
/**
 * Present if the cluster uses the lowest limit of each node's cgroup and its parents. That applies
 * if it was formed at level 9 or later, or has since been set to `maxmemory auto`. Other clusters
 * keep using the innermost cgroup's limit, so that an upgrade doesn't evict anything.
 */
export const hardLimitsSetting = 'memory-hard-limits';

/** Returns a shared setting's value from the log, or null if it isn't set. */
type Shared = (name: string) => string | null;
/** The limits of the voters. Null stands for one that has not reported its limit. */
export type Voters = readonly (MemoryLimit | null)[];

export function withHardLimit(limit: MemoryLimit): MemoryLimit {
  return { ...limit, limitBytes: limit.hardBytes ?? limit.limitBytes };
}

export function isAuto(shared: Shared): boolean {
  return shared(autoSetting) !== null && shared(autoSetting) === shared('maxmemory');
}

/**
 * Returns true if the limit is enforced, and false if it only causes warnings. A limit that was
 * merely detected isn't enforced in older clusters, so that an upgrade doesn't cause refusals.
 * `isSet` means that the operator set `memory-limit`.
 */
export function isBinding({ isSet }: MemoryLimit, shared: Shared): boolean {
  return isSet || shared(detectsSetting) !== null || isAuto(shared);
}

/**
 * Returns the shared settings for a value of `maxmemory`. `reported` has the limits that voters
 * have reported. Here and below, an empty value deletes a setting.
 */
export function maxmemorySettings(
  value: string,
  reported: readonly MemoryLimit[],
  shared: Shared,
): SettingPairs {
  const bytes = value === 'auto' ? String(Math.min(...reported.map(autoMaxmemory))) : value;
  const pair = ['maxmemory', bytes] as const;
  if (value === 'auto') return [pair, [autoSetting, bytes]];
  return shared(autoSetting) === null ? [pair] : [pair, [autoSetting, '']];
}

/** Returns the shared settings that must change to match these voters' limits. */
export function dueSettings(voters: Voters, shared: Shared): SettingPairs {
  const reported = voters.filter((each) => each !== null);
  const areAllKnown = reported.length === voters.length;
  const binding = reported.filter((each) => isBinding(each, shared));
  const least = (
    name: string,
    bytesOf: (limit: MemoryLimit) => number,
    considered = binding,
  ): [string, string] => {
    const sizes = considered.map(bytesOf);
    // Don't raise the value while a voter's limit is unknown, because it may be the smallest.
    if (!areAllKnown && shared(name) !== null) sizes.push(Number(shared(name)));
    return [name, sizes.length === 0 ? '' : String(Math.min(...sizes))];
  };
  const maxmemory = Number(shared('maxmemory'));
  // `maxmemory auto` only grows. A voter that is too small warns until an operator steps in.
  const grows =
    isAuto(shared) && areAllKnown && reported.every((each) => autoMaxmemory(each) > maxmemory);
  return [
    least(memoryCapacitySetting, (each) => capacityBytes(each, maxmemory, isAuto(shared))),
    least(memoryHeadroomSetting, lendableBytes),
    // This setting doesn't refuse anything by itself, so it includes limits that aren't binding.
    least(plannedMemorySetting, (each) => commandBytes(withHardLimit(each)), reported),
    ...(grows ? maxmemorySettings('auto', reported, shared) : []),
  ].filter(([name, value]) => (shared(name) ?? '') !== value);
}
