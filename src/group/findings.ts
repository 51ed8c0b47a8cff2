/**
 * Defines the cluster's health checks and their remedies, and merges the nodes' findings (failed
 * checks) into one list. The console, `cluster status`, the log and the alerts all show these
 * findings, which come from server/diagnosis/.
 */
import type { Finding, Notice } from './node-reports.js';

const makeSpace =
  'Add the prefixes of cached data to evict-prefixes or choose a policy that evicts more, ' +
  'delete keys, or raise the limit.';

/** Ordered from most to least urgent. The names are public, because they are metric labels. */
export const remedies = {
  'lost-majority':
    'Reattach their disks. If the data is gone, stop all nodes and run tgcache-node recover ' +
    'on one that still has it.',
  'no-leader':
    'Start stopped nodes until a majority of the voters is running, and check the network ' +
    'between them.',
  'hung-disk': 'Check the volume and the system log, then repair or replace the disk.',
  'disputed-data': "Run cluster verify, and replace any node whose data you don't trust.",
  'unrepaired-data':
    'Replace the machine, and start the node with an empty data directory. This may also be a ' +
    "bug in tgcache, so report it with every node's log and Node.js version.",
  'wrong-data':
    "Run cluster verify, and test the affected machine's memory. This may also be a bug in " +
    "tgcache, so report it with every node's log and Node.js version.",
  'damaged-file':
    'Check the disk. Replace the node unless cluster status reports that the file was repaired.',
  unreachable:
    'Check that the node is running and that the network can reach it. If it has stopped, ' +
    'check its log and restart it.',
  stalled: "Check the voters' disks and the network between them.",
  'unserved-slots':
    'Run shard status to identify the shard, then check its nodes and their network, or repair it.',
  'memory-full': makeSpace,
  'refused-writes': 'Raise maxmemory or memory-limit, or write smaller values.',
  'evicted-jobs':
    'Set maxmemory-policy to reloadable-tlru, and leave default-ttl and max-ttl unset.',
  'unevictable-keys': makeSpace,
  'slow-disk': 'Check whether other programs are using the disk, or move to a faster one.',
  pauses: 'Check the machine for swapping, CPU steal and other busy programs.',
  lagging:
    'If the node is catching up, wait. Otherwise, check that it gets as much CPU time as the ' +
    'other nodes, and check its disk, network and log.',
  overloaded:
    'Look for slow commands with SLOWLOG GET, and check whether other programs are using the CPU.',
  'rejected-clients':
    'Raise maxclients and the open file limit, or find the application that is opening so ' +
    'many connections.',
  'full-disk': 'Free up disk space. When disks are full, writes fail or nodes stop.',
  'memory-limit': 'Give the node more memory, or lower maxmemory.',
  link: 'Run link list to see the reason, and what to do if the lineages differ.',
  relay:
    "Check that tgcache-node relay run is running, and read its log. If the prefix isn't used " +
    'any more, run relay retire.',
  certificate: 'Replace the certificate files. The node reloads them automatically.',
  backup:
    "Check the node's log for the reason, and make sure that backup-dir is writable and has " +
    'free space.',
  clock: 'Correct the clock, and check that NTP is working on that machine.',
  'stuck-queue':
    "Check that your workers are running. The console's Queues page shows which queue is stuck.",
} as const;

export type Check = keyof typeof remedies;
export const checkNames: readonly string[] = Object.keys(remedies);

export function finding(check: Check, node: string | null, cause: string): Finding {
  return { check, node, cause, remedy: remedies[check] };
}

/** `forMs` is null if the time is not known. */
export function unreachable(node: string, forMs: number | null): Finding {
  const state = forMs === null ? 'is unreachable' : `has been unreachable for ${duration(forMs)}`;
  return finding('unreachable', node, `${node} ${state}.`);
}

/** Returns a rounded time in one unit. */
export function duration(ms: number): string {
  const seconds = ms / 1000;
  if (seconds < 90) return `${Math.round(seconds)} s`;
  if (seconds < 5400) return `${Math.round(seconds / 60)} minutes`;
  if (seconds < 129_600) return `${Math.round(seconds / 3600)} hours`;
  return `${Math.round(seconds / 86_400)} days`;
}

/**
 * Merges the findings of several nodes, keeping the first of any duplicates. Nodes that couldn't be
 * reached may have a leader of their own. Pass `isCertain` as false unless a majority of the voters
 * reported having no leader, so that no outage is claimed.
 */
export function mergeFindings(
  found: readonly Finding[],
  hasLeader: boolean,
  isCertain = true,
): Finding[] {
  const isLost = ({ check }: Finding) => check === 'lost-majority';
  const cause = isCertain ? 'No leader: writes fail.' : 'No leader could be reached.';
  const general = finding('no-leader', null, cause);
  const noLeader = found.some(isLost) ? { ...general, remedy: remedies['lost-majority'] } : general;
  const all = hasLeader
    ? found.filter((each) => !isLost(each))
    : [noLeader, ...found.filter(({ check }) => check !== 'no-leader')];
  const merged = new Map<string, Finding>();
  for (const each of all) {
    const key = `${each.check} ${each.node ?? each.cause}`;
    if (!merged.has(key)) merged.set(key, each);
  }
  const rank = ({ check }: Finding) => checkNames.indexOf(check);
  return [...merged.values()].sort((a, b) => rank(a) - rank(b));
}

/**
 * Merges identical notices from several nodes. A notice points out a setting that may not do what
 * an operator expects.
 */
export function mergeNotices(all: readonly Notice[]): Notice[] {
  const merged = new Map<string, Notice>();
  for (const each of all) {
    const nodes = new Set([...(merged.get(each.cause)?.nodes ?? []), ...each.nodes]);
    merged.set(each.cause, { ...each, nodes: [...nodes].sort() });
  }
  return [...merged.values()];
}
