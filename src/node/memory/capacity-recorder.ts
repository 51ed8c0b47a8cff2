/**
 * Keeps the logged memory limits in line with the voters' memory. The leader periodically compares
 * the two, and proposes any settings that differ (cluster-memory.ts). It also adds the limits on
 * one command's work and memory to a cluster that was created before they existed.
 */
import type { SettingPairs } from '../../group/shared-settings.js';
import { commandLimits } from '../../group/shared-values.js';
import type { Consensus } from '../consensus/consensus.js';
import type { LeaderReadiness } from '../operations/leader-readiness.js';
import type { ReplicatedSettings } from '../shared-settings/replicated-settings.js';
import { detectsSetting, dueSettings, hardLimitsSetting, withHardLimit } from './cluster-memory.js';
import type { NodeMemory } from './node-memory.js';

export interface CapacityRecorderOptions {
  readonly memory: NodeMemory;
  readonly consensus: Pick<Consensus, 'isLeader'>;
  readonly sharedSettings: Pick<ReplicatedSettings, 'isIdle' | 'propose'>;
  /** Returns the values that this node has for the shared settings. */
  readonly ownSettings: () => SettingPairs;
  readonly readiness: Pick<LeaderReadiness, 'hasAppliedSettings' | 'isHeld'>;
}

export class CapacityRecorder {
  constructor(private readonly options: CapacityRecorderOptions) {}

  /**
   * Adds the memory limits to a new cluster's first settings, so that they apply from the start.
   */
  firstSettings(): SettingPairs {
    const { memory, ownSettings } = this.options;
    const given = ownSettings();
    const all = new Map([...given, ...memory.settingsFor(new Map(given).get('maxmemory')!)]);
    all.set(hardLimitsSetting, 'yes');
    all.set(detectsSetting, 'yes');
    const voters = memory.voters.map((each) => each && withHardLimit(each));
    return [...all, ...dueSettings(voters, (name) => all.get(name) ?? null)];
  }

  /** Call it regularly. If a change is lost, the next call finds the same difference. */
  check(): void {
    const { memory, consensus, sharedSettings, readiness } = this.options;
    if (!consensus.isLeader || !readiness.hasAppliedSettings || readiness.isHeld) return;
    // A change of maxmemory that is in flight must not be overwritten.
    if (!sharedSettings.isIdle) return;
    const due = [...dueSettings(memory.voters, memory.shared), ...this.missingLimits()];
    if (due.length > 0) void sharedSettings.propose(due);
  }

  /** A limit that an operator has turned off isn't missing, because the log stores it as 0. */
  private missingLimits(): SettingPairs {
    const { memory, ownSettings } = this.options;
    const missing = commandLimits.filter((name) => memory.shared(name) === null);
    if (missing.length === 0) return [];
    return ownSettings().filter(([name]) => missing.includes(name));
  }
}
