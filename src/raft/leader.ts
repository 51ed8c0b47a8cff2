/**
 * One term of leadership, from election to stepping down (Figure 2, "Leaders").
 *
 * Invariants: only entries of its own term are committed by counting (5.4.2), in both halves of a
 * joint configuration. The leader counts itself only for entries that are durable on its own disk.
 * Without contact to a majority for one election timeout it steps down (check-quorum, dissertation
 * 6.2).
 */
import { finalConfiguration, isJoint, isVoter, planChange } from './configuration.js';
import { invariant } from './invariant.js';
import { LeasePromises } from './lease-promises.js';
import { entryBytes } from './log.js';
import type {
  AppendResponse,
  HeartbeatResponse,
  LeaseRequest,
  Message,
  ReadIndexRequest,
} from './messages.js';
import type { Progress } from './progress.js';
import type { ChangeProposal, Proposal } from './proposal.js';
import { areMajority, quorumValue } from './quorum.js';
import { type AskedLease, LeaderReads, QuickVoters } from './read-index.js';
import { type HeartbeatRound, Replicator } from './replicator.js';
import { RoundClock } from './round-clock.js';
import type { CoreState } from './state.js';
import { Transfer } from './transfer.js';
import type { Transitions } from './transitions.js';
import type { Configuration, Contact, Entry, EntryKind, LogIndex, NodeId } from './types.js';

/** A lease request waits among the reads, but nothing looks at its token. */
const noToken = 0;

const noBytes = new Uint8Array(0);

export class Leader {
  readonly replicator: Replicator;
  readonly transfer: Transfer;
  readonly promises: LeasePromises;
  /** Proposals are refused above a limit, so that a leader without a majority can't fill memory. */
  uncommittedBytes = 0;
  /**
   * True once an entry from this term is committed. Until then, this node's commit index may be
   * behind what earlier leaders acknowledged, so reads and membership changes have to wait.
   */
  readyToServe = false;
  private readonly reads: LeaderReads;
  /** Remembers when each round was sent, for two election timeouts. */
  private readonly rounds: RoundClock;
  private readonly quick = new QuickVoters();
  /** True if the newest round was sent only to the quickest voters. */
  private askedQuickOnly = false;
  private flushWanted = false;
  /**
   * Followers are told about commits up to this index even if that takes an extra message. Later
   * commits travel with the next append, or wait for the next tick.
   */
  private commitDue: LogIndex = 0;
  private heartbeatWanted = true;
  private lastHeartbeatTick: number;

  constructor(
    private readonly state: CoreState,
    private readonly roles: Transitions,
  ) {
    this.replicator = new Replicator(state);
    this.transfer = new Transfer(state);
    this.reads = new LeaderReads(state.config.readTokensMax);
    this.rounds = new RoundClock(2 * state.config.electionTicks);
    this.lastHeartbeatTick = state.timer.now;
    // A node that the newest configuration removes may still hold a lease, although it isn't among
    // the peers.
    const unknown = this.latestIsCommitted ? [] : [null];
    this.promises = new LeasePromises(state, [...this.replicator.peers.keys(), ...unknown]);
  }

  /**
   * Appends a no-op at once (Figure 2), because entries of earlier terms are committed only
   * together with one of this term.
   */
  start(): void {
    const { log } = this.state;
    for (const entry of log.slice(log.committed + 1, log.lastIndex, Number.POSITIVE_INFINITY)) {
      this.uncommittedBytes += entryBytes(entry);
    }
    this.append('noop', noBytes, null);
  }

  get flushDue(): boolean {
    return this.flushWanted || this.heartbeatWanted;
  }

  /** Advances the timeouts. */
  tick(): void {
    const { timer, config, log } = this.state;
    if (this.replicator.tick()) this.flushWanted = true;
    this.announceCommit(log.applied);
    this.transfer.tick();
    if (timer.now - this.lastHeartbeatTick >= config.heartbeatTicks) {
      this.lastHeartbeatTick = timer.now;
      this.heartbeatWanted = true;
    }
    if (this.roundDue) this.flushWanted = true;
    if (timer.isInGracePeriod && this.answeredTick > timer.graceStartTick) timer.endGracePeriod();
    if (timer.now - this.lastContactTick >= config.electionTicks && !timer.isInGracePeriod) {
      this.roles.becomeFollower(this.state.term, null);
    } else if (this.promises.tick()) this.advanceCommit();
  }

  /** Sends a heartbeat with the next flush instead of at the next heartbeat interval. */
  sendHeartbeatSoon(): void {
    this.heartbeatWanted = true;
  }

  /** The newest tick since which a majority has been in contact with this leader. */
  get lastContactTick(): number {
    return quorumValue(this.state.configurations.latest, (id) => this.lastContactTickOf(id));
  }

  /** Tick at which the newest round was sent that a majority has answered. */
  private get answeredTick(): number {
    return quorumValue(this.state.configurations.latest, (id) => this.answeredTickOf(id));
  }

  /** Ticks until the next heartbeat, or 1 if anything waits for the next tick. */
  get nextWork(): number {
    const { timer, config, log } = this.state;
    const isAnnounced = this.commitDue >= log.committed && this.replicator.isSettled;
    const canSkipTicks =
      isAnnounced &&
      !this.promises.delaysCommit &&
      this.reads.isEmpty &&
      this.transfer.target === null;
    return canSkipTicks ? this.lastHeartbeatTick + config.heartbeatTicks - timer.now : 1;
  }

  propose(data: Uint8Array, room: number): Proposal {
    if (this.transfer.target !== null) return { ok: false, reason: 'transferring' };
    if (this.uncommittedBytes >= this.state.config.uncommittedBytesMax) {
      return { ok: false, reason: 'overloaded' };
    }
    return this.append('command', data, null, room);
  }

  /**
   * Appends a new configuration (dissertation 4.1 and 4.3). As Ongaro's correction of 2015 demands,
   * the leader must first have committed an entry of its own term.
   */
  changeConfiguration(wanted: Configuration): ChangeProposal {
    if (this.transfer.target !== null) return { ok: false, reason: 'transferring' };
    const { configurations } = this.state;
    if (!this.readyToServe || !this.latestIsCommitted || isJoint(configurations.latest)) {
      return { ok: false, reason: 'change-pending' };
    }
    const next = planChange(configurations.latest, wanted);
    if (next === null) return { ok: false, reason: 'illegal' };
    return this.append('config', noBytes, next);
  }

  transferLeadership(to: NodeId): boolean {
    const { state } = this;
    const progress = this.replicator.peers.get(to);
    if (progress === undefined || !isVoter(state.configurations.latest, to)) return false;
    if (!this.transfer.start(to)) return false;
    this.transfer.progressed(progress);
    progress.isDue = true;
    this.flushWanted = true;
    return true;
  }

  requestRead(token: number, from: NodeId | null): void {
    const { reads, state } = this;
    const { readFloor } = state;
    if (reads.full || readFloor === Number.POSITIVE_INFINITY) {
      this.answerRead(token, from, -1);
      return;
    }
    if (!this.readyToServe) reads.addEarly(token, from, readFloor);
    else reads.add(token, from, Math.max(state.log.committed, readFloor));
    this.flushWanted = true;
  }

  /**
   * `from` is null for this node. The lease gets the current commit index, so the promise not to
   * commit without the holder begins now, even if the lease is only granted later.
   */
  requestLease(request: Pick<LeaseRequest, 'holder' | 'askedMs'>, from: NodeId | null): void {
    const { reads, replicator, state } = this;
    if (!this.readyToServe || !this.latestIsCommitted || reads.full) return;
    const { holder, askedMs } = request;
    if (from !== null) {
      // A removed peer still gets messages for a while, but no new lease.
      const progress = replicator.isLeaving(from) ? undefined : replicator.peers.get(from);
      if (progress === undefined || !this.promises.give(progress, holder)) return;
    }
    const lease = { holder, askedMs, logMs: Math.ceil(state.config.logMs()) };
    // Unless the two nodes form a majority, the lease waits for a round like a read does.
    if (from !== null && this.isMajorityWith(from)) this.grant(lease, from, state.log.committed);
    else reads.add(noToken, from, state.log.committed, lease);
    this.flushWanted = true;
  }

  private grant(lease: AskedLease, to: NodeId | null, index: LogIndex): void {
    const { state } = this;
    const { group, id, term } = state;
    if (to === null) return state.leases.granted({ ...lease, term, index });
    this.sendThrough(to, index);
    state.send({ kind: 'lease-grant', group, from: id, to, term, index, ...lease });
  }

  /** Handles a peer's message. */
  step(message: Message): void {
    switch (message.kind) {
      case 'append-response':
        this.appendResponse(message);
        this.heard(message.from);
        return;
      case 'heartbeat-response':
        this.heartbeatResponse(message);
        this.heard(message.from);
        return;
      case 'lease-request':
        this.requestLease(message, message.from);
        return;
      case 'lease-return':
        this.promises.takeBack(message.holder);
        this.advanceCommit();
        return;
      case 'read-index-request':
        this.readIndexRequest(message);
        return;
      case 'vote-response':
        this.state.election?.lateVote(message);
        return;
      case 'append-request':
      case 'heartbeat-request':
        invariant(false, 'two leaders in one term');
        return;
      default:
        return;
    }
  }

  private heard(from: NodeId): void {
    if (this.promises.heard(from) && this.state.role === 'leader') this.advanceCommit();
  }

  /** Called after a write of this node, whose own copy of the log may count now. */
  written(): void {
    this.advanceCommit();
  }

  replicateNow(): void {
    if (this.replicator.markAllDue()) this.flushWanted = true;
    this.announceCommit(this.state.log.committed);
  }

  /** Sends the whole commit index to every reachable follower at once. */
  sendCommitToAll(): void {
    this.replicateNow();
    this.flush();
    this.replicator.sendCommitToAll();
  }

  /** Raises `commitDue` to `index`. */
  private announceCommit(index: LogIndex): void {
    if (index <= this.commitDue) return;
    this.commitDue = index;
    this.flushWanted = true;
  }

  /**
   * True if a new ReadIndex round must be sent.
   *
   * Each round costs a message to each follower and an answer. So reads that arrive during a round
   * wait and share the next one, but at most until the next tick, because followers may be far away
   * or messages lost. A round that only asked the quickest voters is then followed by one that asks
   * all.
   */
  private get roundDue(): boolean {
    const { reads, rounds, state } = this;
    if (!reads.roundInFlight) return reads.roundWanted;
    const isLate = rounds.sentTick(reads.round) < state.timer.now;
    return isLate && (reads.roundWanted || this.askedQuickOnly);
  }

  /** Sends everything that followers have to get in this event loop iteration. */
  flush(commitMax = this.commitDue): void {
    if (!this.flushDue) return;
    this.flushWanted = false;
    if (!this.reads.isEmpty) this.confirmReads();
    const heartbeats = this.heartbeatWanted || this.roundDue ? this.nextHeartbeatRound() : null;
    this.heartbeatWanted = false;
    this.promises.markDue();
    this.replicator.flush(heartbeats, commitMax);
  }

  /** Starts a round. */
  private nextHeartbeatRound(): HeartbeatRound {
    const { reads, quick, heartbeatWanted } = this;
    const { now } = this.state.timer;
    const only = heartbeatWanted || reads.roundInFlight ? null : quick.at(now);
    const round = reads.nextRound();
    this.rounds.sent(round, now);
    this.askedQuickOnly = only !== null;
    return { round, everyone: heartbeatWanted, only };
  }

  /**
   * Records that a peer is alive, so that this leader does not step down. Reads and leases still
   * depend only on answers.
   */
  peerAlive(peer: NodeId): void {
    this.replicator.peers.get(peer)?.recordContact(this.state.timer.now);
  }

  unreachable(peer: NodeId): void {
    const progress = this.replicator.peers.get(peer);
    if (progress?.state === 'replicate') progress.becomePausedProbe(progress.matchIndex + 1);
    this.replicator.resetEagerFollowers();
    this.flushWanted = true;
  }

  oldEntriesRead(to: NodeId, entries: readonly Entry[] | null): void {
    const progress = this.replicator.peers.get(to);
    if (progress === undefined) return;
    this.replicator.oldEntriesRead(progress, entries);
    this.flushWanted = true;
  }

  /**
   * Continues after a snapshot transfer. `snapshotIndex` is null if it failed; the next heartbeat
   * answer then starts another one.
   */
  snapshotSent(to: NodeId, snapshotIndex: LogIndex | null): void {
    const progress = this.replicator.peers.get(to);
    if (progress?.state !== 'snapshot') return;
    progress.becomePausedProbe((snapshotIndex ?? progress.matchIndex) + 1);
  }

  get answeredAgeTicks(): number {
    return this.readyToServe ? this.state.timer.now - this.answeredTick : Number.POSITIVE_INFINITY;
  }

  /** Fails the reads of this node's own clients. Other nodes fail their reads themselves. */
  failAllReads(): void {
    for (const token of this.reads.takeAllLocal()) this.state.reads.push({ token, index: -1 });
  }

  private append(
    kind: EntryKind,
    data: Uint8Array,
    configuration: Configuration | null,
    room = 0,
  ): { readonly ok: true; readonly term: number; readonly index: LogIndex } {
    const { state } = this;
    const index = state.log.lastIndex + 1;
    const entry = { term: state.term, index, kind, data, configuration, room };
    state.appendEntry(entry);
    if (configuration !== null) {
      this.replicator.updatePeers(entry.index);
      this.replicator.resetEagerFollowers();
      this.quick.forget();
    }
    this.uncommittedBytes += entryBytes(entry);
    this.flushWanted = true;
    return { ok: true, term: entry.term, index: entry.index };
  }

  private appendResponse(response: AppendResponse): void {
    const progress = this.replicator.peers.get(response.from);
    if (progress === undefined) return;
    progress.recordContact(this.state.timer.now);
    if (response.success) this.acked(progress, response.index);
    else if (progress.rejected(response.index, this.nextHint(response))) this.flushWanted = true;
  }

  private acked(progress: Progress, index: LogIndex): void {
    invariant(index <= this.state.log.lastIndex, 'an ack beyond the end of the log');
    if (!progress.acked(index)) return;
    this.flushWanted = true;
    this.transfer.progressed(progress);
    this.advanceCommit();
  }

  /**
   * Returns where to continue the search for a match. Entries with a higher term than the
   * follower's last one cannot match and are skipped.
   */
  private nextHint(response: AppendResponse): LogIndex {
    if (response.hintTerm === 0) return response.hintIndex;
    return this.state.log.lastIndexWithTermAtMost(response.hintIndex, response.hintTerm);
  }

  private heartbeatResponse(response: HeartbeatResponse): void {
    const progress = this.replicator.peers.get(response.from);
    if (progress === undefined) return;
    progress.recordContact(this.state.timer.now);
    if (response.round > progress.round && response.round <= this.reads.round) {
      progress.round = response.round;
      progress.roundSentTick = this.rounds.sentTick(response.round);
      this.confirmReads();
    }
    this.replicator.resume(progress);
    this.flushWanted = true;
  }

  private advanceCommit(): void {
    const { log, configurations, term } = this.state;
    const stored = quorumValue(configurations.latest, (id) => this.matchIndexOf(id));
    const index = this.promises.commitMax(stored);
    if (index <= log.committed || log.termAt(index) !== term) return;
    this.releaseBytes(log.committed + 1, index);
    this.state.commitTo(index);
    this.flushWanted = true;
    if (!this.readyToServe) {
      this.readyToServe = true;
      this.state.election?.ready(this.state.timer.now);
      this.reads.ready(index);
    }
    this.configurationCommitted();
  }

  private releaseBytes(from: LogIndex, through: LogIndex): void {
    for (const entry of this.state.log.slice(from, through, Number.POSITIVE_INFINITY)) {
      this.uncommittedBytes -= entryBytes(entry);
    }
  }

  /**
   * Ends a joint change, even if an earlier leader began it. Steps down if this node is no longer a
   * voter.
   */
  private configurationCommitted(): void {
    const { configurations, id, log, term } = this.state;
    if (!this.latestIsCommitted) return;
    if (isJoint(configurations.latest)) {
      this.append('config', noBytes, finalConfiguration(configurations.latest));
    } else if (!isVoter(configurations.latest, id)) {
      this.flush(log.committed);
      this.transfer.handOver(this.replicator.peers.values());
      this.roles.becomeFollower(term, null);
    }
  }

  private get latestIsCommitted(): boolean {
    return this.state.configurations.latestIndex <= this.state.log.committed;
  }

  /**
   * If this node and the follower are a majority, the follower confirms the read itself: it only
   * accepts the answer while it knows of no newer term than that of this leader. Without one of the
   * two, no other node can have been elected before this moment.
   */
  private readIndexRequest({ token, from }: ReadIndexRequest): void {
    const { readFloor, log } = this.state;
    const canAnswer = this.readyToServe && readFloor <= log.committed;
    if (!canAnswer || !this.isMajorityWith(from)) return this.requestRead(token, from);
    this.answerRead(token, from, log.committed);
    this.flushWanted = true;
  }

  private isMajorityWith(other: NodeId): boolean {
    return areMajority(this.state.configurations.latest, this.state.id, other);
  }

  get contact(): Omit<Contact, 'term'> {
    const { log } = this.state;
    const committed = this.readyToServe ? log.committed : log.lastIndex;
    const confirmed = this.replicator.confirmedRound;
    // A leader's own answer is the sending of the round, so the majority always comes after it.
    // Every round that a majority has answered is therefore confirmed too.
    return { committed, round: this.reads.round, confirmed, majorityAnswered: confirmed };
  }

  private confirmReads(): void {
    const confirmed = this.replicator.confirmedRound;
    const sent = Math.min(confirmed, this.reads.round);
    this.quick.confirmed(sent, this.state.timer.now, (round) => this.answeredBy(round));
    for (;;) {
      const read = this.reads.takeConfirmed(confirmed, this.state.log.committed);
      if (read === null) return;
      if (read.lease === null) this.answerRead(read.token, read.from, read.index);
      else this.grant(read.lease, read.from, read.index);
    }
  }

  private answeredBy(round: number): NodeId[] {
    const ids: NodeId[] = [];
    for (const { id, round: answered } of this.replicator.peers.values()) {
      if (answered >= round && isVoter(this.state.configurations.latest, id)) ids.push(id);
    }
    return ids;
  }

  private answerRead(token: number, from: NodeId | null, index: LogIndex): void {
    const { state } = this;
    if (from === null) {
      state.reads.push({ token, index });
      return;
    }
    this.sendThrough(from, index);
    state.send({
      kind: 'read-index-response',
      group: state.group,
      from: state.id,
      to: from,
      term: state.term,
      token,
      index,
    });
  }

  /**
   * Sends a follower the entries and the commit index that it needs to read at `index`. It may not
   * have them yet, because the round that confirmed its read may have skipped this follower.
   */
  private sendThrough(to: NodeId, index: LogIndex): void {
    const progress = this.replicator.peers.get(to);
    if (progress === undefined) return;
    this.replicator.sendCommit(progress, index);
    if (progress.nextIndex <= index) progress.isDue = true;
  }

  private matchIndexOf(id: NodeId): LogIndex {
    if (id === this.state.id) return this.state.log.stable;
    return this.replicator.peers.get(id)?.matchIndex ?? 0;
  }

  private lastContactTickOf(id: NodeId): number {
    if (id === this.state.id) return this.state.timer.now;
    return this.replicator.peers.get(id)?.lastContactTick ?? Number.NEGATIVE_INFINITY;
  }

  private answeredTickOf(id: NodeId): number {
    if (id === this.state.id) return this.state.timer.now;
    return this.replicator.peers.get(id)?.roundSentTick ?? Number.NEGATIVE_INFINITY;
  }
}
