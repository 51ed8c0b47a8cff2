/**
 * Connects the pure Raft core to the outside world. The driver executes the core's effects and
 * reports their results back: it sends messages, writes the log, and has committed entries applied
 * once, in order, with a limit on the work per event loop iteration.
 *
 * A message that depends on a log write is only sent after that write and all earlier ones have
 * completed. A storage error stops the node and is never retried, because after a failed sync we
 * can't know what the disk holds.
 */

import { isCorruption, storageFault, TgError } from '../../errors.js';
import type { Clock, LogStore, Transport } from '../../ports.js';
import type { Effects, LogWrite, ReadReady, RoleChange } from '../../raft/effects.js';
import { entryBytes } from '../../raft/log.js';
import type { Message } from '../../raft/messages.js';
import type { Proposal, RaftCore } from '../../raft/raft.js';
import type {
  Configuration,
  Entry,
  LogIndex,
  NodeId,
  SnapshotMeta,
  Term,
} from '../../raft/types.js';
import type { DiskWatch } from '../health/disk-watch.js';
import { nodeLimits } from '../limits.js';
import type { Arrivals } from '../time/arrivals.js';
import { type RunSkippedTicks, tickMs } from '../time/ticker.js';
import { ApplyRest } from './apply-rest.js';
import { LogWrites } from './log-writes.js';
import { RaftStopwatch } from './raft-times.js';

/**
 * The layer above the log. Only the driver decides when an entry is applied; the applier never
 * calls the driver for that.
 */
export interface EntryApplier {
  /** Called with entries as they are added to this node's log. They may never be committed. */
  arrived(entries: readonly Entry[]): void;
  /** Called with committed entries before the first of them is applied. */
  committed(entries: readonly Entry[]): void;
  /** Runs reads that must precede the entry. Returns false if some are left for later. */
  runReadsBefore(entry: Entry): boolean;
  /** Returns true if other nodes may think that this leader is down while it applies the entry. */
  mayTakeLong(entry: Entry): boolean;
  /**
   * Applies one entry. Returns the amount of work: commands, and keys that expired or were evicted.
   * Null means that the entry is not ready and must be applied in a later iteration.
   */
  apply(entry: Entry): number | null;
  /**
   * Called when all entries up to `index` are applied. There may be no further entry for a long
   * time.
   */
  appliedThrough(index: LogIndex): void;
  /** Called with the answer to requestRead(). */
  readReady(read: ReadReady): void;
}

export interface RaftDriverOptions {
  readonly core: RaftCore;
  readonly logStore: LogStore;
  readonly transport: Pick<Transport, 'send'>;
  readonly clock: Clock;
  readonly disk: DiskWatch;
  readonly applier: EntryApplier;
  readonly arrivals: Arrivals;
  /** Configuration at the index from which the state machine starts. */
  readonly configuration: Configuration;
  /** Returns the value for `CoreState.readFloor`. Called right before each read request. */
  readonly readFloor: () => LogIndex;
  /** Called before each input to the core. */
  readonly wake: RunSkippedTicks;
  readonly onRole: (change: RoleChange) => void;
  /** Called when a configuration is committed and applied here. */
  readonly onConfiguration: (configuration: Configuration, index: LogIndex) => void;
  /** Sends the newest snapshot to this peer. */
  readonly sendSnapshot: (to: NodeId) => void;
  /** Called if entries that a follower needs are damaged on the disk. */
  readonly onDamage: (error: TgError) => void;
  /** Called once. The node must stop serving clients. */
  readonly onFatal: (error: TgError) => void;
}

/**
 * A leader sends each entry immediately to just enough followers for a majority. If the entry takes
 * this many times longer than usual to commit, the other followers get it too, without waiting for
 * the next tick.
 */
const stallFactor = 2;
const stallMsMin = 2;

/** How often to check whether an `ApplyRest` is over. */
const restCheckMs = 1;

export class RaftDriver {
  readonly core: RaftCore;
  readonly times: RaftStopwatch;
  /** The size of the entries that this process has added to its log. */
  loggedBytes = 0;
  private readonly options: RaftDriverOptions;
  private readonly writes: LogWrites;
  private readonly rest: ApplyRest;
  /** Committed entries, and the position of the next one to apply. */
  private entries: readonly Entry[] = [];
  private next = 0;
  /** Answers to requestRead(). The applier gets them before the next entries. */
  private reads: ReadReady[] = [];
  /** True while applyCommitted() is scheduled or running, so that only one run is ever pending. */
  private willApply = false;
  /** The commit index that announcesFirst() last sent, so that it doesn't delay an entry twice. */
  private announcedThrough: LogIndex = 0;
  /**
   * Whether a leadership transfer was in progress when this node last acted as the leader.
   * role-log.ts reads it to tell a planned step-down from an unexpected one.
   */
  wasTransferring = false;
  private pumpScheduled = false;
  private watchesCommit = false;
  private failed = false;
  private lastAppliedTerm: Term = 0;
  /**
   * The configuration as of the last applied entry. A snapshot must record this one, because the
   * core's may come from a later entry that could still be truncated.
   */
  private configurationAtApplied: Configuration;
  private readonly pumpNow = () => this.pump();
  private readonly applyNow = () => this.applyCommitted();

  constructor(options: RaftDriverOptions) {
    this.options = options;
    this.core = options.core;
    this.times = new RaftStopwatch(options.clock);
    this.rest = new ApplyRest(options.core);
    this.configurationAtApplied = options.configuration;
    this.writes = new LogWrites({
      logStore: options.logStore,
      clock: options.clock,
      disk: options.disk,
      wake: options.wake,
      onWritten: (write, begunMs) => this.written(write, begunMs),
      onFailed: (error) => this.fail(storageFault(error, 'the log could not be written')),
    });
  }

  get stopped(): boolean {
    return this.failed;
  }

  /**
   * True once an entry from the current term has been applied. Until then, a new leader's state may
   * lack writes that its predecessor acknowledged.
   */
  get hasAppliedCurrentTerm(): boolean {
    return this.lastAppliedTerm === this.core.term;
  }

  /** Returns the metadata of a snapshot of the current state. */
  snapshotMeta(): SnapshotMeta {
    const lastIncludedIndex = this.core.lastApplied;
    const term = this.core.termAt(lastIncludedIndex) ?? this.lastAppliedTerm;
    return {
      lastIncludedIndex,
      lastIncludedTerm: term,
      configuration: this.configurationAtApplied,
    };
  }

  wake(): void {
    this.options.wake();
  }

  propose(data: Uint8Array, room = 0): Proposal {
    // The core would accept the entry, but it could never become durable.
    if (this.failed) return { ok: false, reason: 'not-leader' };
    this.options.wake();
    const proposal = this.core.propose(data, room);
    // Only a busy node uses the timer. On an idle one, it would cost an extra wake-up per entry.
    if (this.options.clock.isBusy) this.watchCommit();
    else if (this.times.commitWaitMs > this.stallMs) this.core.replicateNow();
    if (proposal.ok) this.times.proposed(proposal.index);
    this.schedule();
    return proposal;
  }

  private watchCommit(): void {
    if (this.watchesCommit || this.core.role !== 'leader') return;
    this.watchesCommit = true;
    const index = this.core.lastLogIndex;
    this.options.clock.after(Math.min(this.stallMs, tickMs), () => {
      this.watchesCommit = false;
      if (this.core.commitIndex < index) this.act((core) => core.replicateNow());
      if (this.core.commitIndex < this.core.lastLogIndex && !this.failed) this.watchCommit();
    });
  }

  private get stallMs(): number {
    return Math.max(stallMsMin, stallFactor * this.times.usualCommitMs);
  }

  tick(): void {
    if (this.failed) return;
    this.guard(() => this.core.tick());
    this.schedule();
  }

  step(messages: readonly Message[]): void {
    if (this.failed) return;
    this.options.wake();
    this.guard(() => {
      for (const message of messages) {
        this.times.received(message);
        if (message.kind === 'read-index-request') this.setReadFloor();
        this.core.step(message);
      }
    });
    this.schedule();
  }

  requestRead(token: number): void {
    this.act((core) => {
      this.setReadFloor();
      core.requestRead(token);
    });
  }

  private setReadFloor(): void {
    this.core.readFloor = this.options.readFloor();
  }

  /**
   * Calls `action` with the core and executes the effects at the end of the event loop iteration.
   */
  act(action: (core: RaftCore) => void): void {
    if (this.failed) return;
    this.options.wake();
    this.guard(() => action(this.core));
    this.schedule();
  }

  schedule(): void {
    if (this.pumpScheduled || this.failed) return;
    this.pumpScheduled = true;
    this.options.clock.endOfIteration(this.pumpNow);
  }

  /** Stops the driver after a fatal error, without writing anything more to the disk. */
  fail(error: TgError): void {
    if (this.failed) return;
    this.failed = true;
    this.options.onFatal(error);
  }

  /** Stops the driver, and resolves when no log write is in flight. */
  async stop(): Promise<void> {
    this.failed = true;
    await this.writes.idle();
  }

  /**
   * Installs a received snapshot, which must already be durable. `load` resolves to a function that
   * swaps in the new state machine. Until then, the node doesn't accept or apply entries, but it
   * still responds to its peers. Resolves to false if the snapshot wasn't installed.
   */
  async install(
    from: NodeId,
    term: Term,
    meta: SnapshotMeta,
    load: () => Promise<() => void>,
  ): Promise<boolean> {
    try {
      if (!(await this.replaceLog(from, term, meta))) return false;
      const swapMachine = await load();
      if (this.failed) return false;
      this.lastAppliedTerm = meta.lastIncludedTerm;
      this.configurationAtApplied = meta.configuration;
      swapMachine();
      this.core.snapshotRestored(meta);
      this.options.onConfiguration(meta.configuration, meta.lastIncludedIndex);
      this.reportInstalled(meta.lastIncludedIndex);
      return true;
    } catch (error) {
      this.fail(storageFault(error, 'a received snapshot could not be loaded'));
      return false;
    }
  }

  /** Makes the log continue from the snapshot. Returns false if the snapshot can't be used. */
  private async replaceLog(from: NodeId, term: Term, meta: SnapshotMeta): Promise<boolean> {
    while (!this.writes.isIdle && !this.failed) await this.writes.idle();
    if (this.failed) return false;
    // From now on, writes of the core belong to the log after the snapshot.
    this.writes.hold();
    try {
      const verdict = this.core.snapshotReceived(from, term, meta);
      if (verdict.action === 'ignore') return false;
      if (!verdict.keepsLog) await this.options.disk.during(this.options.logStore.reset(meta));
      this.dropCommitted();
      return true;
    } catch (error) {
      this.fail(storageFault(error, 'the log could not be replaced by a received snapshot'));
      return false;
    } finally {
      this.writes.release(this.failed);
      this.schedule();
    }
  }

  /**
   * Tells the applier that the snapshot's index has been applied, because the next entry may be a
   * long time coming. This waits until the core's pending effects have run, so that if the snapshot
   * has ended this node's leadership, the role change is reported first.
   */
  private reportInstalled(index: LogIndex): void {
    this.schedule();
    const report = () => {
      if (!this.failed) this.guard(() => this.options.applier.appliedThrough(index));
    };
    this.options.clock.endOfIteration(report, 'apply');
  }

  /** Executes the core's pending effects. schedule() arranges this for the end of the iteration. */
  private pump(): void {
    this.pumpScheduled = false;
    this.guard(() => this.executeEffects());
  }

  private executeEffects(): void {
    while (!this.failed && this.core.hasEffects()) this.executeSome(this.core.takeEffects());
  }

  private executeSome(effects: Effects): void {
    const { arrivals, clock } = this.options;
    if (effects.roleChange !== null) this.roleChanged(effects.roleChange);
    if (this.core.role === 'leader') this.wasTransferring = this.core.transferTarget !== null;
    this.send(effects.messages);
    if (effects.write !== null) {
      arrivals.came(effects.write, clock.elapsedMs());
      this.options.applier.arrived(effects.write.entries);
      for (const entry of effects.write.entries) this.loggedBytes += entryBytes(entry);
      this.writes.start(effects.write);
    }
    const last = effects.committed.at(-1);
    if (last !== undefined) this.times.committed(last.index);
    this.takeCommitted(effects);
    for (const wanted of effects.oldEntries) this.readOld(wanted.to, wanted.from, wanted.maxBytes);
    for (const to of effects.snapshots) this.options.sendSnapshot(to);
    if (effects.committedWanted !== null) this.readCommitted(effects.committedWanted);
  }

  private roleChanged(change: RoleChange): void {
    this.times.follows(change.leader);
    if (change.role !== 'leader') this.times.forgetEntry();
    this.options.onRole(change);
  }

  private send(messages: readonly Message[]): void {
    if (messages.length === 0) return;
    const { transport } = this.options;
    // There is almost always one message per peer, so grouping needs no table.
    for (let at = 0; at < messages.length; ) {
      const to = messages[at]!.to;
      let end = at + 1;
      while (end < messages.length && messages[end]!.to === to) end++;
      this.times.sent(messages[at]!);
      transport.send(to, end - at === messages.length ? messages : messages.slice(at, end));
      at = end;
    }
  }

  private written(write: LogWrite, begunMs: number): void {
    this.times.written(begunMs);
    if (this.failed) return;
    this.guard(() => {
      this.core.written(write.seq);
      this.send(write.afterwards);
    });
    this.schedule();
  }

  /**
   * Queues committed entries and confirmed reads. They run late in the iteration, so that the disk
   * and the peers can start their work first.
   */
  private takeCommitted({ committed: entries, reads, write }: Effects): void {
    if (entries.length === 0 && reads.length === 0) return;
    if (entries.length > 0) this.options.applier.committed(entries);
    if (entries.length > 0)
      this.entries = this.entries.length === 0 ? entries : this.entries.concat(entries);
    for (const read of reads) this.reads.push(read);
    if (this.willApply) return;
    this.willApply = true;
    const { clock } = this.options;
    // A busy follower applies one iteration later. Its log write may already have finished, and the
    // leader is waiting for that acknowledgement.
    const answersFirst = write !== null && write.afterwards.length > 0 && reads.length === 0;
    if (answersFirst && clock.isBusy) clock.nextIteration(this.applyNow);
    else clock.endOfIteration(this.applyNow, 'apply');
  }

  /** Drops committed entries that are not applied, because a snapshot replaces them. */
  private dropCommitted(): void {
    this.entries = [];
    this.next = 0;
  }

  private applyCommitted(): void {
    const { clock } = this.options;
    if (this.rest.isResting) return clock.endOfIteration(() => this.endRest(), 'apply');
    const begunMs = clock.monotonicMs();
    this.guard(() => this.applyForIteration(begunMs));
    const endedMs = clock.monotonicMs();
    const ticks = Math.floor((endedMs - begunMs) / tickMs);
    if (ticks === 0) return;
    this.rest.applied(begunMs, endedMs);
    this.act((core) => core.applyTook(ticks));
  }

  private endRest(): void {
    const { clock } = this.options;
    if (this.failed) return;
    if (this.rest.tryToEnd(clock.monotonicMs())) this.applyCommitted();
    else clock.after(restCheckMs, this.applyNow);
  }

  private applyForIteration(begunMs: number): void {
    const { clock, applier } = this.options;
    const endMs = begunMs + nodeLimits.applyMsPerIterationMax;
    let workLeft: number = nodeLimits.applyCommandsPerIterationMax;
    while (!this.failed) {
      // The core may return more entries after some were applied.
      this.executeEffects();
      if (this.reads.length > 0) for (const read of this.reads.splice(0)) applier.readReady(read);
      if (this.next >= this.entries.length) break;
      workLeft -= this.applySome(workLeft, endMs);
      // Heartbeats and clients are served before the remaining entries are applied.
      if (workLeft <= 0) return clock.nextIteration(this.applyNow);
    }
    this.willApply = false;
  }

  /** Applies entries until `workMax` or `endMs` is reached, and returns the amount of work. */
  private applySome(workMax: number, endMs: number): number {
    let work = 0;
    let last: Entry | null = null;
    while (this.next < this.entries.length && work < workMax) {
      const entry = this.entries[this.next]!;
      const done = this.apply(entry);
      if (done === null) {
        work = workMax;
        break;
      }
      this.next++;
      this.applied(entry);
      last = entry;
      work = this.options.clock.monotonicMs() < endMs ? work + 1 + done : workMax;
    }
    if (this.next >= this.entries.length) this.dropCommitted();
    if (last !== null) this.options.applier.appliedThrough(last.index);
    return work;
  }

  /** Returns null if other work must be finished first, in another iteration. */
  private apply(entry: Entry): number | null {
    const { applier } = this.options;
    if (!applier.runReadsBefore(entry) || this.announcesFirst(entry)) return null;
    return applier.apply(entry);
  }

  /**
   * A leader can't send heartbeats while it applies a slow entry, so its followers might start an
   * election. To prevent that, it first sends them the commit index. They then apply the entry at
   * the same time, and allow for the delay (RaftCore.applyTook).
   *
   * Returns true if it has just sent the index, in which case the entry waits for the next
   * iteration. Entries from earlier terms are assumed to be slow, because a leader only finds out
   * whether commands may be slow when it proposes them itself.
   */
  private announcesFirst(entry: Entry): boolean {
    const { core } = this;
    const mayConcern = entry.kind === 'command' && entry.index > this.announcedThrough;
    if (!mayConcern || core.role !== 'leader') return false;
    const isInherited = entry.term < core.term;
    if (!isInherited && !this.options.applier.mayTakeLong(entry)) return false;
    this.act(() => {
      this.announcedThrough = core.commitIndex;
      core.applyMayTakeLong();
    });
    return true;
  }

  private applied(entry: Entry): void {
    this.lastAppliedTerm = entry.term;
    this.core.applied(entry.index);
    if (entry.kind === 'config' && entry.configuration !== null) {
      this.configurationAtApplied = entry.configuration;
      this.options.onConfiguration(entry.configuration, entry.index);
    }
  }

  /** Reads entries from disk for the follower `to`, because they are no longer in memory. */
  private readOld(to: NodeId, from: LogIndex, maxBytes: number): void {
    this.options.logStore.read(from, maxBytes).then(
      (entries) => this.act((core) => core.oldEntriesRead(to, entries)),
      (error: unknown) => {
        if (isCorruption(error)) this.options.onDamage(error);
        if (hasFailed(error)) this.fail(storageFault(error, 'the log could not be read'));
        // The entries are damaged or were compacted away, so the core sends a snapshot instead.
        else this.act((core) => core.oldEntriesRead(to, null));
      },
    );
  }

  private readCommitted(wanted: { from: LogIndex; maxBytes: number }): void {
    this.options.logStore.read(wanted.from, wanted.maxBytes).then(
      (entries) => this.act((core) => core.committedRead(entries)),
      (error: unknown) => {
        if (isCorruption(error) || hasFailed(error))
          this.fail(storageFault(error, 'the log could not be read'));
        // A snapshot was installed in the meantime. The core requests what it still needs.
        else this.act((core) => core.committedRead([]));
      },
    );
  }

  /**
   * Stops the node if `action` throws, for example on a violated invariant or an unknown format.
   */
  private guard(action: () => void): void {
    try {
      action();
    } catch (error) {
      this.fail(
        error instanceof TgError
          ? error
          : new TgError('INVARIANT', `unexpected: ${String(error)}`, { cause: error }),
      );
    }
  }
}

function hasFailed(error: unknown): boolean {
  return error instanceof TgError && error.code === 'STORAGE_FAILED';
}
