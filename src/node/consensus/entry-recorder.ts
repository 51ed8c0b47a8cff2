/**
 * Records facts about entries that the log itself doesn't contain, for operators who inspect it.
 *
 * Milestones are entries that began a term or changed the members. They are rare, so their times
 * and the configurations that they replaced are always recorded. For other entries, it records how
 * long they took to commit and how many keys they expired or evicted. That only happens for a few
 * seconds after each call of watch(), so it costs nothing while nobody is looking.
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
const recordingMs = 5000;

/** A ring buffer of facts about the newest entries, indexed by log index modulo its capacity. */
class NotesRing {
  private readonly indexes = new Float64Array(nodeLimits.logNotesMax);
  private readonly committedMs = new Float64Array(nodeLimits.logNotesMax);
  private readonly tookMs = new Float64Array(nodeLimits.logNotesMax);
  private readonly expired = new Uint32Array(nodeLimits.logNotesMax);
  private readonly evicted = new Uint32Array(nodeLimits.logNotesMax);
  private expiredBefore: number;
  private evictedBefore: number;

  constructor({ expired, evicted }: RemovalCounts) {
    this.expiredBefore = expired;
    this.evictedBefore = evicted;
  }

  committed(entries: readonly Entry[], nowMs: number): void {
    for (const { index } of entries) this.committedMs[index % nodeLimits.logNotesMax] = nowMs;
  }

  /** `cameMs` is when the entry arrived at this node, or undefined if that is unknown. */
  applied(index: LogIndex, cameMs: number | undefined, { expired, evicted }: RemovalCounts): void {
    const at = index % nodeLimits.logNotesMax;
    this.indexes[at] = index;
    const committedMs = this.committedMs[at]!;
    // An entry that was committed before the recording began has no commit time.
    const isTimed = cameMs !== undefined && committedMs >= cameMs;
    this.tookMs[at] = isTimed ? committedMs - cameMs : Number.NaN;
    // Loading a snapshot replaces both counters with its own. They can then go down, if this node's
    // data had diverged from the sender's.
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
      const isRecent = this.indexes[at] !== 0 && this.committedMs[at]! >= sinceMs;
      if (isRecent && this.tookMs[at]! > slowest) slowest = this.tookMs[at]!;
    }
    return slowest < 0 ? null : slowest;
  }
}

/** The wall clock is `aheadMs` ahead of the log's timestamps, starting at entry `from`. */
interface WallShift {
  readonly from: LogIndex;
  readonly aheadMs: number;
}

/** How many keys have expired or been evicted since the start of the log. */
interface RemovalCounts {
  readonly expired: number;
  readonly evicted: number;
}

export interface EntryRecorderOptions {
  readonly clock: Pick<Clock, 'after' | 'elapsedMs' | 'wallMs'>;
  readonly consensus: Pick<Consensus, 'driver'>;
  readonly state: Pick<AppliedState, 'machine'>;
}

/** Maximum number of unapplied entries that are searched for milestones. */
const unappliedMax = 1000;

/** Must be used as a LogReport only once the node has a log. */
export class EntryRecorder implements LogReport {
  private notes: NotesRing | null = null;
  private endWatch = () => {};
  /** Milestones of the applied log, newest first. */
  private known: LogMilestone[] = [];
  /**
   * How many of the newest milestones no command has followed yet. The next command's timestamp may
   * still correct their times (see timeMilestones()).
   */
  private untimed = 0;
  /** The corrections of the wall clock, newest first. */
  private shifts: readonly WallShift[] = [];

  constructor(private readonly options: EntryRecorderOptions) {}

  /** Records committed entries before they are applied. */
  committed(entries: readonly Entry[]): void {
    this.notes?.committed(entries, this.options.clock.elapsedMs());
  }

  /** `isReplay` is true if the entry was already on disk when this node started. */
  applied(entry: Entry, cameMs: number | undefined, isReplay: boolean): void {
    if (entry.kind !== 'command') this.remember(entry, isReplay);
    else if (this.untimed > 0) this.timeMilestones();
    const { keyspace } = this.options.state.machine;
    if (keyspace.wallAheadMs !== this.shifts[0]?.aheadMs) this.shift(keyspace.wallAheadMs);
    this.notes?.applied(entry.index, cameMs, keyspace.stats);
  }

  /**
   * Records a new offset between the wall clock and the log's time. The log's time stands still
   * while all nodes are down, and the next leader only corrects that later. So the offset applies
   * from the start of that leader's term, and older entries keep their times.
   */
  private shift(aheadMs: number): void {
    const [before] = this.shifts;
    // A milestone without a configuration is the start of a term.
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

  /**
   * Records a milestone. The driver doesn't count the entry as applied yet, so its snapshotMeta()
   * still has the previous configuration.
   */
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

  /** The log's time converted to Unix time, or null before the first timestamp. */
  private get stampMs(): number | null {
    const { nowMs, keyspace } = this.options.state.machine;
    return nowMs === 0 ? null : nowMs + keyspace.wallAheadMs;
  }

  /**
   * Caps the times of the newest milestones at the current command's timestamp. Milestones have no
   * timestamps and may have reached this node late, but they can't be newer than the next command.
   */
  private timeMilestones(): void {
    const stampMs = this.stampMs ?? 0;
    for (let at = 0; at < this.untimed; at++) {
      const recorded = this.known[at]!;
      this.known[at] = { ...recorded, atMs: Math.min(recorded.atMs ?? stampMs, stampMs) };
    }
    this.untimed = 0;
  }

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
    this.endWatch = this.options.clock.after(recordingMs, () => {
      this.notes = null;
    });
  }
}
