/**
 * Sends the leader's log to its followers. Everything is sent by flush(), once per event loop
 * iteration, so that each follower gets one message with all new entries.
 *
 * Invariants: the data in flight to one follower is limited. Entries that are no longer in memory
 * are read from disk, one read per follower at a time, and those no longer on disk are replaced by
 * a snapshot. So a follower that is down costs no memory.
 */

import { idsOf, incarnationOf, isVoter } from './configuration.js';
import { EagerFollowers } from './eager-followers.js';
import { entryBytes } from './log.js';
import type { HeartbeatRequest } from './messages.js';
import { Progress } from './progress.js';
import { quorumValue } from './quorum.js';
import type { CoreState } from './state.js';
import type { Entry, LogIndex, NodeId, Term } from './types.js';

/** One round of heartbeats. */
export interface HeartbeatRound {
  readonly round: number;
  /**
   * True if the round goes to all peers, including learners. A response to such a round also lets
   * resume() check whether appends to that peer were lost.
   */
  readonly everyone: boolean;
  /** The only voters to ask, or null for all of them. */
  readonly only: readonly NodeId[] | null;
}

interface Piece {
  readonly from: LogIndex;
  readonly entries: readonly Entry[];
  readonly bytes: number;
}

export class Replicator {
  readonly peers = new Map<NodeId, Progress>();
  /**
   * The incarnation that each peer's progress refers to. A peer with a new directory has lost its
   * log, so its old `matchIndex` must not count toward a commit.
   */
  private readonly directories = new Map<NodeId, string>();
  /** Removed peers and the tick until which they still get messages. */
  private readonly leaving = new Map<NodeId, number>();
  /** The last part cut from the log. The next follower most likely needs the same one. */
  private piece: Piece | null = null;

  /**
   * Last index when this term began. Earlier leaders may have committed entries up to it, even if
   * this node does not know (figure 8).
   */
  private readonly inheritedIndex: LogIndex;

  /**
   * The highest commit index sent to any follower. Clients may already have read those entries
   * there, so the leader must apply them before it serves a read under its own lease.
   */
  announcedCommit: LogIndex = 0;
  /** The newest heartbeat round that has been sent to any follower. */
  private newestRound = 0;
  private readonly eager: EagerFollowers;

  constructor(private readonly state: CoreState) {
    this.eager = new EagerFollowers(state, this.peers);
    this.inheritedIndex = state.log.lastIndex;
    this.updatePeers(state.log.lastIndex + 1);
  }

  /**
   * Updates `peers` to the newest configuration. New peers get entries from `nextIndex` on. Removed
   * peers are kept for one election timeout, so that they learn of their removal.
   */
  updatePeers(nextIndex: LogIndex): void {
    const { configurations, config, timer, id } = this.state;
    const wanted = idsOf(configurations.latest).filter((peer) => peer !== id);
    for (const peer of wanted) {
      const directory = incarnationOf(configurations.latest, peer);
      const cameBack = this.leaving.delete(peer);
      if (this.directories.get(peer) === directory && !cameBack) continue;
      this.directories.set(peer, directory);
      this.peers.set(peer, new Progress(peer, nextIndex, timer.now, config));
    }
    for (const peer of this.peers.keys()) {
      if (!wanted.includes(peer) && !this.leaving.has(peer)) {
        this.leaving.set(peer, timer.now + config.electionTicks);
      }
    }
  }

  isLeaving(peer: NodeId): boolean {
    return this.leaving.has(peer);
  }

  /**
   * The newest heartbeat round that a majority has answered. With a single voter, this includes
   * rounds that haven't been sent yet.
   */
  get confirmedRound(): number {
    return quorumValue(this.state.configurations.latest, (id) => this.roundOf(id));
  }

  private roundOf(id: NodeId): number {
    return id === this.state.id ? Number.POSITIVE_INFINITY : (this.peers.get(id)?.round ?? 0);
  }

  /** Returns true if there are entries to send that waited for this tick. */
  tick(): boolean {
    this.removeLeft();
    this.eager.tick();
    return this.markAllDue();
  }

  /** True if all reachable followers have all entries and the newest commit index. */
  get isSettled(): boolean {
    const { committed, lastIndex } = this.state.log;
    for (const progress of this.peers.values()) {
      if (progress.state !== 'replicate') continue;
      if (progress.matchIndex < lastIndex || progress.commitSent < committed) return false;
    }
    return this.leaving.size === 0;
  }

  /**
   * Marks all followers with missing entries, so that the next flush sends them. Returns true if
   * there are any.
   */
  markAllDue(): boolean {
    let found = false;
    for (const progress of this.peers.values()) {
      if (progress.nextIndex > this.state.log.lastIndex) continue;
      progress.isDue = true;
      found = true;
    }
    return found;
  }

  awaits(peer: NodeId, index: LogIndex): void {
    const progress = this.peers.get(peer);
    if (progress === undefined) return;
    progress.isDue = true;
    progress.awaited = index;
  }

  resetEagerFollowers(): void {
    this.eager.forget();
  }

  private removeLeft(): void {
    for (const [peer, until] of this.leaving) {
      if (this.state.timer.now < until) continue;
      this.leaving.delete(peer);
      this.directories.delete(peer);
      this.peers.delete(peer);
    }
  }

  /**
   * Sends entries, heartbeats and commit indexes. A new commit index normally travels with an
   * append or a heartbeat. A follower that gets neither is sent a separate message, but only if it
   * doesn't know about a commit up to `commitMax`, or up to the entry that its clients are waiting
   * for (`awaited`).
   */
  flush(heartbeats: HeartbeatRound | null, commitMax: LogIndex): void {
    const { log, configurations } = this.state;
    const usesEager = !this.eager.areReplaced;
    for (const progress of this.peers.values()) {
      const maySend = this.maySendNow(progress) || (usesEager && this.eager.has(progress.id));
      const sent = maySend && this.sendEntries(progress);
      if (heartbeats !== null && this.isAsked(progress.id, heartbeats)) {
        this.sendHeartbeat(progress, heartbeats.round);
        if (heartbeats.everyone && !sent) progress.heartbeatSent();
      } else if (!sent) this.sendCommit(progress, Math.max(commitMax, progress.awaited));
      // A learner may be far away and answer reads there. If the commit index waited for its
      // acknowledgement, its data would be older by a round trip.
      if (!sent && !isVoter(configurations.latest, progress.id)) {
        this.sendCommitAhead(progress, Math.min(log.committed, commitMax));
      }
    }
    this.piece = null;
  }

  private maySendNow(progress: Progress): boolean {
    return progress.isDue || progress.state !== 'replicate';
  }

  private isAsked(peer: NodeId, { everyone, only }: HeartbeatRound): boolean {
    if (everyone) return true;
    return only?.includes(peer) ?? isVoter(this.state.configurations.latest, peer);
  }

  /**
   * Call this when a peer responds. It unpauses the peer. If the entries in flight seem to be lost,
   * it sends an empty append, whose response shows which entries the peer has. If the term for that
   * append is unknown, it probes again from the last match, without pausing.
   */
  resume(progress: Progress): void {
    if (!progress.resume(this.state.log.lastIndex)) return;
    const prev = progress.nextIndex - 1;
    const prevTerm = this.termAt(progress, prev);
    if (prevTerm === null) progress.becomeProbe(progress.matchIndex + 1);
    else this.sendAppend(progress, prev, prevTerm, []);
  }

  /**
   * Returns the term of the entry at `index`, or null if it isn't known. The entry must be from
   * this term, be in memory, or be the last one that was read from disk for this peer.
   */
  private termAt(progress: Progress, index: LogIndex): Term | null {
    if (index > this.inheritedIndex) return this.state.term;
    const oldEntry = progress.lastOldEntry;
    return this.state.log.termAt(index) ?? (oldEntry?.index === index ? oldEntry.term : null);
  }

  oldEntriesRead(progress: Progress, entries: readonly Entry[] | null): void {
    if (!progress.oldEntriesWanted) return;
    progress.oldEntriesWanted = false;
    if (entries === null || entries.length === 0) this.requestSnapshot(progress);
    else if (progress.maySend) this.sendOldEntries(progress, entries);
  }

  /** Returns true if it sent an append, including an empty one as a probe. */
  private sendEntries(progress: Progress): boolean {
    const { log } = this.state;
    let sent = false;
    while (progress.maySend && progress.nextIndex <= log.lastIndex) {
      if (progress.nextIndex < log.firstIndex) {
        this.requestOldEntries(progress);
        return sent;
      }
      const { entries, bytes } = this.cut(progress.nextIndex);
      const prev = progress.nextIndex - 1;
      this.sendAppend(progress, prev, log.termAt(prev)!, entries);
      progress.sentEntries(prev + entries.length, bytes);
      sent = true;
    }
    if (progress.nextIndex > log.lastIndex) progress.isDue = false;
    return this.probeEnd(progress) || sent;
  }

  /**
   * Probes the end of the log. There are no entries to send, but the match must still be found.
   * Returns true if a probe was sent.
   */
  private probeEnd(progress: Progress): boolean {
    const { log } = this.state;
    const unknown = progress.state === 'probe' && progress.matchIndex < log.lastIndex;
    if (!unknown || !progress.maySend || progress.nextIndex <= log.lastIndex) return false;
    this.sendAppend(progress, log.lastIndex, log.lastTerm, []);
    progress.sentEntries(log.lastIndex, 0);
    return true;
  }

  /** Returns the entries for one append, starting at index `from`. */
  private cut(from: LogIndex): Piece {
    if (this.piece !== null && this.piece.from === from) return this.piece;
    const { log, config } = this.state;
    const entries = log.slice(from, log.lastIndex, config.appendBytesMax);
    this.piece = { from, entries, bytes: bytesOf(entries) };
    return this.piece;
  }

  private sendAppend(
    progress: Progress,
    prevLogIndex: LogIndex,
    prevLogTerm: Term,
    entries: readonly Entry[],
  ): void {
    const { state } = this;
    const leaderCommit = state.log.committed;
    this.announcedCommit = leaderCommit;
    progress.recordAppend(leaderCommit, prevLogIndex + entries.length);
    state.send({
      kind: 'append-request',
      group: state.group,
      from: state.id,
      to: progress.id,
      term: state.term,
      prevLogIndex,
      prevLogTerm,
      leaderCommit,
      entries,
    });
  }

  private sendHeartbeat(progress: Progress, round: number): void {
    const { state } = this;
    // The rest of the follower's log is not known to match, so it must not be committed (as in
    // etcd).
    const leaderCommit = Math.min(state.log.committed, progress.matchIndex);
    progress.commitSent = Math.max(progress.commitSent, leaderCommit);
    this.announcedCommit = Math.max(this.announcedCommit, leaderCommit);
    this.newestRound = Math.max(this.newestRound, round);
    const leaseMs = round === 0 ? 0 : state.leases.boundMs;
    const heartbeat: HeartbeatRequest = {
      kind: 'heartbeat-request',
      group: state.group,
      from: state.id,
      to: progress.id,
      term: state.term,
      leaderCommit,
      committed: Math.max(state.log.committed, this.inheritedIndex),
      round,
      answered: progress.round,
      majorityAnswered: Math.min(this.confirmedRound, this.newestRound),
    };
    state.send(leaseMs === 0 ? heartbeat : { ...heartbeat, leaseMs });
  }

  /**
   * Sends the commit index in a heartbeat without a round, because no other message contains it
   * now.
   */
  sendCommit(progress: Progress, commitMax: LogIndex): void {
    const commit = Math.min(this.state.log.committed, progress.matchIndex, commitMax);
    if (commit > progress.commitSent) this.sendHeartbeat(progress, 0);
  }

  /** Sends the commit index also to followers that have not acknowledged the entries yet. */
  sendCommitToAll(): void {
    const { committed } = this.state.log;
    for (const progress of this.peers.values()) this.sendCommitAhead(progress, committed);
  }

  /**
   * Sends the commit index to a follower that may not have acknowledged the entries yet, in an
   * append without entries. Does nothing if the follower has or will have `commit` anyway.
   */
  private sendCommitAhead(progress: Progress, commit: LogIndex): void {
    const prev = progress.nextIndex - 1;
    if (progress.state !== 'replicate' || prev < commit || progress.willKnowCommit(commit)) return;
    const prevTerm = this.termAt(progress, prev);
    if (prevTerm !== null) this.sendAppend(progress, prev, prevTerm, []);
  }

  /**
   * Requests entries from disk. Includes the entry before the first missing one if its term is no
   * longer in memory.
   */
  private requestOldEntries(progress: Progress): void {
    if (progress.oldEntriesWanted) return;
    const { log, config } = this.state;
    const prev = progress.nextIndex - 1;
    const from = this.termAt(progress, prev) === null ? prev : progress.nextIndex;
    if (from < log.firstOnDisk) {
      this.requestSnapshot(progress);
      return;
    }
    progress.oldEntriesWanted = true;
    this.state.oldEntries.push({ to: progress.id, from, maxBytes: config.appendBytesMax });
  }

  /**
   * Sends entries that were read from disk. They are committed, so they are valid even if the read
   * was requested some time ago.
   */
  private sendOldEntries(progress: Progress, read: readonly Entry[]): void {
    const { log } = this.state;
    const prev = progress.nextIndex - 1;
    const entryBefore = read.find((entry) => entry.index === prev);
    if (entryBefore !== undefined) progress.lastOldEntry = positionOf(entryBefore);
    const prevTerm = this.termAt(progress, prev);
    const entries = read.filter((e) => e.index > prev && e.index < log.firstIndex);
    if (prevTerm === null || entries.length === 0 || entries[0]!.index !== prev + 1) return;
    this.sendAppend(progress, prev, prevTerm, entries);
    progress.sentEntries(prev + entries.length, bytesOf(entries));
    progress.lastOldEntry = positionOf(entries[entries.length - 1]!);
  }

  /**
   * Requests a snapshot for a peer, unless the peer is silent and the transfer would fail. Its next
   * answer leads to another attempt.
   */
  private requestSnapshot(progress: Progress): void {
    const { timer, config, log } = this.state;
    const alive =
      progress.hasAnswered && timer.now - progress.lastContactTick < config.electionTicks;
    if (!alive) {
      progress.becomePausedProbe(progress.nextIndex);
      return;
    }
    progress.becomeSnapshot(log.firstOnDisk - 1);
    this.state.snapshots.push(progress.id);
  }
}

function positionOf(entry: Entry): { readonly index: LogIndex; readonly term: Term } {
  return { index: entry.index, term: entry.term };
}

function bytesOf(entries: readonly Entry[]): number {
  let bytes = 0;
  for (const entry of entries) bytes += entryBytes(entry);
  return bytes;
}
