/**
 * The checks of a cluster with their remedies, and the list of findings for all nodes together. The
 * console, `cluster status`, the log and the alerts all show these (server/diagnosis).
 */
import type { Finding, Notice } from './node-reports.js';

/** The most urgent check comes first. The names are public, as labels of a metric. */
export const remedies = {
  'lost-majority':
    'Put their disks back, or stop all nodes and run tgcache-node recover at one with data.',
  'no-leader':
    'Start nodes until a majority of the voters runs, and check the network between them.',
  'hung-disk': 'Check the volume and the system log, and repair or replace the disk.',
  'disputed-data': 'Run cluster verify, and replace the nodes whose data you do not trust.',
  'unrepaired-data': 'Replace its machine, and start the node with an empty data directory.',
  'wrong-data': 'Run cluster verify, and test the memory of the machine whose data has differed.',
  'damaged-file':
    'Check the disk. Replace the node unless cluster status says that it is repaired.',
  unreachable: 'Check the machine, its network and the log of the node, and start it again.',
  stalled: 'Check the disks of the voters, and the network between them.',
  'unserved-slots': 'Start the nodes of the shard that shard status names, or repair it.',
  'memory-full': 'Delete keys, add memory and raise maxmemory, or let more keys be evicted.',
  'refused-writes': 'Raise maxmemory or memory-limit, or write smaller values.',
  'evicted-jobs': 'Set maxmemory-policy to volatile-tlru, without default-ttl and max-ttl.',
  'slow-disk': 'Find out what else uses the disk, or replace it.',
  pauses: 'Check the machine for swapping, for stolen CPU time and for other programs.',
  lagging: 'Wait if it is catching up. Otherwise check its disk, its network and its log.',
  overloaded: 'Look for slow commands with SLOWLOG GET, and for other programs that use the CPU.',
  'rejected-clients':
    'Raise maxclients and the limit of open files, or find the program that connects.',
  'full-disk': 'Free some space. A node with a full disk stops.',
  'memory-limit': 'Give the node more memory, or lower maxmemory.',
  link: 'Run link list, which says why, and what to do if the lineages differ.',
  certificate: 'Replace its files. The node reads them again by itself.',
  backup: 'Check the disk with backup-dir, and read the reason in the log of the node.',
  clock: 'Correct it, and check that NTP works on this machine.',
  'stuck-queue': 'Start workers, or more of them. The page Queues of the console shows details.',
} as const;

export type Check = keyof typeof remedies;
export const checkNames: readonly string[] = Object.keys(remedies);

/** `node` is null if the finding concerns the whole cluster. */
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

/** Joins what several nodes have found. If they say the same about a node, the first one counts. */
export function mergeFindings(found: readonly Finding[], hasLeader: boolean): Finding[] {
  const isLost = ({ check }: Finding) => check === 'lost-majority';
  const general = finding('no-leader', null, 'No leader: writes fail.');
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

/** Joins the equal notices of several nodes. */
export function mergeNotices(all: readonly Notice[]): Notice[] {
  const merged = new Map<string, Notice>();
  for (const each of all) {
    const nodes = new Set([...(merged.get(each.cause)?.nodes ?? []), ...each.nodes]);
    merged.set(each.cause, { ...each, nodes: [...nodes].sort() });
  }
  return [...merged.values()];
}
