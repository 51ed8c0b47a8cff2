/**
 * Answers to RequestVote and pre-vote requests (Figure 2, sections 5.2 and 5.4.1; dissertation
 * 4.2.3 and 9.6). A node grants one vote per term and sends it when the hard state is durable. A
 * pre-vote changes no state.
 */
import type { VoteRequest, VoteResponse } from './messages.js';
import type { CoreState } from './state.js';

/**
 * Returns true if the request is ignored because this node has recently had contact with a leader.
 * A request that is part of a leadership transfer is never ignored.
 */
export function ignoresVoteRequest(state: CoreState, request: VoteRequest): boolean {
  if (request.transfer) return false;
  return state.role === 'leader' || state.timer.hasRecentLeaderContact;
}

/**
 * Returns true if the request, together with what this node knows, shows that its leader is gone.
 *
 * A leader that asks for votes in a later term has stepped down. Any other candidate is trusted
 * once the leader has been silent for an election timeout, and the grace period has elapsed. Both
 * include missed ticks, or a throttled node would refuse its vote for many times as long. A node
 * with a backlog doesn't wait for its grace period, because the leader applied those slow entries
 * long ago.
 */
export function showsLeaderIsGone(state: CoreState, request: VoteRequest): boolean {
  if (state.role === 'leader' || requestedTerm(request) <= state.term) return false;
  if (request.from === state.leader) return true;
  return state.timer.isLeaderSilent && (state.hasBacklog || state.timer.hasGraceElapsed);
}

/** Returns the term for which a vote is requested. A pre-vote does not raise its sender's term. */
export function requestedTerm(request: VoteRequest): number {
  return request.preVote ? request.term + 1 : request.term;
}

/**
 * Answers a request. If it is for a real vote in a higher term, the caller must already have
 * adopted that term. A pre-vote's term is never adopted, so it may be higher than this node's.
 */
export function answerVoteRequest(state: CoreState, request: VoteRequest): void {
  const granted = request.preVote ? grantsPreVote(state, request) : grantsVote(state, request);
  const cast = granted && !request.preVote;
  if (cast) {
    state.vote(request.from);
    state.timer.voted();
  }
  const leaseMs = cast ? state.leases.boundMs : 0;
  const response: VoteResponse = {
    kind: 'vote-response',
    group: state.group,
    from: state.id,
    to: request.from,
    term: state.term,
    preVote: request.preVote,
    granted,
    requestTerm: requestedTerm(request),
    ...(leaseMs === 0 ? {} : { leaseMs }),
  };
  if (cast && !state.voteIsDurable) state.durability.hold(response);
  else state.send(response);
}

function grantsPreVote(state: CoreState, request: VoteRequest): boolean {
  if (!state.mayVote || requestedTerm(request) <= state.term) return false;
  return isUpToDate(state, request) && !goesFirst(state, request);
}

/**
 * Breaks the tie between two nodes with equal logs that ask for pre-votes at the same time. Returns
 * true if this node has the lower ID, and so refuses the other's request. If both got their
 * pre-votes, each would vote for itself, and neither might win. The refusal only lasts for a few
 * ticks, because the other node may be the only one that can win.
 */
function goesFirst(state: CoreState, request: VoteRequest): boolean {
  const asks = state.role === 'pre-candidate' && state.timer.awaitsPreVotes;
  const { lastTerm, lastIndex } = state.log;
  const isEqual = request.lastLogTerm === lastTerm && request.lastLogIndex === lastIndex;
  return asks && isEqual && state.id < request.from;
}

function grantsVote(state: CoreState, request: VoteRequest): boolean {
  if (!state.mayVote || request.term !== state.term || state.leader !== null) return false;
  const free = state.votedFor === null || state.votedFor === request.from;
  return free && isUpToDate(state, request);
}

/**
 * Returns true if the candidate's log has a later last term, or the same one and at least the same
 * length (5.4.1).
 */
export function isUpToDate(state: CoreState, request: VoteRequest): boolean {
  const { lastTerm, lastIndex } = state.log;
  if (request.lastLogTerm !== lastTerm) return request.lastLogTerm > lastTerm;
  return request.lastLogIndex >= lastIndex;
}
