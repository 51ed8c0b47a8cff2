/** Describes the cluster's nodes to Redis clients: their roles, IDs and usable addresses. */
import { createHash } from 'node:crypto';
import type { ClusterNode, NodeAddress } from './cluster-node.js';
import type { Group } from './group.js';

/** The part of the group that is needed to describe its nodes and its current keys to a client. */
export type GroupView = Pick<Group, 'nodes' | 'leader' | 'isLeader' | 'keyspace'> & Partial<Caller>;

/** The part of a client that determines which ports it can use. */
interface Caller {
  /** Whether the client has connected with TLS. */
  readonly isEncrypted: boolean;
}

/**
 * Returns the nodes with the addresses that this client can use: a client that has connected with
 * TLS gets the ports for TLS.
 */
export function seenBy({ isEncrypted }: Caller, group: Group): GroupView {
  if (!isEncrypted) return group;
  return {
    isEncrypted,
    isLeader: group.isLeader,
    keyspace: () => group.keyspace(),
    nodes: () => group.nodes().map(withTls),
    leader: () => {
      const leader = group.leader();
      return leader === null ? null : withTls(leader);
    },
  };
}

/** Returns the node with its address for clients with TLS, if it has one. */
export function withTls<Node extends NodeAddress>(node: Node): Node {
  return { ...node, ...node.tls };
}

/**
 * Returns whether the node has a port that this client can use. While a cluster is switching to or
 * from TLS, only some nodes have a TLS port or a plaintext port.
 */
export function canReach(
  { isEncrypted }: Caller,
  { host, port, tls = null }: NodeAddress,
): boolean {
  if (isEncrypted) return tls !== null;
  // A node without a plaintext port reports its TLS address as its main address too.
  return tls === null || tls.host !== host || tls.port !== port;
}

/**
 * Returns the id of a node for Redis clients: 40 hexadecimal digits, like node ids and run ids in
 * Redis.
 */
export function redisNodeId(nodeId: string): string {
  let id = knownIds.get(nodeId);
  if (id === undefined) {
    if (knownIds.size >= knownIdsMax) knownIds.clear();
    id = createHash('sha1').update(nodeId).digest('hex');
    knownIds.set(nodeId, id);
  }
  return id;
}

/** Caches the hashes, because every INFO and cluster map needs them. */
const knownIds = new Map<string, string>();
const knownIdsMax = 1000;

/** Returns an id for a node that is unique among all shards. */
export function nodeOfShard(shard: string, nodeId: string): string {
  return `${shard} ${nodeId}`;
}

/** Returns the leader, or null if it is unknown or not a member. */
export function leaderNode(group: GroupView): ClusterNode | null {
  const leader = group.leader();
  return group.nodes().find((node) => node.id === leader?.id) ?? null;
}

/**
 * Returns all nodes except the leader. Learners are included, because they serve stale reads too.
 */
export function replicaNodes(group: GroupView): readonly ClusterNode[] {
  const leader = leaderNode(group);
  return group.nodes().filter((node) => node.id !== leader?.id);
}

/** Returns whether the node can answer the clients that it already has. */
export function canAnswer({ self, connected, health }: ClusterNode): boolean {
  return (self || connected) && health?.isStuck !== true;
}

/** Returns whether clients can be sent to the node. */
export function canServe(node: ClusterNode): boolean {
  return canAnswer(node) && node.isPortClosed !== true;
}

export function selfNode(group: GroupView): ClusterNode | null {
  return group.nodes().find((node) => node.self) ?? null;
}

/** Returns a shard's ID as clients see it. */
export function redisShardId(shard: string): string {
  return redisNodeId(`shard ${shard}`);
}
