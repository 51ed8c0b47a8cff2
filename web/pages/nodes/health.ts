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
  if (says?.health?.isStuck) return 'behind';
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
  if (!voters.includes(node.id)) return 'cannot lead: no vote';
  return health === 'behind' ? 'cannot lead: catching up' : null;
}

/** Returns whether the node still answers reads of clients that sent READONLY. */
function readsOld({ says }: NodeRow): boolean {
  const behindMs = says?.standing?.behindMs ?? null;
  return behindMs !== null && behindMs <= (says?.oldReadsMsMax ?? -1);
}

/** Returns why there is no leader, and what still works. */
export function whyNoLeader({ nodes, voters, findings }: ClusterNodes): string {
  const lost = findings?.find(({ check }) => check === 'lost-majority');
  if (lost !== undefined) return `${lost.cause} ${lost.remedy}`;
  if (voters.length === 0) return 'This node is in no cluster yet. Its log says how to add it.';
  const answering = nodes.filter(({ says }) => says !== null).map(({ id }) => id);
  const silent = voters.filter((id) => !answering.includes(id));
  const needed = Math.floor(voters.length / 2) + 1;
  const who = `${joined(silent)} ${silent.length === 1 ? 'is' : 'are'} unreachable`;
  if (voters.length - silent.length >= needed) {
    return `${silent.length === 0 ? '' : `${who}. `}The other nodes are electing a new leader.`;
  }
  const readers = nodes.filter(readsOld).map(({ id }) => id);
  const reads =
    readers.length === 0
      ? 'Reads fail too.'
      : `Clients that sent READONLY can still read from ${joined(readers)}.`;
  return `${who}: ${needed} of ${voters.length} voters are needed. ${reads}`;
}
