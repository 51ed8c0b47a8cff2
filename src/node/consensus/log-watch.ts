/**
 * Records facts about log entries that the log itself does not contain: when a term began, which
 * configuration a change of members replaced, how long an entry took to be committed, and how many
 * keys expired or were evicted with it. Terms and members are always recorded, because they are
 * few. The rest is recorded only for some seconds after each request, so that it costs nothing
 * while it is not used.
 */

import { keepBytes } from '../../codec/entry-memory.js';
import type { EntryNotes, LogMilestone, LogReport } from '../../group/log-report.js';
import { limits } from '../../limits.js';
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, Entry, LogIndex, RaftStatus } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import type { AppliedState } from './applied-state.js';
import type { Consensus } from './consensus.js';

/** Time for which commit times are recorded after the last request for the log. */
const logWatchMs = 5000;

/** Facts about the newest entries, each stored at its index modulo the capacity. */
class NotesRing {
  private readonly indexes = new Float64Array(nodeLimits.logNotesMax);
  private readonly committedMs = new Float64Array(nodeLimits.logNotesMax);
  private readonly tookMs = new Float64Array(nodeLimits.logNotesMax);
  private readonly expired = new Uint32Array(nodeLimits.logNotesMax);
  private readonly evicted = new Uint32Array(nodeLimits.logNotesMax);
  private expiredBefore: number;
  private evictedBefore: number;

  constructor({ expired, evicted }: Left) {
    this.expiredBefore = expired;
    this.evictedBefore = evicted;
  }

  committed(entries: readonly Entry[], nowMs: number): void {
    for (const { index } of entries) this.committedMs[index % nodeLimits.logNotesMax] = nowMs;
  }

  /** `cameMs` is undefined if the arrival time is not known. */
  applied(index: LogIndex, cameMs: number | undefined, { expired, evicted }: Left): void {
    const at = index % nodeLimits.logNotesMax;
    this.indexes[at] = index;
    const committedMs = this.committedMs[at]!;
    // An entry that was committed before the recording began has no commit time.
    const isTimed = cameMs !== undefined && committedMs >= cameMs;
    this.tookMs[at] = isTimed ? committedMs - cameMs : Number.NaN;
    // Both counters start again at 0 after a snapshot.
    this.expired[at] = Math.max(0, expired - this.expiredBefore);
    this.evicted[at] = Math.max(0, evicted - this.evictedBefore);
    this.expiredBefore = expired;
    this.evictedBefore = evicted;
  }

  of(index: LogIndex): EntryNotes | null {
    const at = index % nodeLimits.logNotesMax;
    if (this.indexes[at] !== index) return null;
    const tookMs = this.tookMs[at]!;
    return {
      tookMs: Number.isNaN(tookMs) ? null : tookMs,
      expired: this.expired[at]!,
      evicted: this.evicted[at]!,
    };
  }

  /**
   * Returns the longest commit time of the entries committed since `sinceMs`, or null if there were
   * none.
   */
  slowestMs(sinceMs: number): number | null {
    let slowest = -1;
    for (let at = 0; at < nodeLimits.logNotesMax; at++) {
      const isOne = this.indexes[at] !== 0 && this.committedMs[at]! >= sinceMs;
      if (isOne && this.tookMs[at]! > slowest) slowest = this.tookMs[at]!;
    }
    return slowest < 0 ? null : slowest;
  }
}

/** By how much the wall clock is ahead of the timestamps, from an entry on. */
interface WallShift {
  readonly from: LogIndex;
  readonly aheadMs: number;
}

/** Number of keys removed from the keyspace since it was created. */
interface Left {
  readonly expired: number;
  readonly evicted: number;
}

export interface LogWatchOptions {
  readonly clock: Pick<Clock, 'after' | 'elapsedMs' | 'wallMs'>;
  readonly consensus: Pick<Consensus, 'driver'>;
  readonly state: Pick<AppliedState, 'machine'>;
}

/** Maximum number of unapplied entries that are searched for entries other than commands. */
const unappliedMax = 1000;

/** Must be used as a LogReport only once the node has a log. */
export class LogWatch implements LogReport {
  private notes: NotesRing | null = null;
  private endWatch = () => {};
  /** Milestones of the applied log, newest first. */
  private known: LogMilestone[] = [];
  /** Number of the newest milestones that are not yet followed by a command. */
  private untimed = 0;
  /** The newest comes first. */
  private shifts: readonly WallShift[] = [];

  constructor(private readonly options: LogWatchOptions) {}

  /** Records committed entries before they are applied. */
  committed(entries: readonly Entry[]): void {
    this.notes?.committed(entries, this.options.clock.elapsedMs());
  }

  /**
   * `isReplay` means that the entry was on this node's disk at its start. `cameMs` is described at
   * Arrivals.
   */
  applied(entry: Entry, cameMs: number | undefined, isReplay: boolean): void {
    if (entry.kind !== 'command') this.remember(entry, isReplay);
    else if (this.untimed > 0) this.timeMilestones();
    const { keyspace } = this.options.state.machine;
    if (keyspace.wallAheadMs !== this.shifts[0]?.aheadMs) this.shift(keyspace.wallAheadMs);
    this.notes?.applied(entry.index, cameMs, keyspace.stats);
  }

  /**
   * Timestamps do not advance while all nodes are down, and the leader corrects this later. So the
   * difference began with its term, and older entries keep their time.
   */
  private shift(aheadMs: number): void {
    const [before] = this.shifts;
    const term = this.known.find(({ entry }) => entry.configuration === null);
    const from = before === undefined ? 0 : (term?.entry.index ?? 0);
    this.shifts = [{ from, aheadMs }, ...this.shifts].slice(0, limits.logMilestonesMax);
    if (before === undefined) return;
    this.known = this.known.map((known) =>
      known.entry.index < from || known.atMs === null
        ? known
        : { ...known, atMs: known.atMs + aheadMs - before.aheadMs },
    );
  }

  private remember(entry: Entry, isReplay: boolean): void {
    const atMs = isReplay ? this.stampMs : this.options.clock.wallMs();
    const before = this.options.consensus.driver!.snapshotMeta().configuration;
    this.known.unshift(this.milestone(entry, atMs, before));
    this.known.length = Math.min(this.known.length, limits.logMilestonesMax);
    this.untimed = Math.min(this.untimed + 1, this.known.length);
  }

  private milestone(entry: Entry, atMs: number | null, before: Configuration): LogMilestone {
    const { term, leader } = this.core;
    return {
      entry,
      atMs,
      leader: entry.term === term ? leader : null,
      before: entry.configuration === null ? null : before,
    };
  }

  /** The log's time as a wall clock shows it, or null before the first timestamp. */
  private get stampMs(): number | null {
    const { nowMs, keyspace } = this.options.state.machine;
    return nowMs === 0 ? null : nowMs + keyspace.wallAheadMs;
  }

  /**
   * Limits the time of milestones, which have no timestamp of their own and may have arrived late.
   * They are not newer than the command after them in the log.
   */
  private timeMilestones(): void {
    const stampMs = this.stampMs ?? 0;
    for (let at = 0; at < this.untimed; at++) {
      const known = this.known[at]!;
      this.known[at] = { ...known, atMs: Math.min(known.atMs ?? stampMs, stampMs) };
    }
    this.untimed = 0;
  }

  // LogReport

  private get core(): RaftCore {
    return this.options.consensus.driver!.core;
  }

  get status(): RaftStatus {
    return this.core.status();
  }

  get firstIndex(): LogIndex {
    return this.core.firstIndexInMemory;
  }

  get stableIndex(): LogIndex {
    return this.core.stableIndex;
  }

  unixMsOf(index: LogIndex, stampMs: number): number {
    return stampMs + (this.shifts.find(({ from }) => from <= index)?.aheadMs ?? 0);
  }

  entryAt(index: LogIndex): Entry | null {
    return this.core.entryAt(index);
  }

  keep({ data }: Entry): void {
    keepBytes(data);
  }

  milestones(): readonly LogMilestone[] {
    const { lastApplied, lastLogIndex, committedConfiguration } = this.status;
    const found: LogMilestone[] = [];
    const from = Math.max(lastApplied, lastLogIndex - unappliedMax);
    for (let index = lastLogIndex; index > from; index--) {
      const entry = this.core.entryAt(index);
      if (entry === null || entry.kind === 'command') continue;
      found.push(this.milestone(entry, null, committedConfiguration));
    }
    return [...found, ...this.known];
  }

  notesOf(index: LogIndex): EntryNotes | null {
    return this.notes?.of(index) ?? null;
  }

  get slowestMs(): number | null {
    const sinceMs = this.options.clock.elapsedMs() - limits.logLatelyMs;
    return this.notes?.slowestMs(sinceMs) ?? null;
  }

  watch(): void {
    this.notes ??= new NotesRing(this.options.state.machine.keyspace.stats);
    this.endWatch();
    this.endWatch = this.options.clock.after(logWatchMs, () => {
      this.notes = null;
    });
  }
}
