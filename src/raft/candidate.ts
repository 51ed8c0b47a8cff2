/**
 * One election attempt. A pre-candidate first asks whether it could win, without raising the term
 * (dissertation 9.6). A candidate then asks for real votes: its requests are sent and its own vote
 * counts only when that vote is durable. Answers to another attempt do not count.
 */

import { Election } from './election.js';
import type { AppendRequest, HeartbeatRequest, Message, VoteResponse } from './messages.js';
import { voteOutcome } from './quorum.js';
import type { CoreState } from './state.js';
import type { Transitions } from './transitions.js';
import type { NodeId, Term } from './types.js';

/** A `pre-vote` only asks, and a `transfer` is an election that the leader requested (3.10). */
type CampaignKind = 'pre-vote' | 'election' | 'transfer';

export class Candidate {
  private readonly votes = new Map<NodeId, boolean>();
  private readonly preVote: boolean;
  private readonly transfer: boolean;

  constructor(
    private readonly state: CoreState,
    private readonly roles: Transitions,
    kind: CampaignKind,
  ) {
    this.preVote = kind === 'pre-vote';
    this.transfer = kind === 'transfer';
  }

  start(): void {
    const { state, preVote, transfer, votes } = this;
    const kind = { term: this.askedTerm, preVote, isHandOver: transfer };
    state.election = new Election(state, state.timer.now, kind, votes);
    this.requestVotes();
    if (this.preVote) this.count(this.state.id, true);
  }

  /** Called when a log write has become durable. */
  written(): void {
    const { state, votes, preVote } = this;
    if (preVote || !state.voteIsDurable || votes.has(state.id)) return;
    state.timer.ownVoteStored();
    this.count(state.id, true);
  }

  step(message: Message): void {
    switch (message.kind) {
      case 'vote-response':
        this.voteResponse(message);
        return;
      case 'append-request':
      case 'heartbeat-request':
        this.leaderFound(message);
        return;
      case 'read-index-request':
        this.roles.refuseRead(message);
        return;
      case 'timeout-now':
        this.roles.campaignNow();
        return;
      default:
        return;
    }
  }

  private voteResponse(response: VoteResponse): void {
    const mine = response.preVote === this.preVote && response.requestTerm === this.askedTerm;
    if (!mine) return;
    this.state.leases.bind(response.leaseMs ?? 0);
    this.count(response.from, response.granted);
  }

  private leaderFound(message: AppendRequest | HeartbeatRequest): void {
    this.roles.becomeFollower(this.state.term, message.from);
    this.roles.step(message);
  }

  private count(from: NodeId, granted: boolean): void {
    if (!this.votes.has(from)) this.votes.set(from, granted);
    const outcome = voteOutcome(this.state.configurations.latest, this.votes);
    if (outcome === 'lost') this.roles.becomeFollower(this.state.term, null);
    if (outcome !== 'won') return;
    if (!this.preVote) this.roles.becomeLeader();
    else if (this.state.config.mayLead()) this.roles.becomeCandidate();
  }

  private get askedTerm(): Term {
    return this.preVote ? this.state.term + 1 : this.state.term;
  }

  private requestVotes(): void {
    const { voters, outgoing } = this.state.configurations.latest;
    for (const to of voters) this.requestVote(to);
    for (const to of outgoing) if (!voters.includes(to)) this.requestVote(to);
  }

  private requestVote(to: NodeId): void {
    const { state } = this;
    if (to === state.id) return;
    state.send({
      kind: 'vote-request',
      group: state.group,
      from: state.id,
      to,
      term: state.term,
      preVote: this.preVote,
      lastLogIndex: state.log.lastIndex,
      lastLogTerm: state.log.lastTerm,
      transfer: this.transfer,
    });
  }
}
