/**
 * The commands that make shards share their users, tokens and settings, and that manage the shared
 * state while a shard is down.
 */
import { formatHostPort } from '../../net/host-port.js';
import { type NodeFinder, parseConnect } from '../client/nodes.js';
import type { Operator } from '../operator.js';
import { nodesOfShards, type ShardsReport, shardNamed, shardOrder, shardStatus } from './shards.js';

/** The reply to TGCACHE SHARD SHARE. */
export interface SharingPlan {
  /** True if the shards already shared their users. */
  readonly wasShared: boolean;
  /** The users, access tokens and settings that change on each shard, such as `the user app`. */
  readonly shards: readonly {
    readonly name: string;
    readonly added: readonly string[];
    readonly replaced: readonly string[];
    readonly removed: readonly string[];
  }[];
}

/** The shards that haven't confirmed a change. */
export type Missing = readonly { readonly name: string; readonly reason: string }[];

/** The warning that a repair prints if no shard has survived. */
export const oldUsersText =
  'No shard survived, so users, tokens and settings come from the newest backup. If you ' +
  'revoked any access since then, revoke it again';

async function nodesOfNamed(nodes: NodeFinder, name: string): Promise<NodeFinder> {
  return nodesOfShards(nodes, shardNamed(await shardStatus(nodes), name));
}

/** Prints the planned changes, and then gives all shards the users of the shard `from`. */
export async function shareUsers(
  nodes: NodeFinder,
  from: string,
  say: Operator['say'],
  isDryRun = false,
): Promise<SharingPlan> {
  const source = await nodesOfNamed(nodes, from);
  const plan: SharingPlan = JSON.parse(await shardOrder(source, 'SHARE', 'DRYRUN'));
  for (const { name, added, replaced, removed } of plan.shards) {
    const lines = [
      ...added.map((what) => `${name} would get ${what}`),
      ...replaced.map((what) => `${name} would get ${what} from ${from}`),
      ...removed.map((what) => `${name} would lose ${what}`),
    ];
    for (const line of lines.length > 0 ? lines : [`${name} already matches ${from}`]) say(line);
  }
  if (!isDryRun) await shardOrder(source, 'SHARE');
  return plan;
}

/** Makes the named shard the `ShardsReport.orderingShard`. */
export async function appointShard(nodes: NodeFinder, name: string): Promise<Missing> {
  return JSON.parse(await shardOrder(await nodesOfNamed(nodes, name), 'APPOINT')).missing;
}

/**
 * Blocks or unblocks a user on all shards. `isAlone` is set if only the shard that we asked has
 * unblocked the user. That happens if it came from a backup and awaits repair, or was removed from
 * the set of shards, because such a shard doesn't contact the others.
 */
export async function changeBlock(
  nodes: NodeFinder,
  action: 'BLOCK' | 'UNBLOCK',
  user: string,
): Promise<{ readonly missing: Missing; readonly isAlone?: true }> {
  return JSON.parse(await shardOrder(nodes, action, user));
}

/** Sends the current users to restored shards at these addresses. Returns true if any accepted. */
export async function sendUsers(nodes: NodeFinder, via: readonly string[]): Promise<boolean> {
  let isSent = false;
  for (const address of via.flatMap((servers) => parseConnect(servers))) {
    // SYNC fails if the shards don't share users, for example. Ignore that, because the caller then
    // reports the refused login that made it call us.
    const reply = await shardOrder(nodes, 'SYNC', formatHostPort(address)).catch(() => null);
    isSent ||= reply !== null;
  }
  return isSent;
}

/** Returns the lines of `shard status` about shared users. */
export function sharingLines({ orderingShard, blockedUsers = [] }: ShardsReport): string[] {
  if (!orderingShard) return [];
  return [
    `Users, tokens and settings are shared, and shard ${orderingShard} orders changes to them`,
    ...(blockedUsers.length > 0 ? [`Blocked users: ${blockedUsers.join(', ')}`] : []),
  ];
}
