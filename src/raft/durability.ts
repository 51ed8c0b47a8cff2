/**
 * Tracks log writes in flight and the messages that wait for them.
 *
 * Invariants: each write contains everything that changed since the one before. Writes that only
 * append may run concurrently and end in order; every other write runs alone. A message is sent
 * only when the term, vote and entries on which it depends are durable (Figure 2: "before
 * responding to RPCs").
 */

import type { LogWrite } from './effects.js';
import { invariant } from './invariant.js';
import type { RaftLog } from './log.js';
import type { Message } from './messages.js';
import type { Entry, HardState, LogIndex, NodeId, Term } from './types.js';

const noEntries: readonly Entry[] = [];
const noMessages: readonly Message[] = [];

/** While the disk hangs, we drop the oldest messages beyond this many, which Raft tolerates. */
const heldMessagesMax = 4096;

interface InFlight {
  readonly seq: number;
  readonly hardState: HardState | null;
  readonly lastIndex: LogIndex;
  readonly lastTerm: Term;
  readonly appends: boolean;
}

export class Durability {
  /**
   * The term and vote that are on disk, which may lag behind those in CoreState. If we sent a vote
   * before it got here, a restart could forget it, and this node could vote twice in one term.
   */
  term: Term;
  votedFor: NodeId | null;
  /** The term and vote that the next write will store. */
  private wantedTerm: Term;
  private wantedVote: NodeId | null;
  private hardStateChanged = false;
  /**
   * The commit index that was last passed to a write. It is only a hint, which lets a restarted
   * node apply its log before it hears from a leader, so it is safe to lose.
   */
  private commitWritten: LogIndex;
  private commitWanted = false;
  /** The next write must first remove the stored entries from this index on. */
  private truncateFrom: LogIndex | null = null;
  /** The first entry that is neither on disk nor part of a write in flight. */
  private unwrittenFrom: LogIndex;
  /** Writes in flight, oldest first. */
  private readonly inFlight: InFlight[] = [];
  private lastSeq = 0;
  /** Messages that depend on changes that aren't durable yet. */
  private held: Message[] = [];

  constructor(
    private readonly log: RaftLog,
    hardState: HardState,
    private readonly writesMax: number,
  ) {
    this.term = hardState.term;
    this.votedFor = hardState.votedFor;
    this.wantedTerm = hardState.term;
    this.wantedVote = hardState.votedFor;
    this.commitWritten = hardState.commit;
    this.unwrittenFrom = log.lastIndex + 1;
  }

  setHardState(term: Term, votedFor: NodeId | null): void {
    if (term === this.wantedTerm && votedFor === this.wantedVote) return;
    this.wantedTerm = term;
    this.wantedVote = votedFor;
    this.hardStateChanged = true;
  }

  /** Requests a write that advances `commitWritten`, without a sync of its own. */
  saveCommit(): void {
    if (this.log.committed > this.commitWritten) this.commitWanted = true;
  }

  /** Called after the log was truncated in memory. */
  truncated(index: LogIndex): void {
    if (index >= this.unwrittenFrom) return;
    this.unwrittenFrom = index;
    this.truncateFrom = Math.min(this.truncateFrom ?? index, index);
  }

  /** Called after the driver replaced the stored log by a snapshot. */
  replaced(lastIncludedIndex: LogIndex): void {
    this.unwrittenFrom = lastIncludedIndex + 1;
    this.truncateFrom = null;
  }

  /**
   * Keeps a message until the next write is durable, or until no write is in flight. This may be
   * later than necessary.
   */
  hold(message: Message): void {
    if (this.held.push(message) > heldMessagesMax) this.held.shift();
  }

  get idle(): boolean {
    return this.inFlight.length === 0;
  }

  /** True if takeWrite() or release() would do something. */
  get ready(): boolean {
    return this.willWrite || (this.idle && this.held.length > 0);
  }

  /**
   * Adds messages that no longer have to wait to `out`. Call it only when there is nothing to
   * write.
   */
  release(out: Message[]): void {
    if (!this.idle || this.held.length === 0) return;
    for (const message of this.held) out.push(message);
    this.held = [];
  }

  get willWrite(): boolean {
    return this.dirty && (this.idle || this.mayJoin);
  }

  /**
   * Returns the next write, with all messages that wait for it. Call it only if `willWrite` is
   * true.
   */
  takeWrite(): LogWrite {
    invariant(this.willWrite, 'a write without need, or beside one that must be alone');
    const { log, appends } = this;
    const entries =
      this.unwrittenFrom <= log.lastIndex
        ? log.slice(this.unwrittenFrom, log.lastIndex, Number.POSITIVE_INFINITY)
        : noEntries;
    const sync = !appends || entries.length > 0;
    const hardState = this.takeHardState();
    const seq = ++this.lastSeq;
    const { truncateFrom } = this;
    this.inFlight.push({
      seq,
      hardState,
      lastIndex: log.lastIndex,
      lastTerm: log.lastTerm,
      appends,
    });
    this.unwrittenFrom = log.lastIndex + 1;
    this.truncateFrom = null;
    const afterwards = this.held.length === 0 ? noMessages : this.held;
    if (this.held.length > 0) this.held = [];
    return { seq, hardState, truncateFrom, entries, sync, appends, afterwards };
  }

  /** Called when the oldest write in flight is durable. */
  written(seq: number): void {
    const write = this.inFlight.shift();
    invariant(write !== undefined && write.seq === seq, 'written() out of order');
    if (write.hardState !== null) {
      this.term = write.hardState.term;
      this.votedFor = write.hardState.votedFor;
    }
    this.log.stableTo(write.lastIndex, write.lastTerm);
  }

  /** The value of `LogWrite.appends` for the next write. */
  private get appends(): boolean {
    return !this.hardStateChanged && this.truncateFrom === null;
  }

  /**
   * True if the next write may run together with those in flight. A hint of the commit index alone
   * is not worth a concurrent write.
   */
  private get mayJoin(): boolean {
    const { inFlight } = this;
    const joins = this.appends && this.unwrittenFrom <= this.log.lastIndex;
    return joins && inFlight[0]!.appends && inFlight.length < this.writesMax;
  }

  private get dirty(): boolean {
    return (
      this.unwrittenFrom <= this.log.lastIndex ||
      this.hardStateChanged ||
      this.truncateFrom !== null ||
      this.commitWanted
    );
  }

  private takeHardState(): HardState | null {
    // A restart loads every entry after the hint into memory, so the hint must keep up with the
    // window. Under heavy load, the periodic one would lag by hundreds of MiB.
    const isHintOld = this.log.beforeIndex > this.commitWritten;
    if (!this.hardStateChanged && !this.commitWanted && !isHintOld) return null;
    this.hardStateChanged = false;
    this.commitWanted = false;
    this.commitWritten = Math.min(this.log.committed, this.log.lastIndex);
    return { term: this.wantedTerm, votedFor: this.wantedVote, commit: this.commitWritten };
  }
}
