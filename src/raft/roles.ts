/**
 * The role of this node and the transitions between roles. A node has either a candidate object, a
 * leader object or neither. Each change of role, term or leader fails the reads that wait.
 */
import { Candidate } from './candidate.js';
import { Follower } from './follower.js';
import { Leader } from './leader.js';
import type { Message, ReadIndexRequest } from './messages.js';
import type { CoreState } from './state.js';
import type { Transitions } from './transitions.js';
import type { NodeId, Term } from './types.js';

export class Roles implements Transitions {
  readonly follower: Follower;
  candidate: Candidate | null = null;
  leader: Leader | null = null;

  constructor(private readonly state: CoreState) {
    this.follower = new Follower(state, this);
  }

  becomeFollower(term: Term, leader: NodeId | null): void {
    const { state } = this;
    const wasLeader = this.leader !== null;
    if (term !== state.term || leader !== state.leader || wasLeader) this.failAllReads();
    if (term !== state.term) state.setTerm(term, null);
    if (this.leader !== null) state.majorityContactTick = this.leader.lastContactTick;
    this.leader = null;
    this.candidate = null;
    if (leader !== state.leader) state.timer.endGracePeriod();
    state.leader = leader;
    state.lastLeader = leader ?? state.lastLeader;
    state.leaderStatus = null;
    state.answeredRound = 0;
    state.confirmedAnswers.clear();
    state.role = state.restingRole;
    if (!wasLeader) return;
    state.timer.reset();
    state.clearRequests();
  }

  campaign(): void {
    this.standAs('pre-candidate', new Candidate(this.state, this, 'pre-vote'));
  }

  campaignNow(): void {
    if (this.state.mayCampaign) this.startElection('transfer');
  }

  becomeCandidate(): void {
    this.startElection('election');
  }

  private startElection(kind: 'election' | 'transfer'): void {
    this.state.setTerm(this.state.term + 1, this.state.id);
    this.standAs('candidate', new Candidate(this.state, this, kind));
  }

  becomeLeader(): void {
    const { state } = this;
    this.candidate = null;
    state.role = 'leader';
    state.leader = state.id;
    state.lastLeader = state.id;
    state.forgetCandidates();
    this.leader = new Leader(state, this);
    this.leader.start();
  }

  tick(): void {
    this.state.timer.tick();
    if (this.leader !== null) this.leader.tick();
    else this.follower.tick();
  }

  get nextWork(): number {
    return this.leader?.nextWork ?? this.follower.nextWork;
  }

  step(message: Message): void {
    if (this.leader !== null) this.leader.step(message);
    else if (this.candidate !== null) this.candidate.step(message);
    else this.follower.step(message);
  }

  requestRead(token: number): void {
    if (this.leader !== null) this.leader.requestRead(token, null);
    else this.follower.requestRead(token);
  }

  requestLease(): void {
    const { config, group, id, leader, leases, term } = this.state;
    if (leader === null || leases.isGivenUp) return;
    const request = { holder: leases.holder, askedMs: Math.floor(config.nowMs()) };
    // This node may be one of the majority that confirms the lease.
    leases.bind(config.leaseMs);
    if (this.leader !== null) this.leader.requestLease(request, null);
    else this.state.send({ kind: 'lease-request', group, from: id, to: leader, term, ...request });
  }

  giveUpLeases(): void {
    const { group, id, leader, leases, term } = this.state;
    leases.isGivenUp = true;
    leases.own = null;
    if (leader === null || leader === id || !leases.hasAsked) return;
    this.state.send({
      kind: 'lease-return',
      group,
      from: id,
      to: leader,
      term,
      holder: leases.holder,
    });
  }

  refuseRead(request: ReadIndexRequest): void {
    const { state } = this;
    state.send({
      kind: 'read-index-response',
      group: state.group,
      from: state.id,
      to: request.from,
      term: state.term,
      token: request.token,
      index: -1,
    });
  }

  written(): void {
    if (this.candidate !== null) this.candidate.written();
    else this.leader?.written();
  }

  private standAs(role: 'pre-candidate' | 'candidate', candidate: Candidate): void {
    const { state } = this;
    this.failAllReads();
    if (role === 'candidate') state.timer.voted();
    else state.timer.asked();
    this.candidate = candidate;
    state.role = role;
    state.leader = null;
    candidate.start();
  }

  private failAllReads(): void {
    this.leader?.failAllReads();
    this.follower.failAllReads();
  }
}
