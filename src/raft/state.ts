/**
 * Data that all roles share, and the output of the core: messages, acknowledgements and reads are
 * collected here until takeEffects().
 *
 * Invariants: a message whose term is not durable waits for the write of that term. Answers to
 * heartbeat rounds do not wait, because they promise nothing that a restart could break. An
 * acknowledgement never covers an entry that is not durable.
 */
import type { RaftConfig } from './config.js';
import { ConfigurationHistory, isEmpty, isMember, isVoter } from './configuration.js';
import { ConfirmedAnswers } from './confirmed-answers.js';
import { Durability } from './durability.js';
import type { LogWrite, OldEntriesRequest, ReadReady } from './effects.js';
import type { Election } from './election.js';
import { ElectionTimer } from './election-timer.js';
import { Leases } from './leases.js';
import { RaftLog } from './log.js';
import type { AppendResponse, HeartbeatRequest, Message, VoteRequest } from './messages.js';
import type {
  Configuration,
  Entry,
  GroupId,
  LogIndex,
  NodeId,
  RestoredLog,
  Role,
  SnapshotMeta,
  Term,
} from './types.js';

export class CoreState {
  readonly id: NodeId;
  readonly group: GroupId;
  role: Role;
  term: Term;
  votedFor: NodeId | null;
  leader: NodeId | null = null;
  /** The last known leader, even after contact is lost. Null if there was none since the start. */
  lastLeader: NodeId | null = null;
  /**
   * Tick at which a majority was last in contact with this node as leader. Used after it steps
   * down.
   */
  majorityContactTick = Number.NEGATIVE_INFINITY;
  /** The newest election in which this node was a candidate. */
  election: Election | null = null;
  /** The current leader's newest heartbeat, or null if none has arrived. */
  leaderStatus: HeartbeatRequest | null = null;
  /** Newest heartbeat round of the current leader that this node answered, or 0. */
  answeredRound = 0;
  readonly confirmedAnswers = new ConfirmedAnswers();
  /**
   * The value of `answeredRound` when this node last finished a slow entry. Once the leader
   * confirms a later round, it can't be busy with that entry any more, and the grace period ends.
   */
  answeredBeforeBusy = 0;
  /** Set through `RaftCore.hasBacklog`. */
  hasBacklog = false;
  /**
   * The newest pre-vote request that this node ignored while it had a backlog or had missed ticks.
   * Such a node may only notice later that the leader has been silent, and answers it then.
   */
  ignoredPreVote: VoteRequest | null = null;
  /**
   * True if a candidate with a shorter log has asked for a vote since the last leader. This node
   * may then have to lead.
   */
  hasSeenShorterLog = false;
  readonly log: RaftLog;
  readonly configurations: ConfigurationHistory;
  readonly durability: Durability;
  readonly timer: ElectionTimer;
  readonly leases: Leases;
  /** A received snapshot that the driver is installing. */
  restoring: SnapshotMeta | null = null;
  /** Sender of that snapshot. It gets the acknowledgement if no leader is known. */
  restoringFrom: NodeId | null = null;
  /** Set through RaftCore.awaitRepair(). */
  awaitsRepair = false;
  /**
   * The minimum index for new reads, which wait until it is committed. Infinity refuses them. Keys
   * only expire when an entry advances the log time, so the driver uses this to make a read wait
   * for such an entry if a key is overdue.
   */
  readFloor: LogIndex = 0;
  messages: Message[] = [];
  reads: ReadReady[] = [];
  oldEntries: OldEntriesRequest[] = [];
  snapshots: NodeId[] = [];
  /** True if any configuration in the log named this node, committed or not. */
  wasMember: boolean;
  /**
   * The newest acknowledgement that hasn't been sent. It stays here until takeWrite() knows which
   * write it has to wait for, so several appends in one iteration get a single response.
   */
  private ack: AppendResponse | null = null;

  constructor(
    readonly config: RaftConfig,
    restored: RestoredLog,
  ) {
    this.id = config.id;
    this.group = config.group;
    this.term = restored.hardState.term;
    this.votedFor = restored.hardState.votedFor;
    this.log = new RaftLog(restored);
    this.configurations = new ConfigurationHistory(restored.snapshot, restored.configurations);
    this.durability = new Durability(this.log, restored.hardState, config.logWritesMax);
    this.timer = new ElectionTimer(config);
    this.leases = new Leases(config, this.term === 0);
    this.role = this.restingRole;
    const sources = [restored.snapshot, ...restored.configurations];
    this.wasMember = sources.some((one) => isNamed(one?.configuration, config.id));
  }

  /** Tick of the last contact with a leader or, if this node was the leader, with a majority. */
  get leaderContactTick(): number {
    return Math.max(this.timer.leaderMessageAt, this.majorityContactTick);
  }

  /** Called when there is a leader, which makes earlier requests for votes irrelevant. */
  forgetCandidates(): void {
    this.ignoredPreVote = null;
    this.hasSeenShorterLog = false;
  }

  /** The role of this node while it is neither candidate nor leader. */
  get restingRole(): 'follower' | 'learner' {
    return isVoter(this.configurations.latest, this.id) ? 'follower' : 'learner';
  }

  /**
   * True if this node may start an election. Nodes outside the configuration may not, nor may a
   * node that is installing a snapshot. A node removed by an uncommitted entry may, because the
   * others may need its log to commit that entry (dissertation 4.2.2). Its own vote does not count
   * then.
   */
  get mayCampaign(): boolean {
    const { configurations, log, id } = this;
    const committed = configurations.at(log.committed);
    const voter = isVoter(configurations.latest, id) || isVoter(committed, id);
    return this.restoring === null && voter && this.isOwnDirectory;
  }

  /**
   * True if this node may grant a vote. A learner may, because an entry that it does not have yet
   * may have promoted it. A node without any configuration is new or lost its data, and must not
   * vote (requirement 8).
   */
  get mayVote(): boolean {
    return !isEmpty(this.configurations.latest) && this.isOwnDirectory;
  }

  /** False while the configuration names another data directory for this node. */
  private get isOwnDirectory(): boolean {
    const { incarnation } = this.config;
    if (incarnation === undefined) return true;
    const member = this.configurations.latest.members.find((m) => m.id === this.id);
    return member === undefined || member.incarnation === incarnation;
  }

  setTerm(term: Term, votedFor: NodeId | null): void {
    if (term !== this.term) this.ack = null;
    this.term = term;
    this.votedFor = votedFor;
    this.durability.setHardState(term, votedFor);
  }

  vote(candidate: NodeId): void {
    this.setTerm(this.term, candidate);
  }

  /** True if the vote of this term is durable. */
  get voteIsDurable(): boolean {
    return this.durability.term === this.term && this.durability.votedFor === this.votedFor;
  }

  send(message: Message): void {
    // The answer to a round has the leader's own term, so it reveals no new term.
    const answersRound = message.kind === 'heartbeat-response' && message.round > 0;
    if (answersRound || message.term <= this.durability.term) this.messages.push(message);
    else this.durability.hold(message);
  }

  /** Acknowledges the log up to `index`. */
  acknowledge(to: NodeId, index: LogIndex): void {
    if (this.ack !== null && this.ack.to === to && this.ack.index >= index) return;
    this.ack = this.appendResponse(to, true, index, 0, 0);
  }

  appendResponse(
    to: NodeId,
    success: boolean,
    index: LogIndex,
    hintIndex: LogIndex,
    hintTerm: Term,
  ): AppendResponse {
    return {
      kind: 'append-response',
      group: this.group,
      from: this.id,
      to,
      term: this.term,
      success,
      index,
      hintIndex,
      hintTerm,
    };
  }

  appendEntry(entry: Entry): void {
    this.log.append(entry);
    if (entry.configuration === null) return;
    this.configurations.append(entry);
    this.configurationChanged();
  }

  truncateFrom(index: LogIndex): void {
    this.log.truncateFrom(index);
    this.durability.truncated(index);
    this.configurations.truncateFrom(index);
    this.configurationChanged();
  }

  /**
   * Records that a received snapshot replaced the whole log. A pending acknowledgement is void
   * then.
   */
  logReplaced(lastIncludedIndex: LogIndex): void {
    this.ack = null;
    this.durability.replaced(lastIncludedIndex);
  }

  configurationChanged(): void {
    this.wasMember ||= isMember(this.configurations.latest, this.id);
    if (this.role === 'follower' || this.role === 'learner') this.role = this.restingRole;
  }

  /** Returns true if the commit index advanced. */
  commitTo(index: LogIndex): boolean {
    if (!this.log.commitTo(index)) return false;
    this.configurations.committed(index);
    return true;
  }

  /**
   * Returns the next write, together with the acknowledgement that depends on it. Without a write
   * it returns null and sends what no longer has to wait.
   */
  takeWrite(): LogWrite | null {
    const { durability, log } = this;
    const { ack } = this;
    if (ack !== null && ack.index <= log.stable && ack.term <= durability.term) {
      this.messages.push(ack);
      this.ack = null;
    }
    if (!durability.willWrite) {
      durability.release(this.messages);
      return null;
    }
    if (this.ack !== null) {
      durability.hold(this.ack);
      this.ack = null;
    }
    return durability.takeWrite();
  }

  /** Starts new arrays, because the old ones belong to the driver. */
  clearOutput(): void {
    this.messages = [];
    if (this.reads.length > 0) this.reads = [];
    this.clearRequests();
  }

  /** Drops requests that only a leader may make. */
  clearRequests(): void {
    if (this.oldEntries.length > 0) this.oldEntries = [];
    if (this.snapshots.length > 0) this.snapshots = [];
  }

  /** True if takeWrite() would return a write or send a waiting message. */
  get writeReady(): boolean {
    if (this.durability.ready) return true;
    const { ack } = this;
    return ack !== null && ack.index <= this.log.stable && ack.term <= this.durability.term;
  }
}

function isNamed(configuration: Configuration | null | undefined, id: NodeId): boolean {
  return configuration !== null && configuration !== undefined && isMember(configuration, id);
}
