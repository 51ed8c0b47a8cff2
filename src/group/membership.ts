/**
 * The interfaces to the members: changes of them, and requests to the others. src/node implements
 * them.
 */
import type { Refusal } from './group.js';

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

/** The other members, as far as they are connected. */
export interface PeerRpc {
  /** Returns false if the node is not connected. */
  isConnected(id: string): boolean;
  /**
   * Resolves to undefined if the node does not respond in time. `msMax` replaces the default
   * timeout.
   */
  call(to: string, about: string, details?: unknown, msMax?: number): Promise<unknown>;
  /**
   * Asks the node that this one knows as the leader, which may be this node. Resolves to undefined
   * if none is known or it does not respond in time.
   */
  callLeader(about: string, details?: unknown, msMax?: number): Promise<unknown>;
  /** Returns the responses by node id, with an entry for each node that was asked. */
  callAll(about: string, details?: unknown, msMax?: number): Promise<ReadonlyMap<string, unknown>>;
}
