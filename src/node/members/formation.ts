/**
 * Forms a new cluster from nodes with empty data directories. The first configuration is only
 * written once every member in --initial-cluster has connected with an empty directory. It records
 * the directory (incarnation) that each member votes with.
 *
 * A node that has lost its directory finds that the cluster was formed with a different
 * incarnation. It can't vote, and waits to be added as a learner (requirement 8).
 *
 * If an initial member has `restore-from`, the first configuration arrives in a snapshot instead
 * (restorer.ts).
 *
 * A node that `setup` has configured only writes the first configuration if it has a permit. The
 * others follow once they hear that it has. Otherwise, three reinstalled machines would form a
 * second cluster after spares had replaced them.
 */
import { createHash } from 'node:crypto';
import { formatHostPort } from '../../net/host-port.js';
import type { PeerHello } from '../../ports.js';
import type { LogWrite } from '../../raft/effects.js';
import type { Configuration, Member, NodeId, SnapshotMeta } from '../../raft/types.js';
import type { NodeConfig } from '../../settings/node-config.js';
import type { Note } from '../../settings/settings.js';

export interface InitialMember {
  readonly id: NodeId;
  readonly peerAddress: string;
}

export type FormationVerdict =
  | { readonly kind: 'wait'; readonly missing: readonly NodeId[] }
  /** All initial members are empty, but this node isn't allowed to found a cluster. */
  | { readonly kind: 'await-founder' }
  /** Write this configuration as the first entry of the log. */
  | {
      readonly kind: 'bootstrap';
      readonly clusterId: string;
      readonly configuration: Configuration;
    }
  /** All initial members are empty, and the node `by` restores a backup for them. */
  | { readonly kind: 'restore'; readonly by: NodeId; readonly configuration: Configuration }
  /**
   * `peer` is in a cluster. Stay empty until that cluster's first snapshot arrives or its leader
   * connects. `isFirstMember` is true if this node is one of that cluster's initial members.
   */
  | { readonly kind: 'expect'; readonly peer: NodeId; readonly isFirstMember: boolean }
  /** The other nodes have already formed a cluster. Adopt its ID and wait for its leader. */
  | { readonly kind: 'adopt'; readonly clusterId: string };

export function hasRestoreFrom({ settings }: NodeConfig): boolean {
  return settings.get('restore-from') !== '';
}

/** Derives a restored cluster's ID from its first snapshot. Later snapshots yield other IDs. */
export function restoredIdOf({ configuration, lastIncludedIndex }: SnapshotMeta): string {
  return idOf(`${clusterIdOf(configuration)}@${lastIncludedIndex}`);
}

/** Derives a cluster's ID from its initial members, so that they all compute the same ID. */
export function clusterIdOf(configuration: Configuration): string {
  const members = [...configuration.members].sort((a, b) => (a.id < b.id ? -1 : 1));
  const text = members.map((m) => `${m.id}=${m.peerAddress}#${m.incarnation}`).join('\n');
  return idOf(text);
}

function idOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 32);
}

export function firstConfiguration(members: readonly Member[]): Configuration {
  const sorted = [...members].sort((a, b) => (a.id < b.id ? -1 : 1));
  return { voters: sorted.map((m) => m.id), outgoing: [], learners: [], members: sorted };
}

/**
 * Returns the first write of a new cluster, with its first configuration. It is the same on every
 * member.
 */
export function firstWrite(configuration: Configuration): LogWrite {
  const data = new Uint8Array(0);
  return {
    seq: 0,
    hardState: { term: 1, votedFor: null, commit: 1 },
    truncateFrom: null,
    entries: [{ term: 1, index: 1, kind: 'config', data, configuration }],
    sync: true,
    appends: false,
    afterwards: [],
  };
}

/**
 * Returns the log message for a node that isn't in a cluster yet. `missing` lists the initial
 * members that it hasn't heard from.
 */
export function waitingNote(config: NodeConfig, missing: readonly NodeId[]): Note {
  const { initialCluster, join } = config;
  if (missing.length > 0) {
    const others = initialCluster.filter((member) => missing.includes(member.id));
    const addresses = others.map((member) => `${member.id} at ${member.peerAddress}`).join(', ');
    return { level: 'info', text: `waiting for the other initial members: ${addresses}` };
  }
  if (join.length > 0) {
    return { level: 'info', text: `waiting to join through ${join.join(', ')}` };
  }
  const text =
    "this node is not in a cluster yet, so it can't serve clients. To create a single-node " +
    `cluster, start it with --initial-cluster ${selfOf(config)}. To join an existing ` +
    `cluster, run '${addCommand(config, 'HOST:PORT')}' with a member's client address`;
  return { level: 'warn', text };
}

export const awaitingFounderNote: Note = {
  level: 'warn',
  text:
    'all initial members are empty: waiting for the one on which the cluster is being created. ' +
    "If the cluster has lost all its data, run 'tgcache-node setup --token --restore FILE' on " +
    "one machine, or 'tgcache-node setup HOST... --token' to start afresh",
};

/** Returns the log message for the verdict `expect`. */
export function expectingNote(peer: NodeId, isFirstMember: boolean): Note {
  if (isFirstMember) return { level: 'info', text: `waiting for data from ${peer}'s cluster` };
  const text =
    `not restoring the backup, because ${peer} already belongs to a cluster: waiting for ` +
    'its leader. If that cluster has lost its majority, recover it, or stop all nodes and ' +
    'empty their data directories';
  return { level: 'warn', text };
}

/** Returns the command that adds this node to the cluster at `clientAddress`. */
export function addCommand(config: NodeConfig, clientAddress: string): string {
  return `tgcache-node member add ${selfOf(config)} --connect ${clientAddress}`;
}

function selfOf({ id, peerAdvertise }: NodeConfig): string {
  return `${id}=${formatHostPort(peerAdvertise)}`;
}

/** This node. */
interface Self extends Pick<PeerHello, 'incarnation'> {
  readonly id: NodeId;
  readonly restores?: boolean;
  readonly lacksPermit?: boolean;
}

export class Formation {
  private readonly heard = new Map<NodeId, PeerHello>();
  /** True once this node or a peer was seen with `restore-from`. */
  private mayRestore: boolean;

  constructor(
    private readonly self: Self,
    private readonly initial: readonly InitialMember[],
  ) {
    this.mayRestore = self.restores === true;
  }

  /** Records a peer's hello, and returns what this node should do now. */
  hear(peer: PeerHello): FormationVerdict {
    this.heard.set(peer.nodeId, peer);
    this.mayRestore ||= peer.restores === true;
    return this.verdict();
  }

  /**
   * If a restore is possible, forgets a disconnected peer's hello. The peer may receive the
   * restored data while it is out of contact, so we can no longer assume that it is empty.
   *
   * We keep the hello of a peer that has data and isn't an initial member. An operator may have
   * stopped that peer in order to run `recover` on it, so its cluster must still prevent a restore.
   */
  peerDown(id: NodeId): void {
    const isFirst = this.initial.some((member) => member.id === id);
    const hasData = this.heard.get(id)?.configuration != null;
    if (this.mayRestore && (isFirst || !hasData)) this.heard.delete(id);
  }

  clusterOf(peer: NodeId): string | null {
    return this.heard.get(peer)?.clusterId ?? null;
  }

  verdict(): FormationVerdict {
    const followed = [...this.heard.values()].flatMap((peer) => this.follow(peer) ?? []);
    if (followed.length > 0) return followed.find(({ kind }) => kind !== 'expect') ?? followed[0]!;
    const missing = this.initial.filter((m) => m.id !== this.self.id && !this.heard.has(m.id));
    if (missing.length > 0 || this.initial.length === 0) {
      return { kind: 'wait', missing: missing.map((member) => member.id) };
    }
    const configuration = firstConfiguration(
      this.initial.map((each) => ({ ...each, incarnation: this.node(each.id).incarnation })),
    );
    const by = configuration.voters.find((id) => this.node(id).restores);
    if (by !== undefined) return { kind: 'restore', by, configuration };
    if (this.self.lacksPermit) return { kind: 'await-founder' };
    return { kind: 'bootstrap', clusterId: clusterIdOf(configuration), configuration };
  }

  /**
   * Returns what to do about a peer that already belongs to a cluster, or null for any other peer.
   * This node may be one of that cluster's initial members, or a new node.
   */
  private follow(peer: PeerHello): FormationVerdict | null {
    const { nodeId, clusterId, configuration } = peer;
    // The peer is receiving a first snapshot, so it would never join the cluster that a second
    // restore created.
    if (peer.isFilling) return { kind: 'expect', peer: nodeId, isFirstMember: true };
    if (clusterId === null) return null;
    const named = configuration?.members.find((member) => member.id === this.self.id);
    const isFirstMember = named?.incarnation === this.self.incarnation;
    if (isFirstMember && configuration !== null && clusterIdOf(configuration) === clusterId) {
      return { kind: 'bootstrap', clusterId, configuration };
    }
    // `expect` waits for the cluster's leader to connect, but a leader only contacts members. So a
    // node that isn't a member adopts the cluster's ID right away.
    const isOutside = this.initial.length === 0 || (configuration !== null && named === undefined);
    if (isOutside || !(this.mayRestore || isFirstMember)) return { kind: 'adopt', clusterId };
    // Ignore a peer that knows the cluster's ID only because it is asking to join, such as a new
    // spare. It has no data, so it is no reason to hold back a restore.
    if (peer.joining && configuration === null) return null;
    return { kind: 'expect', peer: nodeId, isFirstMember };
  }

  private node(id: NodeId): Omit<Self, 'id'> {
    return id === this.self.id ? this.self : this.heard.get(id)!;
  }
}
