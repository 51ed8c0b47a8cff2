/**
 * What the leader knows about one follower, and what it may send next.
 *
 * - probe: sends one append and waits for its answer, because nextIndex is a guess.
 * - replicate: advances nextIndex when entries are sent, within the limits of `inflights`.
 * - snapshot: sends nothing until the transfer has ended or the follower has acknowledged later
 *   entries.
 *
 * Invariant: matchIndex < nextIndex, and matchIndex never decreases in one term.
 */
import { Inflights } from './inflights.js';
import type { LogIndex, NodeId, Term } from './types.js';

export interface ProgressBounds {
  readonly inflightAppendsMax: number;
  readonly inflightBytesMax: number;
}

export class Progress {
  state: 'probe' | 'replicate' | 'snapshot' = 'probe';
  /** The follower has acknowledged that its log is durable and matches ours up to this index. */
  matchIndex: LogIndex = 0;
  readonly inflights: Inflights;
  /**
   * The highest commit index sent to this follower, as far as its log is known to match ours. It
   * stops us from sending the same commit index again.
   */
  commitSent: LogIndex = 0;
  /** Makes the next flush send all missing entries, even if this isn't an eager follower. */
  isDue = false;
  /**
   * The newest entry that this follower's clients are waiting for. The follower answers them when
   * it applies the entry, so it is told about that commit immediately instead of at the next tick.
   */
  awaited: LogIndex = 0;
  /** The commit index that the newest append carried, and the index of its last entry. */
  private lastAppend = { commit: 0, through: 0 };
  /** The newest ReadIndex round that the follower has answered. */
  round = 0;
  /**
   * When that round was sent. A response may have been delayed, so it only proves that the follower
   * accepted this leader at some point after this tick, however recently it arrived.
   */
  roundSentTick = Number.NEGATIVE_INFINITY;
  /** True while we read old entries from disk for this follower. Only one read runs at a time. */
  oldEntriesWanted = false;
  /**
   * The entry from disk that the next append follows. Its term may no longer be in memory, but that
   * append needs it as `prevLogTerm`.
   */
  lastOldEntry: { readonly index: LogIndex; readonly term: Term } | null = null;
  /**
   * Whether the follower has responded in this term. `lastContactTick` can't tell, because it
   * starts out recent, and we don't want to start a snapshot transfer to a node that is down.
   */
  hasAnswered = false;
  /**
   * While we wait for a snapshot transfer, this is the index just before the oldest entry on disk.
   * Once the follower acknowledges it, the log is enough to catch up. A lower acknowledgement is a
   * late one, and resuming on it would just request another snapshot.
   */
  private snapshotFloor: LogIndex = 0;
  /**
   * Stops further appends while probing, until the follower responds. Otherwise, every flush would
   * resend the same entries to a follower that may reject them or be down.
   */
  private paused = false;
  /**
   * Set by a regular heartbeat that goes out without an append, and cleared by the next heartbeat
   * response. ReadIndex rounds produce far more responses, so this limits retries to one per
   * regular heartbeat.
   */
  private probeDue = false;
  /**
   * The value of `matchIndex` at the previous check. If it hasn't moved although the follower is
   * responding, an append or its acknowledgement may be lost. `nextIndex` is already past those
   * entries, so without this check, nothing would resend them until the next write.
   */
  private matchAtProbe: LogIndex = -1;

  /**
   * `lastContactTick` starts at the current tick, which gives a new follower one election timeout
   * to respond before it counts against the leader's majority.
   */
  constructor(
    readonly id: NodeId,
    public nextIndex: LogIndex,
    public lastContactTick: number,
    bounds: ProgressBounds,
  ) {
    this.inflights = new Inflights(bounds.inflightAppendsMax, bounds.inflightBytesMax);
  }

  get maySend(): boolean {
    if (this.state === 'snapshot') return false;
    return this.state === 'probe' ? !this.paused : !this.inflights.full;
  }

  recordContact(tick: number): void {
    this.lastContactTick = tick;
    this.hasAnswered = true;
  }

  /**
   * Records an append. The follower uses its commit index only up to the last entry of the append.
   */
  recordAppend(commit: LogIndex, through: LogIndex): void {
    this.lastAppend = { commit, through };
    this.commitSent = Math.max(this.commitSent, Math.min(commit, this.matchIndex));
  }

  /** Returns true if the follower has or will have this commit index, unless a message is lost. */
  willKnowCommit(commit: LogIndex): boolean {
    return (
      Math.max(this.commitSent, Math.min(this.lastAppend.commit, this.lastAppend.through)) >= commit
    );
  }

  sentEntries(lastIndex: LogIndex, bytes: number): void {
    if (this.state === 'probe') {
      this.paused = true;
      return;
    }
    this.nextIndex = lastIndex + 1;
    this.inflights.add(lastIndex, bytes);
  }

  /** Returns false if the acknowledgement contains nothing new (requirement 24). */
  acked(index: LogIndex): boolean {
    const news = index > this.matchIndex || (this.state === 'probe' && index === this.matchIndex);
    if (!news) return false;
    this.matchIndex = index;
    if (index >= this.lastAppend.through) {
      this.commitSent = Math.max(this.commitSent, Math.min(this.lastAppend.commit, index));
    }
    this.nextIndex = Math.max(this.nextIndex, index + 1);
    if (this.state === 'replicate') this.inflights.freeTo(index);
    else if (this.state === 'probe' || index >= this.snapshotFloor) this.becomeReplicate();
    return true;
  }

  /**
   * Handles the refusal of prevLogIndex `refused`. `hint` is the next index at which a match is
   * possible. Returns false for a late answer to an append that no longer matters.
   */
  rejected(refused: LogIndex, hint: LogIndex): boolean {
    if (this.state === 'snapshot' || refused <= this.matchIndex) return false;
    if (this.state === 'probe' && refused !== this.nextIndex - 1) return false;
    const next = Math.min(refused, hint + 1);
    this.becomeProbe(next);
    return true;
  }

  becomeProbe(nextIndex: LogIndex): void {
    this.state = 'probe';
    this.nextIndex = Math.max(nextIndex, this.matchIndex + 1);
    this.paused = false;
    this.inflights.reset();
  }

  /** Like becomeProbe(), but sends nothing until the follower responds again. */
  becomePausedProbe(nextIndex: LogIndex): void {
    this.becomeProbe(nextIndex);
    this.paused = true;
  }

  becomeSnapshot(floor: LogIndex): void {
    this.state = 'snapshot';
    this.snapshotFloor = floor;
    this.inflights.reset();
  }

  private becomeReplicate(): void {
    this.state = 'replicate';
    this.nextIndex = this.matchIndex + 1;
    this.paused = false;
    this.inflights.reset();
  }

  /** Records that a heartbeat was sent. The next answer may start a probe for lost messages. */
  heartbeatSent(): void {
    this.probeDue = true;
  }

  /**
   * Called when the follower answers. Returns true if an empty append should check what the
   * follower has, because entries are in flight and none were acknowledged since the last check.
   */
  resume(lastIndex: LogIndex): boolean {
    if (!this.probeDue) return false;
    this.probeDue = false;
    this.paused = false;
    const stuck = this.matchIndex < lastIndex && this.matchIndex === this.matchAtProbe;
    this.matchAtProbe = this.matchIndex;
    return stuck && this.state === 'replicate';
  }
}
