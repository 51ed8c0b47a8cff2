/**
 * Defines what a provisional login may do. This node couldn't confirm such a login with a leader,
 * so its password may have been revoked. These are allowlists, so new commands are refused by
 * default.
 */
import type { Group, Refusal } from '../../group/group.js';
import { redirectsClient } from '../../group/refusals.js';
import type { Args } from '../../resp/args.js';
import { fullName, type SpecBase } from '../../statemachine/api/specs.js';

interface Command extends SpecBase {
  readonly kind: string;
  /**
   * Returns true if a feature allows a provisional login to run its command with these arguments.
   */
  readonly allowsProvisional?: (args: Args) => boolean;
}

/** A name without a subcommand stands for all of its subcommands. */
const listOf = (text: string): ReadonlySet<string> => new Set(text.split(/\s+/));

/** These set up the connection itself, or show the health of the node and of its cluster. */
const always = listOf(
  `ping echo time select readonly readwrite asking command module acl|whoami wait waitaof
  multi exec discard unwatch unsubscribe punsubscribe sunsubscribe tgcache|forward
  client|id client|getname client|setname client|setinfo client|info client|reply client|tracking
  client|caching client|trackinginfo client|getredir client|maint_notifications client|no-evict
  client|no-touch
  info role lastsave sentinel slowlog|len memory|stats memory|doctor memory|malloc-stats
  latency|latest latency|history latency|doctor latency|graph latency|histogram
  cluster|info cluster|myid cluster|myshardid cluster|nodes cluster|shards cluster|slots
  cluster|links cluster|replicas cluster|slaves cluster|keyslot tgcache|slots tgcache|applied`,
);

/**
 * These help an operator while there is no leader, when no login can be confirmed. They must not
 * change settings, stop the node, disturb other clients or show what those send.
 */
const forRepairs = listOf(
  'config|get save bgsave bgrewriteaof memory|purge script|kill function|kill',
);

/**
 * These require a node whose only problem is a missing leader. They reveal at most a count, or, in
 * the case of XREAD, check the login again like other reads.
 */
const forLocalLogins = listOf(
  'xread pubsub|numsub pubsub|numpat pubsub|shardnumsub acl|cat acl|genpass',
);

/** Only the leader executes these, and only if it still leads. Other nodes redirect the client. */
const ofLeader = listOf('tgcache|member tgcache|transfer-leader');

function isIn(list: ReadonlySet<string>, spec: SpecBase): boolean {
  return list.has(fullName(spec)) || (spec.container !== undefined && list.has(spec.container));
}

type Node = Pick<Group, 'status' | 'isLeader' | 'leader'>;

function isAllowed(spec: Command, args: Args, node: Node): boolean {
  const { status } = node;
  // A write is safe on a leader: either its users are current, or it has been replaced and can't
  // commit. If there is no leader, the write waits for one.
  if (spec.kind === 'write') return node.isLeader || status.writes === 'no-leader';
  // A read normally waits for a ReadIndex round, after which the login is checked again. If an
  // operator has enabled local reads, outdated users are accepted.
  if (spec.kind !== 'local') return true;
  if (spec.flags.includes('no_auth') || spec.name === 'help' || isIn(always, spec)) return true;
  if (isIn(ofLeader, spec)) return !status.conditions.includes('newLeader');
  if (isIn(forRepairs, spec)) return node.leader() === null;
  if (isIn(forLocalLogins, spec)) return status.logins === 'local';
  return spec.allowsProvisional?.(args) === true;
}

/** Returns null if a provisional login may run the command now. */
export function provisionalRefusal(spec: Command, args: Args, node: Node): Refusal | null {
  if (isAllowed(spec, args, node)) return null;
  const { writes, logins } = node.status;
  const isApplicationCommand = spec.kind === 'write' || spec.flags.includes('pubsub');
  if (isApplicationCommand && (redirectsClient(writes) || writes === 'hung-disk')) return writes;
  return logins === 'local' ? 'no-leader' : 'unconfirmed-login';
}
