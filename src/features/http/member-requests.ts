/**
 * Forwards membership changes from any node to the leader, which checks the user's permissions
 * again before executing them.
 */

import type { MemberOutcome, Membership } from '../../group/membership.js';
import type { PeerRpc } from '../../group/peer-rpc.js';
import { Args } from '../../resp/args.js';
import type { Acl } from '../../server/acl/acl.js';
import type { CommandTable } from '../../server/command-table.js';

/** Plain data, because it is sent between nodes. */
export type MemberRequest =
  | {
      readonly what: 'add';
      readonly id: string;
      readonly address: string;
      readonly learner: boolean;
    }
  | { readonly what: 'promote' | 'remove'; readonly id: string }
  // If `id` is null, the leader chooses the most up-to-date follower.
  | { readonly what: 'transfer'; readonly id: string | null };

export interface UserMemberRequest {
  readonly user: string;
  readonly order: MemberRequest;
}

/**
 * Timeout of a request. It is longer than a change of the leader and the membership change together
 * may take.
 */
const orderMsMax = 12_000;

function runRequest(membership: Membership, order: MemberRequest): Promise<MemberOutcome> {
  switch (order.what) {
    case 'add':
      return membership.add(order.id, order.address, order.learner ? 'learner' : 'voter');
    case 'promote':
      return membership.promote(order.id);
    case 'remove':
      return membership.remove(order.id);
    case 'transfer':
      return membership.transferLeadership(order.id);
  }
}

/** Returns the full name of the command whose permission the request needs. */
export function commandFor({ what }: MemberRequest): string {
  return what === 'transfer' ? 'tgcache|transfer-leader' : 'tgcache|member';
}

interface MemberRequestParts {
  readonly acl: Acl;
  readonly table: CommandTable;
  readonly membership: Membership;
}

/** Executes the request of another node's sendMemberRequest() at the leader. */
export async function handleMemberRequest(
  { acl, table, membership }: MemberRequestParts,
  { user: name, order }: UserMemberRequest,
): Promise<MemberOutcome> {
  const user = acl.find(name);
  const spec = table.named(commandFor(order));
  if (user === null || !user.enabled || spec === null || user.check(spec, new Args()) !== null) {
    return { kind: 'error', text: `NOPERM ${name} may not change the members at the leader` };
  }
  return runRequest(membership, order);
}

/**
 * Resolves to undefined if the leader did not respond, so the outcome is unknown, and to null if
 * the request cannot be sent to `leader`.
 */
export async function sendMemberRequest(
  { peerRpc }: { readonly peerRpc: PeerRpc },
  leader: string,
  user: string,
  order: MemberRequest,
): Promise<MemberOutcome | undefined | null> {
  if (!peerRpc.isConnected(leader)) return null;
  return peerRpc.callLeader('member-order', { user, order }, orderMsMax);
}
