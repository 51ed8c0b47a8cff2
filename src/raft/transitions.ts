/**
 * What a role can request from Roles, which alone creates and replaces roles. So the files of the
 * roles do not depend on each other.
 */
import type { Message, ReadIndexRequest } from './messages.js';
import type { NodeId, Term } from './types.js';

export interface Transitions {
  becomeFollower(term: Term, leader: NodeId | null): void;
  /** Starts the election after this node has won its pre-vote. */
  becomeCandidate(): void;
  becomeLeader(): void;
  /** Starts a pre-vote after an election timeout, to find out whether this node could win. */
  campaign(): void;
  /** Starts an election at once because the leader requested it. */
  campaignNow(): void;
  /** Passes a message to the current role. */
  step(message: Message): void;
  /** Refuses a read index request, because this node is not the leader. */
  refuseRead(request: ReadIndexRequest): void;
}
