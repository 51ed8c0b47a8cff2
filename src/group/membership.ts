/** The interface for listing and changing the members. src/node implements it. */
import type { Refusal } from './group.js';
import type { Readiness } from './node-reports.js';

export interface MemberRow {
  readonly id: string;
  readonly role: 'leader' | 'follower' | 'learner';
  /** True for a learner that is not promoted automatically. */
  readonly staysLearner: boolean;
  /** True for a learner that replaces a lost member. */
  readonly isSpare: boolean;
  /** HOST:PEERPORT */
  readonly peerAddress: string;
  /** HOST:PORT; null while unknown. */
  readonly clientAddress: string | null;
  readonly connected: boolean;
  /** Number of entries that the member lacks; null if the answering node does not know. */
  readonly lag: number | null;
  /** Null if the member isn't connected, or its release doesn't report this. */
  readonly readiness: Readiness | null;
}

/**
 * The outcome of a change. All changes are idempotent: repeating one that is already in effect
 * succeeds.
 */
export type MemberOutcome =
  /** `note` is a hint for the user; empty if there is nothing to add. */
  | { readonly kind: 'done'; readonly note: string }
  | { readonly kind: 'refused'; readonly refusal: Refusal }
  /**
   * `text` begins with the error code. TRYAGAIN means that the change was not made and can be
   * retried.
   */
  | { readonly kind: 'error'; readonly text: string };

/**
 * What a new member becomes when it has caught up: a voter, a learner until it is promoted, or a
 * spare, which is promoted when another member is lost.
 */
export type NewMemberKind = 'voter' | 'learner' | 'spare';

export interface Membership {
  /** With `stale`, returns what this node knows, even if it is not the leader. */
  list(stale: boolean): readonly MemberRow[] | Refusal;
  /** `address` is HOST:PEERPORT. */
  add(id: string, address: string, kind: NewMemberKind): Promise<MemberOutcome>;
  promote(id: string): Promise<MemberOutcome>;
  remove(id: string): Promise<MemberOutcome>;
  /** Null transfers leadership to the most up-to-date follower. */
  transferLeadership(to: string | null): Promise<MemberOutcome>;
}
