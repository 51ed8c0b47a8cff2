/**
 * Followers and learners take entries from the leader (Figure 2, AppendEntries receiver), answer
 * heartbeats at once, and forward read index requests to the leader.
 *
 * Invariants: only a real conflict of terms above the commit index truncates the log (requirement
 * 21). The commit index never exceeds what the current message has verified (requirement 23). An
 * acknowledgement covers only durable entries.
 */
import { invariant } from './invariant.js';
import type { AppendRequest, HeartbeatRequest, Message, ReadIndexResponse } from './messages.js';
import { ForwardedReads } from './read-index.js';
import type { CoreState } from './state.js';
import type { Transitions } from './transitions.js';
import type { NodeId } from './types.js';

/** Delay, in ticks, between nodes that start an election after the leader's connection broke. */
const ticksPerRank = 4;
const rankJitterTicks = 2;
/** Number of election timeouts after which a forwarded read fails. */
const readTimeouts = 2;

export class Follower {
  private readonly reads: ForwardedReads;

  constructor(
    private readonly state: CoreState,
    private readonly roles: Transitions,
  ) {
    this.reads = new ForwardedReads(state.config.readTokensMax);
  }

  tick(): void {
    const { config, timer } = this.state;
    if (!this.reads.isEmpty)
      this.failReads(this.reads.takeSentBefore(timer.now - readTimeouts * config.electionTicks));
    if (timer.expired && this.state.mayCampaign) this.roles.campaign();
  }

  get nextWork(): number {
    return this.reads.isEmpty ? this.state.timer.left : 1;
  }

  step(message: Message): void {
    switch (message.kind) {
      case 'append-request':
        this.follow(message.from);
        this.append(message);
        return;
      case 'heartbeat-request':
        this.follow(message.from);
        this.heartbeat(message);
        return;
      case 'timeout-now':
        this.roles.campaignNow();
        return;
      case 'read-index-request':
        this.roles.refuseRead(message);
        return;
      case 'read-index-response':
        this.readIndex(message);
        return;
      case 'lease-grant':
        this.state.leases.granted(message);
        return;
      default:
        return;
    }
  }

  requestRead(token: number): void {
    const { state, reads } = this;
    if (state.leader === null || reads.full) {
      this.failReads([token]);
      return;
    }
    reads.add(token, state.timer.now);
    state.send({
      kind: 'read-index-request',
      group: state.group,
      from: state.id,
      to: state.leader,
      term: state.term,
      token,
    });
  }

  /**
   * Fails all forwarded reads, because the leader or the term changed and they may never be
   * answered.
   */
  failAllReads(): void {
    this.failReads(this.reads.takeSentBefore(Number.POSITIVE_INFINITY));
  }

  leaderConnectionLost(): void {
    this.state.timer.forgetLeader();
    this.shortenTimeoutByRank(0);
  }

  /**
   * Starts an election early if no leader is known although peers can be reached, as when all nodes
   * restart. It still waits for at least one heartbeat interval, in which a running leader would
   * make contact. It does nothing while votes are in flight, because otherwise a peer that
   * repeatedly reconnects would interrupt every election.
   */
  campaignSoon(): void {
    const { timer, leader, config } = this.state;
    if (leader !== null || timer.hasRecentLeaderContact || timer.votedRecently) return;
    this.shortenTimeoutByRank(config.heartbeatTicks);
  }

  /**
   * Shortens the election timeout. Other nodes do the same at the same time, so to avoid a split
   * vote, each waits according to its rank, which is its position among the sorted voter IDs.
   */
  private shortenTimeoutByRank(afterTicks: number): void {
    const { timer, config, leader, id, configurations } = this.state;
    const others = configurations.latest.voters.filter((voter) => voter !== leader).sort();
    const rank = Math.max(0, others.indexOf(id));
    timer.shortenTimeout(afterTicks + rank * ticksPerRank + config.random(rankJitterTicks));
  }

  private follow(leader: NodeId): void {
    if (this.state.leader !== leader) this.roles.becomeFollower(this.state.term, leader);
    this.state.timer.leaderContacted();
    this.state.forgetCandidates();
  }

  /** Handles a heartbeat, and keeps it as `state.leaderStatus`. */
  private heartbeat(message: HeartbeatRequest): void {
    const { state } = this;
    state.leaderStatus = message;
    state.confirmedAnswers.record(message);
    if (message.answered > state.answeredBeforeBusy) state.timer.endGracePeriod();
    if (state.restoring === null) {
      state.commitTo(Math.min(message.leaderCommit, state.log.lastIndex));
    }
    if (message.round === 0) return;
    if (message.leaseMs !== undefined) {
      // Responding may help to confirm a lease, which this node must still honor after a restart. A
      // starting node assumes that there is such a lease, unless it has no term on disk and so
      // appears to be new. So don't respond until the first term is stored.
      if (state.durability.term === 0) return;
      state.leases.bind(message.leaseMs);
    }
    state.answeredRound = Math.max(state.answeredRound, message.round);
    state.send({
      kind: 'heartbeat-response',
      group: state.group,
      from: state.id,
      to: message.from,
      term: state.term,
      round: message.round,
    });
  }

  private append(message: AppendRequest): void {
    const { state } = this;
    const { log } = state;
    if (state.restoring !== null) return;
    const lastNew = message.prevLogIndex + message.entries.length;
    if (message.prevLogIndex < log.committed) {
      if (lastNew <= log.committed) {
        state.acknowledge(message.from, log.committed);
        return;
      }
      this.assertAgrees(message);
    } else if (log.termAt(message.prevLogIndex) !== message.prevLogTerm) {
      this.reject(message);
      return;
    }
    this.appendNew(message);
    state.acknowledge(message.from, lastNew);
    state.commitTo(Math.min(message.leaderCommit, lastNew));
  }

  /** Checks that the leader's log has the entries committed here (leader completeness, 5.4.3). */
  private assertAgrees(message: AppendRequest): void {
    const { log } = this.state;
    const entry = message.entries[log.committed - message.prevLogIndex - 1]!;
    invariant(
      entry.term === log.termAt(log.committed),
      'the leader disagrees on what is committed',
    );
  }

  private appendNew(message: AppendRequest): void {
    const { log } = this.state;
    const { entries } = message;
    let at = Math.max(0, log.committed - message.prevLogIndex);
    while (at < entries.length && log.termAt(entries[at]!.index) === entries[at]!.term) at++;
    if (at === entries.length) return;
    if (entries[at]!.index <= log.lastIndex) this.state.truncateFrom(entries[at]!.index);
    for (; at < entries.length; at++) this.state.appendEntry(entries[at]!);
  }

  /**
   * Refuses an append and reports the newest position at which the logs may match, so that the
   * leader can skip whole terms.
   */
  private reject(message: AppendRequest): void {
    const { state } = this;
    const { log } = state;
    invariant(message.prevLogIndex > log.committed, 'the leader disagrees on what is committed');
    const candidate = log.lastIndexWithTermAtMost(message.prevLogIndex, message.prevLogTerm);
    const hintIndex = Math.max(candidate, log.committed);
    const hintTerm = log.termAt(hintIndex) ?? 0;
    state.send(
      state.appendResponse(message.from, false, message.prevLogIndex, hintIndex, hintTerm),
    );
  }

  private readIndex(message: ReadIndexResponse): void {
    if (!this.reads.answered(message.token)) return;
    this.state.reads.push({ token: message.token, index: message.index });
  }

  private failReads(tokens: readonly number[]): void {
    for (const token of tokens) this.state.reads.push({ token, index: -1 });
  }
}
