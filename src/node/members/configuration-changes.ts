/**
 * Computes the configuration that results from changing one member, and checks that it would still
 * have a majority.
 */
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, Member, NodeId } from '../../raft/types.js';

export function memberOf(configuration: Configuration, id: NodeId): Member | undefined {
  return configuration.members.find((member) => member.id === id);
}

export function withLearner(configuration: Configuration, member: Member): Configuration {
  return {
    ...configuration,
    learners: [...configuration.learners, member.id],
    members: [...configuration.members, member],
  };
}

export function without(configuration: Configuration, id: NodeId): Configuration {
  return {
    voters: configuration.voters.filter((voter) => voter !== id),
    outgoing: [],
    learners: configuration.learners.filter((learner) => learner !== id),
    members: configuration.members.filter((member) => member.id !== id),
  };
}

export function promoted(configuration: Configuration, id: NodeId): Configuration {
  return {
    voters: [...configuration.voters, id].sort(),
    outgoing: [],
    learners: configuration.learners.filter((learner) => learner !== id),
    members: configuration.members.map((member) => (member.id === id ? voterOf(member) : member)),
  };
}

/** Removes a lost member and gives its vote to a learner. */
export function replaced(configuration: Configuration, lost: NodeId, spare: NodeId): Configuration {
  return promoted(without(configuration, lost), spare);
}

/** Assigns a new data directory to a member, which becomes a learner until it has caught up. */
export function withIncarnation(
  configuration: Configuration,
  id: NodeId,
  incarnation: string,
): Configuration {
  return {
    voters: configuration.voters.filter((voter) => voter !== id),
    outgoing: [],
    learners: [...configuration.learners.filter((learner) => learner !== id), id],
    members: configuration.members.map((member) =>
      member.id === id ? { ...member, incarnation } : member,
    ),
  };
}

/** Changes the address of a member. */
export function readdressed(
  configuration: Configuration,
  id: NodeId,
  peerAddress: string,
): Configuration {
  const members = configuration.members.map((member) =>
    member.id === id ? { ...member, peerAddress } : member,
  );
  return { ...configuration, members };
}

/** Returns this leader and the connected peers that it has heard from in an election timeout. */
export function reachable(
  core: RaftCore,
  isConnected: (id: NodeId) => boolean,
): ReadonlySet<NodeId> {
  const heard = core.status().peers.filter((peer) => peer.recentlyActive && isConnected(peer.id));
  return new Set([core.id, ...heard.map((peer) => peer.id)]);
}

/**
 * Returns true if a majority of the voters is in `answering`, like etcd's strict reconfiguration
 * check.
 */
export function keepsQuorum({ voters }: Configuration, answering: ReadonlySet<NodeId>): boolean {
  return voters.filter((voter) => answering.has(voter)).length > voters.length / 2;
}

/** Returns the member without its `staysLearner` flag. */
function voterOf({ id, peerAddress, incarnation }: Member): Member {
  return { id, peerAddress, incarnation };
}
