/** Lets shards share their users, tokens and settings, and works around one that is down. */
import { formatHostPort } from '../../net/host-port.js';
import { type NodeFinder, parseConnect } from '../client/nodes.js';
import { CommandError } from '../command-error.js';
import type { Operator } from '../operator.js';
import {
  isUnknownOrder,
  nodesOfShards,
  type ShardsReport,
  shardNamed,
  shardOrder,
  shardStatus,
} from './shards.js';

/** The reply to TGCACHE SHARD SHARE. */
export interface SharingPlan {
  readonly wasShared: boolean;
  readonly shards: readonly {
    readonly name: string;
    readonly added: readonly string[];
    readonly replaced: readonly string[];
    readonly removed: readonly string[];
  }[];
}

/** The shards that have not confirmed an order. */
export type Missing = readonly { readonly name: string; readonly reason: string }[];

/** What a repair says if no shard has survived. */
export const oldUsersText =
  'No shard survived, so users, tokens and settings come from the newest backup. If you ' +
  'revoked any access since then, revoke it again';

export function sharingOrder(nodes: NodeFinder, ...words: readonly string[]): Promise<string> {
  return shardOrder(nodes, ...words).catch((cause: Error) => {
    if (!isUnknownOrder(cause)) throw cause;
    const text = 'shared users need level 8, but a node runs an older version: upgrade it';
    throw new CommandError(text, 1, { cause });
  });
}

async function nodesOfNamed(nodes: NodeFinder, name: string): Promise<NodeFinder> {
  return nodesOfShards(nodes, shardNamed(await shardStatus(nodes), name));
}

/** Says what would change, and then gives all shards the users of the shard `from`. */
export async function shareUsers(
  nodes: NodeFinder,
  from: string,
  say: Operator['say'],
  isDryRun = false,
): Promise<SharingPlan> {
  const source = await nodesOfNamed(nodes, from);
  const plan: SharingPlan = JSON.parse(await sharingOrder(source, 'SHARE', 'DRYRUN'));
  for (const { name, added, replaced, removed } of plan.shards) {
    const lines = [
      ...added.map((what) => `${name} would get ${what}`),
      ...replaced.map((what) => `${name} would get ${what} from ${from}`),
      ...removed.map((what) => `${name} would lose ${what}`),
    ];
    for (const line of lines.length > 0 ? lines : [`${name} already matches ${from}`]) say(line);
  }
  if (!isDryRun) await sharingOrder(source, 'SHARE');
  return plan;
}

export async function appointShard(nodes: NodeFinder, name: string): Promise<Missing> {
  return JSON.parse(await sharingOrder(await nodesOfNamed(nodes, name), 'APPOINT')).missing;
}

/** `isAlone` is set if the shard is restored or removed, and so has asked no other. */
export async function changeBlock(
  nodes: NodeFinder,
  order: 'BLOCK' | 'UNBLOCK',
  user: string,
): Promise<{ readonly missing: Missing; readonly isAlone?: true }> {
  return JSON.parse(await sharingOrder(nodes, order, user));
}

/** Gives restored shards at these addresses the present logins. Returns true if one has them. */
export async function sendUsers(nodes: NodeFinder, via: readonly string[]): Promise<boolean> {
  let isSent = false;
  for (const address of via.flatMap((servers) => parseConnect(servers))) {
    // The caller reports its own error, as it does for shards that do not share.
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
