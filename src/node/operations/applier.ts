/**
 * Applies committed entries to the state of this node, one at a time when the driver asks for it.
 * Commands of this node's clients are answered when they are applied (requirements 27, 29). Then
 * the parts that follow the log are notified: shared settings, the log clock, snapshots, and reads
 * that waited for this index.
 */
import type { ReadReady } from '../../raft/effects.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { ChangeSignal } from '../consensus/change-signal.js';
import type { Consensus } from '../consensus/consensus.js';
import type { LogWatch } from '../consensus/log-watch.js';
import type { EntryApplier } from '../consensus/raft-driver.js';
import type { CurrentUsers } from '../shared-settings/current-users.js';
import type { ReplicatedSettings } from '../shared-settings/replicated-settings.js';
import type { Arrivals } from '../time/arrivals.js';
import type { LogClock } from '../time/log-clock.js';
import type { PendingOperations } from './pending-operations.js';
import { staleMs } from './pulse.js';

/** Approximate disk space that an entry needs in addition to its data. */
const entryOverheadBytes = 64;

export interface ApplierOptions {
  readonly consensus: Pick<Consensus, 'isLeader'>;
  readonly state: AppliedState;
  readonly operations: PendingOperations;
  readonly sharedSettings: Pick<ReplicatedSettings, 'check' | 'appliedThrough' | 'settingsKnown'>;
  readonly users: Pick<CurrentUsers, 'appliedThrough'>;
  readonly signal: Pick<ChangeSignal, 'changed'>;
  readonly logClock: LogClock;
  readonly logWatch: Pick<LogWatch, 'committed' | 'applied'>;
  readonly arrivals: Pick<Arrivals, 'take'>;
  /** Called with the size of each applied entry in the log. */
  readonly onApplied: (index: LogIndex, bytes: number) => void;
  /** Entries up to this index were on this node's disk at its start. */
  readonly replayThrough: LogIndex;
  /** Index at which the state from before this node's start is restored. */
  readonly loadedThrough: LogIndex;
}

export class Applier implements EntryApplier {
  constructor(private readonly options: ApplierOptions) {}

  committed(entries: readonly Entry[]): void {
    const { logWatch, operations } = this.options;
    logWatch.committed(entries);
    operations.committedThrough(entries[entries.length - 1]!.index);
  }

  readReady(read: ReadReady): void {
    this.options.operations.readReady(read);
  }

  runReadsBefore(entry: Entry): boolean {
    return this.options.operations.runReadsBefore(entry);
  }

  mayTakeLong(entry: Entry): boolean {
    return this.options.operations.mayTakeLong(entry);
  }

  apply(entry: Entry): number | null {
    const { state } = this.options;
    let work = 0;
    if (entry.kind !== 'command') state.machine.skipEntry(entry.index);
    else if (!state.machine.prepare(entry.data)) return null;
    else work = this.applyCommands(entry);
    if (state.loading) state.loadingProgress.took(entry.data.length);
    this.observeTime(entry);
    this.options.onApplied(entry.index, entry.data.length + entryOverheadBytes);
    return work;
  }

  private applyCommands(entry: Entry): number {
    const { state, operations, sharedSettings } = this.options;
    const { machine } = state;
    const maintenanceBefore = machine.maintenanceWork;
    const commands = operations.apply(entry);
    sharedSettings.check();
    return commands + machine.maintenanceWork - maintenanceBefore;
  }

  private observeTime(entry: Entry): void {
    const { state, consensus, sharedSettings, logClock, logWatch, arrivals } = this.options;
    const isReplay = entry.index <= this.options.replayThrough;
    const { nowMs, keyspace } = state.machine;
    const cameMs = arrivals.take(entry.index);
    logWatch.applied(entry, cameMs, isReplay);
    if (isReplay) logClock.replayed(nowMs, undefined, cameMs);
    else if (sharedSettings.settingsKnown !== 'current') {
      // The entry was committed before this node connected. Pulses keep such timestamps recent
      // while there are deadlines.
      logClock.replayed(nowMs, keyspace.nextDueMs() === 0 ? undefined : 2 * staleMs, cameMs);
    } else if (entry.kind === 'command') {
      if (consensus.isLeader) logClock.led(nowMs, cameMs);
      else logClock.observed(nowMs, cameMs);
    }
  }

  appliedThrough(index: LogIndex): void {
    const { state, operations, sharedSettings, users, signal, loadedThrough } = this.options;
    sharedSettings.appliedThrough(index);
    operations.appliedThrough(index);
    if (users.appliedThrough(index)) signal.changed();
    if (state.waits.size > 0) state.endWaits(index);
    if (state.loading && index >= loadedThrough) state.loaded();
  }
}
