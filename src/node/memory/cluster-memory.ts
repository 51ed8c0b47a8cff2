/**
 * What the memory of all voters allows. Each node says its limit in its hello, and the leader logs
 * the capacity of the smallest voter, so that all nodes evict and refuse alike.
 */
import type { SettingPairs } from '../../group/group.js';
import { Level } from '../../levels.js';
import type { MemoryLimit } from '../../ports.js';
import {
  memoryCapacitySetting,
  memoryHeadroomSetting,
  plannedMemorySetting,
} from '../../statemachine/api/admission.js';
import { autoMaxmemory, capacityBytes, commandBytes, headroomBytes } from './plan.js';

/**
 * Has the same bytes as `maxmemory` while that is `auto`. So a change at a node of an older release
 * ends it too.
 */
const autoSetting = 'maxmemory-auto';
/** Present in clusters in which detected limits have counted from the first write on. */
export const detectsSetting = 'memory-detected';
/**
 * Present in clusters that began at level 9, or got `maxmemory auto` since. Others keep the limit
 * of the innermost cgroup, which older releases detected, so that an upgrade evicts nothing.
 */
export const hardLimitsSetting = 'memory-hard-limits';

type Shared = (name: string) => string | null;
/** The limits of the voters. Null stands for one that has not reported its limit. */
export type Voters = readonly (MemoryLimit | null)[];

export function withHardLimit(limit: MemoryLimit): MemoryLimit {
  return { ...limit, limitBytes: limit.hardBytes ?? limit.limitBytes };
}

export function isAuto(shared: Shared): boolean {
  return shared(autoSetting) !== null && shared(autoSetting) === shared('maxmemory');
}

/** Returns false for a limit that only warns, because an upgrade must refuse nothing. */
export function isBinding({ isSet }: MemoryLimit, shared: Shared): boolean {
  return isSet || shared(detectsSetting) !== null || isAuto(shared);
}

/** Returns the shared settings for a value of `maxmemory`. */
export function maxmemorySettings(
  value: string,
  known: readonly MemoryLimit[],
  shared: Shared,
): SettingPairs {
  const bytes = value === 'auto' ? String(Math.min(...known.map(autoMaxmemory))) : value;
  const pair = ['maxmemory', bytes] as const;
  if (value === 'auto') return [pair, [autoSetting, bytes]];
  return shared(autoSetting) === null ? [pair] : [pair, [autoSetting, '']];
}

/** Returns the shared settings that differ from what these voters allow. */
export function dueSettings(voters: Voters, shared: Shared, level: number): SettingPairs {
  const known = voters.filter((each) => each !== null);
  const areAllKnown = known.length === voters.length;
  const binding = known.filter((each) => isBinding(each, shared));
  const least = (
    name: string,
    bytesOf: (limit: MemoryLimit) => number,
    of = binding,
  ): [string, string] => {
    const sizes = of.map(bytesOf);
    // The voter that is away may be the smallest one.
    if (!areAllKnown && shared(name) !== null) sizes.push(Number(shared(name)));
    return [name, sizes.length === 0 ? '' : String(Math.min(...sizes))];
  };
  const maxmemory = Number(shared('maxmemory'));
  // It never falls by itself, so that a voter that is too small warns until an operator decides.
  const grows =
    isAuto(shared) && areAllKnown && known.every((each) => autoMaxmemory(each) > maxmemory);
  return [
    least(memoryCapacitySetting, (each) => capacityBytes(each, maxmemory, isAuto(shared))),
    least(memoryHeadroomSetting, headroomBytes),
    // It refuses nothing by itself, so limits that only warn count too.
    ...(level < Level.commandBudgets
      ? []
      : [least(plannedMemorySetting, (each) => commandBytes(withHardLimit(each)), known)]),
    ...(grows ? maxmemorySettings('auto', known, shared) : []),
  ].filter(([name, value]) => (shared(name) ?? '') !== value);
}
