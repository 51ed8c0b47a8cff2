/**
 * Applies committed entries to this node's state, one at a time, when the driver asks it to. The
 * OperationQueue knows which commands came from this node's clients, and those are answered as they
 * are applied (requirements 27, 29). Afterward, the applier notifies everything that follows the
 * log: the shared settings, the log clock, snapshots, and whoever is waiting for the index.
 */

import { assert } from '../../errors.js';
import type { Origin } from '../../group/origin.js';
import type { Clock } from '../../ports.js';
import type { ReadReady } from '../../raft/effects.js';
import type { Entry, LogIndex } from '../../raft/types.js';
import { nullSink } from '../../resp/reply-sink.js';
import { isCheck, stampOfPayload } from '../../statemachine/api/entries.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import { entryFailure } from '../consensus/entry-failure.js';
import type { EntryRecorder } from '../consensus/entry-recorder.js';
import type { KeyLosses } from '../consensus/key-losses.js';
import type { EntryApplier } from '../consensus/raft-driver.js';
import type { SlowEntries } from '../consensus/slow-entries.js';
import { nodeLimits } from '../limits.js';
import type { ReplicatedSettings } from '../shared-settings/replicated-settings.js';
import type { Arrivals } from '../time/arrivals.js';
import type { LogClock } from '../time/log-clock.js';
import type { GroupCommit } from './group-commit.js';
import type { Hooks } from './hooks.js';
import type { OperationQueue } from './operation-queue.js';
import type { Proposer } from './proposer.js';
import type { SentBatches } from './sent-batches.js';
import type { WaitingReads } from './waiting-reads.js';

/** Approximate disk space that an entry needs in addition to its data. */
const entryOverheadBytes = 64;

export interface ApplierOptions {
  /** Returns true while an entry of this size must wait for the next event loop iteration. */
  readonly isHeld: (bytes: number) => boolean;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly consensus: Pick<Consensus, 'isLeader' | 'core'>;
  readonly state: AppliedState;
  readonly hooks: Pick<Hooks, 'meter' | 'applyingOrigin'>;
  readonly queue: OperationQueue;
  readonly groupCommit: Pick<GroupCommit, 'committedThrough'>;
  readonly reads: Pick<WaitingReads, 'ready' | 'appliedThrough'>;
  readonly sent: Pick<SentBatches, 'search'>;
  readonly proposer: Pick<Proposer, 'scheduleIterationEnd'>;
  readonly sharedSettings: Pick<ReplicatedSettings, 'check' | 'settingsKnown'>;
  readonly logClock: LogClock;
  readonly entryRecorder: Pick<EntryRecorder, 'committed' | 'applied'>;
  readonly slowEntries: SlowEntries;
  readonly keyLosses: KeyLosses;
  readonly arrivals: Pick<Arrivals, 'take'>;
  /** Called with each applied entry's size in the log, and whether it consists of large values. */
  readonly onApplied: (index: LogIndex, bytes: number, hasLongValues: boolean) => void;
  /** Called right after an entry that starts a consistency check, unless it is being replayed. */
  readonly onCheck: () => void;
  /**
   * The last entry that was on disk when this node started. Entries up to here are replayed, so
   * their timestamps don't show the current time, and their consistency checks are over.
   */
  readonly replayThrough: LogIndex;
  /** The node reports that it is loading until it has applied this index. */
  readonly loadedThrough: LogIndex;
}

export class Applier implements EntryApplier {
  /** The newest entry whose stamp the log clock got on arrival. */
  private observedThrough: LogIndex = 0;

  constructor(private readonly options: ApplierOptions) {}

  /**
   * A follower sets its log clock by a stamp as soon as it arrives. If it waited for the commit, it
   * might be elected first, and a clock that is ahead would then shorten the entry's TTLs.
   */
  arrived(entries: readonly Entry[]): void {
    const { consensus, logClock, state } = this.options;
    if (consensus.isLeader) return;
    let at = entries.length - 1;
    while (at >= 0 && entries[at]!.kind !== 'command') at--;
    const newest = entries[at];
    if (newest === undefined || !this.hasFreshStamp(newest)) return;
    const stampMs = stampOfPayload(newest.data);
    if (stampMs === null) return;
    logClock.observed(Math.max(stampMs, state.machine.nowMs));
    this.observedThrough = newest.index;
  }

  /** A commit lets another batch be in flight. It is proposed before these entries are applied. */
  committed(entries: readonly Entry[]): void {
    const { entryRecorder, groupCommit, queue, proposer } = this.options;
    entryRecorder.committed(entries);
    groupCommit.committedThrough(entries[entries.length - 1]!.index);
    if (!queue.forming.isEmpty) proposer.scheduleIterationEnd();
  }

  readReady(read: ReadReady): void {
    this.options.reads.ready(read);
  }

  /** Locates this node's forwarded batches in the entry first, because reads may precede them. */
  runReadsBefore(entry: Entry): boolean {
    this.options.sent.search(entry);
    return this.options.queue.runBefore(entry.index, entry.term);
  }

  mayTakeLong({ index, term }: Entry): boolean {
    return this.options.queue.mayTakeLong(index, term);
  }

  apply(entry: Entry): number | null {
    const { state, clock } = this.options;
    const { longValueBytesMin, longValueBytesPerMsMin } = nodeLimits;
    const bytes = entry.data.length;
    const begunMs = bytes < longValueBytesMin ? 0 : clock.monotonicMs();
    let work: number | null = 0;
    if (entry.kind === 'command') work = this.applyPayload(entry);
    else state.machine.skipEntry(entry.index);
    if (work === null) return null;
    if (state.loading) state.loadingProgress.addLoaded(bytes);
    this.observeTime(entry);
    // The entry must also have been quick to apply. That rules out JSON documents and RESTORE
    // payloads, which are large but take far longer than a plain copy.
    const hasLongValues =
      bytes >= longValueBytesMin * Math.max(1, work) &&
      bytes >= longValueBytesPerMsMin * (clock.monotonicMs() - begunMs);
    this.options.onApplied(entry.index, bytes + entryOverheadBytes, hasLongValues);
    return work;
  }

  private applyPayload(entry: Entry): number | null {
    const { state, slowEntries, keyLosses, isHeld } = this.options;
    try {
      if (isHeld(entry.data.length) || !state.machine.prepare(entry.data)) return null;
      slowEntries.beginEntry(entry);
      keyLosses.beginEntry(entry);
      const work = this.applyCommands(entry);
      keyLosses.endEntry();
      slowEntries.endEntry();
      if (isCheck(entry.data) && entry.index > this.options.replayThrough) this.options.onCheck();
      return work;
    } catch (error) {
      throw entryFailure(entry.index, state.machine, error);
    }
  }

  /** Returns the number of commands plus the entry's maintenance work, such as expiry. */
  private applyCommands({ index, term, data }: Entry): number {
    const { state, queue, sharedSettings } = this.options;
    const { machine } = state;
    const maintenanceBefore = machine.maintenanceWork;
    let batch = queue.takeBatch(index, term);
    const commands = machine.beginEntry(index, data);
    let at = 0;
    // One entry may contain several batches that this node forwarded, with other nodes' commands
    // before, between and after them.
    for (; batch !== null; batch = queue.takeBatch(index, term)) {
      assert(at <= batch.first, 'two batches overlap in their entry');
      assert(batch.first + batch.commands <= commands, 'a batch has more commands than its entry');
      for (; at < batch.first; at++) this.applyNext(null);
      queue.walk(batch, this.applyNext);
      at += batch.commands;
    }
    for (; at < commands; at++) this.applyNext(null);
    machine.endEntry();
    sharedSettings.check();
    return commands + machine.maintenanceWork - maintenanceBefore;
  }

  /**
   * Applies the next command of the current entry. `origin` is null if it belongs to a client of
   * another node.
   */
  private readonly applyNext = (origin: Origin | null): void => {
    const { state, hooks, slowEntries } = this.options;
    const { machine } = state;
    const spec = machine.nextCommand();
    slowEntries.beginCommand(spec, machine.commandArgs.count);
    if (origin === null) return machine.apply(spec, nullSink);
    const { meter } = hooks;
    hooks.applyingOrigin = origin;
    const begun = meter === null ? 0 : meter.begin(spec, machine.commandArgs);
    machine.apply(spec, origin.reply, origin.tracker);
    meter?.end(origin, spec, machine.commandArgs, begun);
    hooks.applyingOrigin = null;
  };

  /** Passes the entry's stamp to the log clock. Only a fresh one shows the current time. */
  private observeTime(entry: Entry): void {
    const { state, consensus, logClock, entryRecorder, arrivals } = this.options;
    const isReplay = entry.index <= this.options.replayThrough;
    const { nowMs } = state.machine;
    const cameMs = arrivals.take(entry.index);
    entryRecorder.applied(entry, cameMs, isReplay);
    if (entry.kind !== 'command') return;
    if (!this.hasFreshStamp(entry)) logClock.replayed(nowMs, cameMs);
    else if (consensus.isLeader) logClock.catchUpTo(nowMs, cameMs);
    else if (entry.index > this.observedThrough) logClock.observed(nowMs, cameMs);
  }

  /**
   * A stamp is fresh if this node has caught up with a leader since it started, and the entry is
   * from the current term. But a process that doesn't know the log's time yet asks the leader for
   * it, because a stamp may have been delayed.
   */
  private hasFreshStamp({ index, term }: Entry): boolean {
    const { consensus, sharedSettings, logClock, replayThrough } = this.options;
    return (
      index > replayThrough &&
      term === consensus.core!.term &&
      sharedSettings.settingsKnown === 'current' &&
      logClock.isRunning
    );
  }

  appliedThrough(index: LogIndex): void {
    const { state, queue, reads, proposer, loadedThrough } = this.options;
    reads.appliedThrough(index);
    if (!queue.forming.isEmpty) proposer.scheduleIterationEnd();
    if (state.waits.size > 0) state.endWaits(index);
    if (state.loading && index >= loadedThrough) state.loaded();
  }
}
