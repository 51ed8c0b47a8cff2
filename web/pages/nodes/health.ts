/**
 * The health of the nodes, and what follows from it: which of them can fail, and which can lead.
 */
import type {
  ClusterNodes,
  DiskSpace,
  NodeRow,
} from '../../../src/features/inspection/shapes/nodes.js';
import { joined } from '../../data/format.js';

export type Health = 'ok' | 'behind' | 'silent' | 'new';

/** A node that is less behind is up to date, as some entries are always in flight. */
const behindMsMin = 1000;
const behindEntriesMin = 100;

export function healthOf({ silentSince, says, follows, snapshot }: NodeRow): Health {
  if (silentSince !== null) return silentSince === 0 ? 'new' : 'silent';
  if (snapshot !== null || (says?.loaded ?? null) !== null || follows?.needsSnapshot)
    return 'behind';
  if (says?.health.isStuck) return 'behind';
  const lacks = follows?.lacksEntries ?? 0;
  const isLate = (says?.standing?.behindMs ?? 0) > behindMsMin;
  return lacks > behindEntriesMin || (lacks > 0 && isLate) ? 'behind' : 'ok';
}

/** Returns the Unix ms of the last contact with an unreachable node. Null if it is not known. */
export const lastContactOf = ({ silentSince }: NodeRow) => (silentSince === 1 ? null : silentSince);

/** The log and snapshots need space, and a node whose disk is full stops. */
const diskShareMin = 0.05;

export const hasLittleDisk = ({ freeBytes, totalBytes }: DiskSpace) =>
  freeBytes < totalBytes * diskShareMin;

export interface Votes {
  readonly voters: readonly string[];
  /** Voters that are up to date. */
  readonly ready: readonly string[];
  readonly needed: number;
  /** Number of these voters that can fail now. Negative if writes fail already. */
  readonly spare: number;
}

export function votesOf({ voters, nodes }: ClusterNodes): Votes {
  const ready = voters.filter((id) => {
    const node = nodes.find((each) => each.id === id);
    return node !== undefined && healthOf(node) === 'ok';
  });
  const needed = Math.floor(voters.length / 2) + 1;
  return { voters, ready, needed, spare: ready.length - needed };
}

/** Returns why a node cannot become the leader. Null if it can. */
export function whyNotLead(node: NodeRow, voters: readonly string[]): string | null {
  const health = healthOf(node);
  if (health === 'silent' || health === 'new') return 'unreachable';
  if (!voters.includes(node.id)) return 'not a voter';
  return health === 'behind' ? 'catching up' : null;
}

/** Returns whether the node still answers reads of clients that sent READONLY. */
function readsOld({ says }: NodeRow): boolean {
  const behindMs = says?.standing?.behindMs ?? null;
  return behindMs !== null && behindMs <= (says?.oldReadsMsMax ?? -1);
}

export const readersOf = ({ nodes }: ClusterNodes) => nodes.filter(readsOld).map(({ id }) => id);

/**
 * Returns true only if it is certain that the cluster has no leader: a majority of the voters
 * responds, and none of them follows one. Nodes that don't respond may just be cut off.
 */
export function isLeaderless({ nodes, voters }: ClusterNodes): boolean {
  if (nodes.some(({ says }) => says?.standing?.leader)) return false;
  const answering = nodes.filter(({ id, says }) => says?.standing && voters.includes(id));
  return answering.length > voters.length / 2;
}

/** Returns what is known about a missing leader, and what to do. */
export function noLeaderDetails(cluster: ClusterNodes): readonly [cause: string, remedy: string] {
  const { node, nodes, voters, findings } = cluster;
  const lost = findings.find(({ check }) => check === 'lost-majority');
  if (lost !== undefined) return [lost.cause, lost.remedy];
  if (voters.length === 0) {
    return [`${node} hasn't joined a cluster yet.`, 'Its log explains how to add it.'];
  }
  if (isLeaderless(cluster)) {
    return ['The voters are holding an election.', 'Commands wait briefly, then fail.'];
  }
  const silent = voters.filter((id) => !nodes.find((each) => each.id === id)?.says);
  if (voters.length - silent.length > voters.length / 2) {
    return ['Other nodes may still be in contact with the leader.', `Check ${node}'s network.`];
  }
  return [
    `${node} can't reach ${joined(silent)}, so it can't tell whether the cluster has a leader.`,
    'If those nodes are down, writes fail until you start them. If they are running, check the ' +
      'network and open the console on one of them.',
  ];
}
