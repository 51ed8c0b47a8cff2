/**
 * Keeps the logged memory limits in line with the voters' memory. The leader periodically compares
 * the two, and proposes any settings that differ (cluster-memory.ts). It also adds the limits on
 * one command's work and memory to a cluster that was created before they existed.
 */
import type { SettingPairs } from '../../group/group.js';
import { commandLimits } from '../../group/shared-values.js';
import { Level } from '../../levels.js';
import { memoryLimitSetting, workLimitSetting } from '../../statemachine/api/admission.js';
import type { Consensus } from '../consensus/consensus.js';
import type { ReplicatedGroup } from '../operations/replicated-group.js';
import type { ClusterLevel } from '../shared-settings/cluster-level.js';
import type { ReplicatedSettings } from '../shared-settings/replicated-settings.js';
import { detectsSetting, dueSettings, hardLimitsSetting, withHardLimit } from './cluster-memory.js';
import type { NodeMemory } from './node-memory.js';

export interface CapacityRecorderOptions {
  readonly memory: NodeMemory;
  readonly consensus: Pick<Consensus, 'isLeader' | 'raiseLevel'>;
  readonly level: Pick<ClusterLevel, 'reachable' | 'lowestKnown' | 'logged'>;
  readonly sharedSettings: Pick<ReplicatedSettings, 'isIdle' | 'propose'>;
  /** Returns the values that this node has for the shared settings. */
  readonly ownSettings: () => SettingPairs;
  readonly group: Pick<ReplicatedGroup, 'hasAppliedSettings' | 'isHeld'>;
}

export class CapacityRecorder {
  constructor(private readonly options: CapacityRecorderOptions) {}

  /**
   * Adds the memory limits to a new cluster's first settings, so that they apply from the start.
   */
  firstSettings(): SettingPairs {
    const { memory, level, ownSettings } = this.options;
    const given = ownSettings();
    const isCurrent = level.lowestKnown >= Level.commandBudgets;
    const maxmemory = memory.settingsFor(new Map(given).get('maxmemory')!, level.lowestKnown);
    const all = new Map([...given, ...maxmemory]);
    if (isCurrent) all.set(hardLimitsSetting, 'yes');
    // These two settings limit a single command's work and memory, but have no effect until all
    // members support them. Omit them, or commands that worked before would suddenly be refused
    // after the older member's upgrade.
    else for (const name of [workLimitSetting, memoryLimitSetting]) all.delete(name);
    if (level.lowestKnown < Level.memoryCapacity) return [...all];
    all.set(detectsSetting, 'yes');
    const voters = memory.voters.map((each) => (each && isCurrent ? withHardLimit(each) : each));
    return [...all, ...dueSettings(voters, (name) => all.get(name) ?? null, level.lowestKnown)];
  }

  /** Call it regularly. If a change is lost, the next call finds the same difference. */
  check(): void {
    const { memory, consensus, level, sharedSettings, group } = this.options;
    if (!consensus.isLeader || !group.hasAppliedSettings || group.isHeld) return;
    // A change of maxmemory that is in flight must not be overwritten.
    if (!sharedSettings.isIdle) return;
    const { voters } = memory;
    if (level.logged < Level.memoryCapacity) {
      const isRequested = memory.isAuto || voters.some((each) => each?.isSet);
      if (isRequested && level.reachable >= Level.memoryCapacity)
        consensus.raiseLevel(Level.memoryCapacity);
      return;
    }
    const due = [...dueSettings(voters, memory.shared, level.logged), ...this.missingLimits()];
    if (due.length > 0) void sharedSettings.propose(due);
  }

  /** A limit that an operator has turned off isn't missing, because the log stores it as 0. */
  private missingLimits(): SettingPairs {
    const { memory, level, ownSettings } = this.options;
    const missing = commandLimits.filter((name) => memory.shared(name) === null);
    if (missing.length === 0 || level.logged < Level.defaultCommandLimits) return [];
    return ownSettings().filter(([name]) => missing.includes(name));
  }
}
