/** Lists and changes the members of a running cluster. */

import { parseInfo } from '../client/info.js';
import { askLeader, failure, type LeaderRequest, leaderRequest } from '../client/leader-client.js';
import { type MemberRow, memberRows, memberRowsAt } from '../client/member-rows.js';
import type { NodeFinder } from '../client/nodes.js';

/** Only retry briefly, because the list is useful even without a leader. */
const listMs = 3000;

export interface MemberList {
  /** Null if the node that responded doesn't know of a leader. */
  readonly leader: string | null;
  readonly members: readonly MemberRow[];
  /** Former members that a spare has replaced. */
  readonly replaced: readonly string[];
}

/** Runs TGCACHE with these arguments on the leader, and returns its message. */
export async function changeMembers(nodes: NodeFinder, words: readonly string[]): Promise<string> {
  const reply = await askLeader(leaderRequest(nodes, words));
  if (reply instanceof Error) throw failure(reply, nodes);
  return String(reply).replace(/^OK ?/, '') || 'done';
}

export async function listMembers(nodes: NodeFinder): Promise<MemberList> {
  const asked = { ...leaderRequest(nodes, ['MEMBER', 'LIST']), withinMs: listMs };
  const reply = await askLeader(asked);
  const members =
    reply instanceof Error ? await listAnywhere(asked, reply, nodes) : memberRows(reply);
  const leader = members.find(({ role }) => role === 'leader')?.id ?? null;
  return { leader, members, replaced: await replacedMembers(asked) };
}

/** Returns the former members that a spare has replaced, or none if the user can't run INFO. */
async function replacedMembers(asked: LeaderRequest): Promise<readonly string[]> {
  const reply = await askLeader({ ...asked, command: ['INFO', 'raft'] });
  const replaced = reply instanceof Error ? '' : (parseInfo(String(reply)).get('replaced') ?? '');
  return replaced === '' ? [] : replaced.split(',');
}

/** Falls back to any node's view of the members, for when there is no leader. */
async function listAnywhere(
  asked: LeaderRequest,
  error: Error,
  nodes: NodeFinder,
): Promise<MemberRow[]> {
  for (const address of asked.addresses) {
    const rows = await memberRowsAt(address, asked, listMs);
    if (rows !== null) return rows;
  }
  throw failure(error, nodes);
}
