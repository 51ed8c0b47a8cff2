/**
 * Estimates when a key was last changed. Keys don't store that time, only a version, which is the
 * value that the keyspace's change counter had then. So we periodically note the counter with the
 * time and the log index, and look versions up in those notes. This covers changes since this node
 * started, up to about a day ago.
 */

import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import type { Clock } from '../../ports.js';
import { inspectionLimits } from './limits.js';

export interface ChangeTime {
  /** Unix time in milliseconds. */
  readonly unixMs: number;
  /** Approximate index of the log entry that made the change. It is usually exact. */
  readonly entry: number;
}

interface Note {
  /** Number of changes up to then, modulo 2^32. */
  readonly changes: number;
  /**
   * Time of the newest entry in Unix milliseconds; null if the entries since the previous note were
   * already old when they arrived here.
   */
  readonly unixMs: number | null;
  readonly entry: number;
}

const everyMs = 1000;
/** When notes are thinned out, the gaps between them may grow to this fraction of their age. */
const gapShare = 1 / 64;
const ageMsMax = 86_400_000;
/** An entry that is older than this when it arrives means that this node is catching up. */
const lateMsMax = 5000;
/**
 * A version that was read on another node may be newer than this node's change counter. Up to this
 * many changes ahead, it counts as recent. Beyond that, it counts as an old version, because the
 * counter wraps around.
 */
const aheadMax = 1_000_000;

interface Parts {
  readonly group: Group;
  readonly report: GroupReport;
  readonly sharedSettings: SharedSettings;
  readonly clock: Clock;
}

export class ChangeTimes {
  /** Oldest first. */
  private notes: Note[] = [];
  /** Monotonic time of the newest note in milliseconds. */
  private notedAtMs = Number.NEGATIVE_INFINITY;
  /** The keyspace at the last check. A snapshot replaces it. */
  private keyspace: object | null = null;
  /**
   * Whether this node was up to date at the last check: it knew a leader, had received the state
   * from one since it started, and wasn't catching up on old entries.
   */
  private wasCurrent = false;
  /**
   * The latest log time, in Unix milliseconds, at which the number of changes was still that of the
   * newest note.
   */
  private unchangedMs = 0;

  constructor(private readonly parts: Parts) {}

  /** Called periodically. */
  sample(): void {
    const { group, clock } = this.parts;
    const keyspace = group.keyspace();
    const last = this.notes.at(-1);
    if (keyspace.changes === last?.changes) {
      this.keyspace = keyspace;
      this.wasCurrent = this.isCurrent;
      this.unchangedMs = keyspace.unixMs;
      return;
    }
    const nowMs = clock.monotonicMs();
    if (nowMs - this.notedAtMs < everyMs) return;
    const note = this.noteNow();
    if (note.unixMs === null && last?.unixMs === null) this.notes.pop();
    this.notes.push(note);
    this.notedAtMs = nowMs;
    this.keyspace = keyspace;
    this.wasCurrent = this.isCurrent && (keyspace.changes === 0 || !this.isLate(keyspace.unixMs));
    this.unchangedMs = keyspace.unixMs;
    if (this.notes.length > inspectionLimits.changeNotesMax) this.thin();
  }

  /** Returns null if the change is too old to be known at this node. */
  of(version: number): ChangeTime | null {
    const now = this.noteNow();
    const ago = (now.changes - version) >>> 0;
    const isAhead = ago > 2 ** 32 - aheadMax;
    const at = isAhead ? this.notes.length : this.firstSince(now.changes, ago);
    const after = this.notes[at] ?? now;
    const before = this.notes[at - 1];
    if (before === undefined || after.unixMs === null) return null;
    // Assumes that changes are distributed evenly over the entries between two notes.
    const changes = (after.changes - before.changes) >>> 0;
    const share = isAhead ? 1 : ((version - before.changes) >>> 0) / changes;
    const entry = before.entry + Math.ceil((after.entry - before.entry) * share);
    return { unixMs: after.unixMs, entry };
  }

  private get isCurrent(): boolean {
    const { group, sharedSettings } = this.parts;
    return group.leader() !== null && sharedSettings.settingsKnown === 'current';
  }

  private isLate(unixMs: number): boolean {
    return this.parts.clock.wallMs() - unixMs > lateMsMax;
  }

  private noteNow(): Note {
    const { group, report } = this.parts;
    const keyspace = group.keyspace();
    const { changes, unixMs } = keyspace;
    const isLive = keyspace === this.keyspace && this.wasCurrent && !this.isLate(unixMs);
    // Entries received to catch up have a known time too if they cover only a short period.
    const isShort = unixMs - this.unchangedMs < lateMsMax;
    return {
      changes,
      unixMs: isLive || isShort ? unixMs : null,
      entry: report.raftNumbers().lastApplied,
    };
  }

  /**
   * Returns the index of the first note that includes a change. `changes` is the counter's current
   * value, and `ago` is the number of changes since that one.
   */
  private firstSince(changes: number, ago: number): number {
    let [low, high] = [0, this.notes.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((changes - this.notes[middle]!.changes) >>> 0 <= ago) high = middle;
      else low = middle + 1;
    }
    return low;
  }

  /** Removes notes, more of them the older they are. A few hundred remain for a day. */
  private thin(): void {
    const nowMs = this.notes.at(-1)!.unixMs ?? this.parts.clock.wallMs();
    const kept: Note[] = [];
    this.notes.forEach((note, at) => {
      const [before, after] = [kept.at(-1), this.notes[at + 1]];
      const isEdge = !before?.unixMs || !after?.unixMs || note.unixMs === null;
      const gapMs = isEdge ? Number.POSITIVE_INFINITY : after.unixMs! - before.unixMs!;
      if (gapMs > (nowMs - (note.unixMs ?? 0)) * gapShare) kept.push(note);
    });
    const first = kept.findIndex(({ unixMs }) => unixMs !== null && nowMs - unixMs < ageMsMax);
    this.notes = kept.slice(Math.max(0, first, kept.length - inspectionLimits.changeNotesMax / 2));
  }
}
