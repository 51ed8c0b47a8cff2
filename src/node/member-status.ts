/** Converts the Raft core's status, which counts ticks, into the report for /v1/cluster/nodes. */

import type { Candidacy, Follower, MemberStatus } from '../group/node-reports.js';
import type { NodeId, PeerStatus, RaftStatus } from '../raft/types.js';
import { votesOf } from './shared-settings/leadership-recorder.js';
import { tickMs } from './time/ticker.js';

/** `behindMs` is the maximum age of the applied state, or Infinity if it is not known. */
export function memberStatusOf(
  status: RaftStatus,
  behindMs: number,
  roundTrips: ReadonlyMap<NodeId, number>,
): MemberStatus {
  const { role, term, leader, votedFor, lastLeader, leaderContactTicksAgo } = status;
  const heardMs = leaderContactTicksAgo === null ? null : leaderContactTicksAgo * tickMs;
  return {
    role: role === 'pre-candidate' ? 'candidate' : role,
    term,
    leader,
    votedFor,
    heard: lastLeader === null || heardMs === null ? null : { node: lastLeader, msAgo: heardMs },
    candidacy: candidacyOf(status),
    commitIndex: status.commitIndex,
    appliedIndex: status.lastApplied,
    lastIndex: status.lastLogIndex,
    snapshotIndex: status.snapshotIndex,
    behindMs: Number.isFinite(behindMs) ? Math.round(behindMs) : null,
    voters: status.configuration.voters,
    followers: status.peers.map((peer) => followerOf(status, peer, roundTrips)),
  };
}

function candidacyOf({ role, election, configuration }: RaftStatus): Candidacy | null {
  if (election === null || (role !== 'candidate' && role !== 'pre-candidate')) return null;
  return {
    term: election.term,
    isTrial: election.preVote,
    ms: election.begunTicksAgo * tickMs,
    votes: votesOf(configuration.voters, election),
  };
}

function followerOf(
  { lastLogIndex, entryBytes }: RaftStatus,
  peer: PeerStatus,
  roundTrips: ReadonlyMap<NodeId, number>,
): Follower {
  const lacksEntries = lastLogIndex - peer.matchIndex;
  return {
    node: peer.id,
    lacksEntries,
    lacksBytes: Math.round(lacksEntries * entryBytes),
    needsSnapshot: peer.state === 'snapshot',
    heardMsAgo: peer.lastContactTicksAgo * tickMs,
    roundTripMs: roundTrips.get(peer.id) ?? null,
  };
}
