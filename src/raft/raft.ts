/**
 * RaftCore runs consensus for one group as a synchronous state machine without clock, disk or
 * network. Its inputs are ticks, messages and results of the driver's work; its outputs are effects
 * for the driver (effects.ts).
 *
 * This file has the public methods and the rules on terms (5.1), which apply before the kind of a
 * message is checked. The roles are in follower.ts, candidate.ts and leader.ts.
 */

import { ApplyQueue } from './apply-queue.js';
import type { RaftConfig } from './config.js';
import { isMember } from './configuration.js';
import type { Effects, RoleChange } from './effects.js';
import { invariant } from './invariant.js';
import type { Lease } from './leases.js';
import type { Message, VoteRequest } from './messages.js';
import type { ChangeProposal, Proposal, SnapshotVerdict } from './proposal.js';
import { areMajority } from './quorum.js';
import { Roles } from './roles.js';
import { CoreState } from './state.js';
import { statusOf } from './status.js';
import type {
  Configuration,
  Contact,
  Entry,
  LogIndex,
  NodeId,
  RaftStatus,
  RestoredLog,
  Role,
  SnapshotMeta,
  Term,
} from './types.js';
import { answerVoteRequest, ignoresVoteRequest, isUpToDate, showsLeaderIsGone } from './vote.js';

export type { ChangeProposal, Proposal, SnapshotVerdict } from './proposal.js';

/** A follower keeps unapplied entries in memory up to this multiple of `logWindowBytesMax`. */
const backlogWindows = 4;

const none: readonly never[] = [];
const ignored: SnapshotVerdict = { action: 'ignore', keepsLog: false };

/**
 * Upper bound, in ticks, of the random delay after which this node starts an election when a
 * candidate cannot win.
 */
const ownElectionDelayTicks = 2;

export class RaftCore {
  private readonly state: CoreState;
  private readonly roles: Roles;
  private readonly applies: ApplyQueue;
  private announced: RoleChange;
  private commitSavedTick = 0;

  /** The applied index starts at the index of the restored snapshot. */
  constructor(config: RaftConfig, restored: RestoredLog) {
    this.state = new CoreState(config, restored);
    this.roles = new Roles(this.state);
    this.applies = new ApplyQueue(this.state);
    this.announced = { role: this.state.role, term: this.state.term, leader: null };
  }

  get id(): NodeId {
    return this.state.id;
  }

  get term(): Term {
    return this.state.term;
  }

  get role(): Role {
    return this.state.role;
  }

  /** The leader of the current term, or null if this node does not know it. */
  get leader(): NodeId | null {
    return this.state.leader;
  }

  get lastLeader(): NodeId | null {
    return this.state.lastLeader;
  }

  /**
   * True while this node takes part in a change of leader, from the first request for votes until
   * the new leader has committed an entry. If that stalls, this ends within an election timeout.
   */
  get isChangingLeader(): boolean {
    const { log, term, timer } = this.state;
    if (this.transferring && this.state.hasBacklog) return true;
    const isOver = this.recentLeaderContact && log.termAt(log.committed) === term;
    return !isOver && timer.awaitsElection;
  }

  /** True while the current term, or the first entry of the log's last term, isn't durable yet. */
  get isStoringTerm(): boolean {
    const { log, term, durability } = this.state;
    return durability.term !== term || log.termAt(log.stable) !== log.lastTerm;
  }

  get hasSeenShorterLog(): boolean {
    return this.state.hasSeenShorterLog;
  }

  get configuration(): Configuration {
    return this.state.configurations.latest;
  }

  /** Log index of the newest configuration. For one from a snapshot, the index of the snapshot. */
  get configurationIndex(): LogIndex {
    return this.state.configurations.latestIndex;
  }

  get commitIndex(): LogIndex {
    return this.state.log.committed;
  }

  get lastApplied(): LogIndex {
    return this.state.log.applied;
  }

  get lastLogIndex(): LogIndex {
    return this.state.log.lastIndex;
  }

  get stableIndex(): LogIndex {
    return this.state.log.stable;
  }

  get firstIndexInMemory(): LogIndex {
    return this.state.log.firstIndex;
  }

  get firstIndexOnDisk(): LogIndex {
    return this.state.log.firstOnDisk;
  }

  /** Returns the entry itself, not a copy, or null if it is not in memory. */
  entryAt(index: LogIndex): Entry | null {
    return this.state.log.entryAt(index);
  }

  /** Returns all entries after lastApplied, or null if some of them are only on disk. */
  unappliedEntries(): readonly Entry[] | null {
    const { log } = this.state;
    if (log.applied + 1 < log.firstIndex) return null;
    return log.slice(log.applied + 1, log.lastIndex, Number.POSITIVE_INFINITY);
  }

  /** Size of the entries that this leader proposed and that are not committed. 0 on other nodes. */
  get uncommittedBytes(): number {
    return this.roles.leader?.uncommittedBytes ?? 0;
  }

  /** True while a leadership transfer makes this leader refuse proposals. */
  get transferring(): boolean {
    return this.transferTarget !== null;
  }

  get transferTarget(): NodeId | null {
    return this.roles.leader?.transfer.target ?? null;
  }

  /** 0 unless this node is the leader. */
  get announcedCommit(): LogIndex {
    return this.roles.leader?.replicator.announcedCommit ?? 0;
  }

  get readyToServe(): boolean {
    return this.roles.leader?.readyToServe ?? false;
  }

  get wasMember(): boolean {
    return this.state.wasMember;
  }

  /** True if the committed configuration no longer names this node although an earlier one did. */
  get removed(): boolean {
    const { configurations, log, id } = this.state;
    return this.state.wasMember && !isMember(configurations.at(log.committed), id);
  }

  /** True on a leader, and while the election timer `hasRecentLeaderContact`. */
  get recentLeaderContact(): boolean {
    return this.state.role === 'leader' || this.state.timer.hasRecentLeaderContact;
  }

  /** Null if this node hasn't heard from a leader within the minimum election timeout. */
  get contact(): Contact | null {
    const { leader } = this.roles;
    const { id, term, leaderStatus, answeredRound, confirmedAnswers, configurations } = this.state;
    if (leader !== null) return { term, ...leader.contact };
    if (leaderStatus === null || !this.recentLeaderContact) return null;
    // The leader may have been replaced without knowing it. So unless it and this node form a
    // majority, a round is only confirmed once a majority has answered a later one.
    const { from, committed, answered } = leaderStatus;
    const majorityAnswered = Math.min(answered, confirmedAnswers.majorityRound);
    // If the two form a majority, the leader's receipt of our answer should be enough. But our
    // member list may be out of date, so we also wait for the leader to report a majority for that
    // round.
    const isMajority = areMajority(configurations.latest, id, from);
    const confirmed = isMajority ? majorityAnswered : Math.min(answered, confirmedAnswers.newest);
    return { term, committed, round: answeredRound, confirmed, majorityAnswered };
  }

  /** Returns the term of an entry, or null if it is not known in memory. */
  termAt(index: LogIndex): Term | null {
    return this.state.log.termAt(index);
  }

  /**
   * The age in ticks of the newest heartbeat round that a majority has answered. Infinity unless
   * this node is a leader that is ready to serve.
   */
  get answeredAgeTicks(): number {
    return this.roles.leader?.answeredAgeTicks ?? Number.POSITIVE_INFINITY;
  }

  /** The lease of this node, unless something other than time has ended it. */
  get lease(): Lease | null {
    const { leases, term, configurations, restoring } = this.state;
    const { own } = leases;
    if (own === null || own.term !== term || restoring !== null) return null;
    return configurations.latestIndex > own.index ? null : own;
  }

  get leaseHolders(): readonly NodeId[] {
    return this.roles.leader?.promises.holders ?? none;
  }

  get leaseWaitsMs(): ReadonlyMap<NodeId, number> {
    return this.state.leases.waitedMs;
  }

  /** True during the grace period that applyTook() starts. */
  get peersMayBeBusy(): boolean {
    return this.state.timer.isInGracePeriod;
  }

  status(): RaftStatus {
    return statusOf(this.state, this.roles.leader);
  }

  /**
   * The number of ticks until one of them has work to do, such as sending a heartbeat, if nothing
   * else happens first. An idle node can sleep until then. It is at least 1.
   */
  get nextWork(): number {
    return this.state.ignoredPreVote === null ? Math.max(1, this.roles.nextWork) : 1;
  }

  tick(): void {
    const { timer, config, durability } = this.state;
    this.roles.tick();
    this.reconsiderPreVote();
    if (timer.now - this.commitSavedTick < config.electionTicks) return;
    this.commitSavedTick = timer.now;
    durability.saveCommit();
  }

  step(message: Message): void {
    const { state } = this;
    if (message.group !== state.group || message.to !== state.id || message.from === state.id) {
      return;
    }
    if (message.kind === 'vote-request') {
      this.stepVoteRequest(message);
      return;
    }
    // A pre-vote does not raise the sender's term, so a voter with a lower term may grant it. The
    // answer is matched by `requestTerm` instead.
    const preVoteAnswer = message.kind === 'vote-response' && message.preVote;
    if (message.term < state.term && !preVoteAnswer) {
      this.answerStale(message);
      return;
    }
    if (message.term > state.term) {
      const leads = message.kind === 'append-request' || message.kind === 'heartbeat-request';
      this.roles.becomeFollower(message.term, leads ? message.from : null);
    }
    this.roles.step(message);
  }

  /** Appends a command if this node leads. `room` becomes `Entry.room`. */
  propose(data: Uint8Array, room = 0): Proposal {
    return this.roles.leader?.propose(data, room) ?? { ok: false, reason: 'not-leader' };
  }

  /**
   * Changes the membership to `next`, which must be complete and have an empty `outgoing`. If more
   * than one voter differs, the change goes through a joint configuration, which the leader ends
   * automatically once it is committed.
   */
  changeConfiguration(next: Configuration): ChangeProposal {
    return this.roles.leader?.changeConfiguration(next) ?? { ok: false, reason: 'not-leader' };
  }

  set readFloor(index: LogIndex) {
    this.state.readFloor = index;
  }

  /**
   * Requests a read index. effects.reads answers each token once, with -1 if it could not be
   * confirmed.
   */
  requestRead(token: number): void {
    this.roles.requestRead(token);
  }

  /** Asks the leader for a lease. It may be refused, or the request may be lost. */
  requestLease(): void {
    this.roles.requestLease();
  }

  /** Ends the use of leases in this process, so that the leader need not wait for it. */
  giveUpLeases(): void {
    this.roles.giveUpLeases();
  }

  /**
   * Starts a leadership transfer. Returns false if this node does not lead, `to` is not another
   * voter, or another transfer is in progress.
   */
  transferLeadership(to: NodeId): boolean {
    return this.roles.leader?.transferLeadership(to) ?? false;
  }

  /** Reports that the write with this number is durable. */
  written(seq: number): void {
    const { durability, log, config } = this.state;
    durability.written(seq);
    log.evict(config.logWindowBytesMax);
    // A leader proposes no faster than it applies, but nothing slows down what a follower receives.
    if (this.role !== 'leader') log.evictBacklog(backlogWindows * config.logWindowBytesMax);
    this.roles.written();
  }

  applied(index: LogIndex): void {
    const { log, config } = this.state;
    log.appliedTo(index);
    log.evict(config.logWindowBytesMax);
  }

  /** Evicts applied entries from memory down to this size. New entries fill the window again. */
  shrinkWindow(bytesMax: number): void {
    this.state.log.evict(bytesMax);
  }

  /**
   * Reports ticks that were not counted because the process was paused or busy. Call it after the
   * messages that arrived meanwhile, and the next tick. Followers may have waited for this leader
   * in that time, so it sends a heartbeat soon.
   */
  paused(ticks: number): void {
    if (ticks >= this.state.config.heartbeatTicks) this.roles.leader?.sendHeartbeatSoon();
    this.state.timer.missed(ticks);
    this.reconsiderPreVote();
  }

  /**
   * Reports whether this node needs long to apply the entries that are already committed. If so,
   * its grace period still keeps it from campaigning, but no longer from voting.
   */
  set hasBacklog(hasBacklog: boolean) {
    this.state.hasBacklog = hasBacklog;
  }

  /**
   * Announces that applying committed entries may take long, in which time a leader sends nothing.
   * It first sends the commit index to all followers, which then apply the entries at the same time
   * and know why it is silent.
   */
  applyMayTakeLong(): void {
    this.roles.leader?.sendCommitToAll();
  }

  /**
   * Reports that applying committed entries kept this node busy for this number of ticks, which it
   * did not count and in which it sent nothing. Other nodes apply the same entries, so their
   * silence is tolerated for longer: a follower keeps its leader, and a leader stays leader.
   */
  applyTook(ticks: number): void {
    const { state } = this;
    if (ticks < state.config.heartbeatTicks || state.leader === null) return;
    state.timer.startGracePeriod(ticks);
    state.answeredBeforeBusy = state.answeredRound;
    this.roles.leader?.sendHeartbeatSoon();
  }

  /**
   * Sends all entries to all followers now. Normally some followers get them with the next tick
   * (eager-followers.ts). Call it when an operation waits for other nodes.
   */
  replicateNow(): void {
    this.roles.leader?.replicateNow();
  }

  /**
   * Reports that clients of a follower wait for the entry at `index`, which this leader has just
   * proposed. The follower gets the entry and its commit index as soon as possible.
   */
  awaitedBy(peer: NodeId, index: LogIndex): void {
    this.roles.leader?.replicator.awaits(peer, index);
  }

  /**
   * Reports that a snapshot of this node is durable and that storage has entries from
   * `firstIndexOnDisk` on.
   */
  snapshotSaved(meta: SnapshotMeta, firstIndexOnDisk: LogIndex): void {
    this.state.log.snapshotSaved(meta, firstIndexOnDisk);
  }

  /**
   * Reports that a complete snapshot from the leader is durable (Figure 13). On `restore` the
   * driver replaces the state machine, and the stored log unless `keepsLog` is true. Then it calls
   * snapshotRestored(). No log write may be in flight.
   */
  snapshotReceived(from: NodeId, term: Term, meta: SnapshotMeta): SnapshotVerdict {
    const { state } = this;
    if (term < state.term || state.restoring !== null) return ignored;
    if (term === state.term && this.roles.leader !== null) return ignored;
    // The sender may no longer be the leader. Only heartbeats and appends tell who leads.
    if (term > state.term || this.roles.candidate !== null) this.roles.becomeFollower(term, null);
    state.timer.leaderContacted();
    if (meta.lastIncludedIndex <= state.log.committed) {
      if (this.beginRepair(from, meta)) return { action: 'restore', keepsLog: true };
      state.acknowledge(from, state.log.committed);
      return ignored;
    }
    state.restoringFrom = from;
    return { action: 'restore', keepsLog: this.beginRestore(meta) };
  }

  /**
   * Starts waiting for a snapshot to replace the node's incorrect state. During the wait, no
   * further entry is handed out to be applied, and a snapshot is also accepted at or below the
   * commit index. The log, the term and the vote stay as they are.
   */
  awaitRepair(): void {
    this.state.awaitsRepair = true;
  }

  stopAwaitingRepair(): void {
    this.state.awaitsRepair = false;
  }

  /** Reports that the state machine has the state of the snapshot. The log continues after it. */
  snapshotRestored(meta: SnapshotMeta): void {
    const { state } = this;
    invariant(state.restoring !== null, 'snapshotRestored() without snapshotReceived()');
    state.restoring = null;
    state.log.restored(meta.lastIncludedIndex);
    const to = state.leader ?? state.restoringFrom;
    if (to !== null && to !== state.id) state.acknowledge(to, meta.lastIncludedIndex);
  }

  /** Reports the end of a snapshot transfer. `meta` is the snapshot that was sent. */
  snapshotSent(to: NodeId, ok: boolean, meta: SnapshotMeta | null): void {
    this.roles.leader?.snapshotSent(to, ok && meta !== null ? meta.lastIncludedIndex : null);
  }

  /** Answers effects.oldEntries. `entries` is null if they were compacted away in the meantime. */
  oldEntriesRead(to: NodeId, entries: readonly Entry[] | null): void {
    this.roles.leader?.oldEntriesRead(to, entries);
  }

  /** Answers effects.committedWanted. */
  committedRead(entries: readonly Entry[]): void {
    this.applies.read(entries);
  }

  /**
   * Reports that messages to this peer were dropped. The leader probes its log before it sends
   * more. If the peer is this node's leader, any grace period ends, so its silence is no longer
   * blamed on a slow entry.
   */
  unreachable(peer: NodeId): void {
    if (peer === this.state.leader) this.state.timer.endGracePeriod();
    this.roles.leader?.unreachable(peer);
  }

  /**
   * Reports that this peer is alive although its heartbeats or answers may be delayed: it sent a
   * part of a long message, or sent something while a long message is being sent to it.
   */
  peerAlive(peer: NodeId): void {
    const { role, leader, timer } = this.state;
    if (role === 'leader') this.roles.leader?.peerAlive(peer);
    else if (role === 'follower' && peer === leader) timer.leaderSends();
  }

  /**
   * Reports that the connection to a peer broke, which usually means that its process ended. If the
   * peer is the leader, this node no longer refuses votes and starts an election early.
   */
  peerConnectionLost(peer: NodeId): void {
    this.unreachable(peer);
    if (peer !== this.state.leader) return;
    this.roles.follower.leaderConnectionLost();
  }

  /** Call this when the node has just started, or when a peer can be reached again. */
  campaignSoon(): void {
    const { role } = this.state;
    if (role === 'follower' || role === 'pre-candidate') this.roles.follower.campaignSoon();
  }

  hasEffects(): boolean {
    const { state } = this;
    return (
      state.messages.length > 0 ||
      state.reads.length > 0 ||
      state.writeReady ||
      this.applies.ready ||
      this.roles.leader?.flushDue === true ||
      this.roleChanged
    );
  }

  /**
   * Returns what the driver has to do now, or nothing if hasEffects() is false. See effects.ts for
   * the order.
   */
  takeEffects(): Effects {
    const { state } = this;
    this.roles.leader?.flush();
    const write = state.takeWrite();
    const committed = this.applies.take();
    const effects: Effects = {
      roleChange: this.takeRoleChange(),
      messages: state.messages,
      write,
      committed,
      reads: state.reads.length > 0 ? state.reads : none,
      oldEntries: state.oldEntries.length > 0 ? state.oldEntries : none,
      snapshots: state.snapshots.length > 0 ? state.snapshots : none,
      committedWanted: committed.length > 0 ? null : this.applies.takeWanted(),
    };
    state.clearOutput();
    return effects;
  }

  private stepVoteRequest(message: VoteRequest): void {
    const { state } = this;
    if (showsLeaderIsGone(state, message)) state.timer.forgetLeader();
    if (message.term >= state.term && ignoresVoteRequest(state, message)) {
      const mayNoticeLate = state.hasBacklog || state.timer.hasMissedTicks;
      if (message.preVote && mayNoticeLate && state.role !== 'leader') {
        state.ignoredPreVote = message;
      }
      return;
    }
    state.ignoredPreVote = null;
    if (!message.preVote && message.term > state.term) {
      this.roles.becomeFollower(message.term, null);
    }
    answerVoteRequest(state, message);
    state.timer.answeredCandidate();
    // The leader only sends new entries immediately to some followers. A candidate that lacks them
    // cannot win, but this node may, so it starts its own election soon.
    if (state.role === 'follower' && !isUpToDate(state, message)) {
      state.timer.shortenTimeout(state.config.random(ownElectionDelayTicks));
    }
    if (!isUpToDate(state, message)) state.hasSeenShorterLog = true;
  }

  private reconsiderPreVote(): void {
    const { state } = this;
    const request = state.ignoredPreVote;
    if (request === null || !state.timer.isLeaderSilent) return;
    state.ignoredPreVote = null;
    this.stepVoteRequest(request);
  }

  /**
   * Answers a message of an older term. An old leader must learn the new term, or a node with a
   * higher term could never rejoin.
   */
  private answerStale(message: Message): void {
    const { state } = this;
    if (message.kind === 'append-request') {
      state.send(state.appendResponse(message.from, false, message.prevLogIndex, 0, 0));
    } else if (message.kind === 'heartbeat-request') {
      const { group, id, term } = state;
      const to = message.from;
      state.send({ kind: 'heartbeat-response', group, from: id, to, term, round: 0 });
    }
  }

  /**
   * Starts installing a snapshot that replaces wrong data (see awaitRepair()). Returns false if no
   * repair is awaited, or if the snapshot would move the applied index back or beyond the durable
   * log.
   */
  private beginRepair(from: NodeId, meta: SnapshotMeta): boolean {
    const { state } = this;
    const { log } = state;
    const index = meta.lastIncludedIndex;
    if (!state.awaitsRepair || index <= log.handedOut || index > log.stable) return false;
    log.snapshotSaved(meta, log.firstOnDisk);
    state.restoring = meta;
    state.restoringFrom = from;
    return true;
  }

  /** Returns true if the log after the snapshot is kept (requirement 46). */
  private beginRestore(meta: SnapshotMeta): boolean {
    const { state } = this;
    const { log } = state;
    const index = meta.lastIncludedIndex;
    invariant(state.durability.idle, 'a snapshot replaces the log beside a write');
    const keepsLog = log.stable >= index && log.termAt(index) === meta.lastIncludedTerm;
    log.restore(meta, keepsLog);
    if (!keepsLog) state.logReplaced(index);
    state.configurations.restore(meta, keepsLog);
    state.configurationChanged();
    state.restoring = meta;
    return keepsLog;
  }

  private get roleChanged(): boolean {
    const { role, term, leader } = this.announced;
    const { state } = this;
    return role !== state.role || term !== state.term || leader !== state.leader;
  }

  private takeRoleChange(): RoleChange | null {
    if (!this.roleChanged) return null;
    const { role, term, leader } = this.state;
    this.announced = { role, term, leader };
    return this.announced;
  }
}
