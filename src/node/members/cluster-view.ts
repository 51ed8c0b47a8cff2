/**
 * Combines the configuration with the peers' hellos into this node's view of the cluster: which
 * nodes exist, where they are, and whether they are connected.
 */

import type { ClusterNode, NodeAddress } from '../../group/cluster-node.js';
import { newestLevel } from '../../levels.js';
import { formatHostPort } from '../../net/host-port.js';
import type { MemoryLimit, PeerHello } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, NodeId } from '../../raft/types.js';
import { type NodeConfig, parseHostPort } from '../../settings/node-config.js';
import { memberOf, reachable } from './configuration-changes.js';

/** What this node remembers about a peer that has connected to it. */
interface Known {
  readonly hello: PeerHello;
  /** The hello's client addresses, parsed on first use. */
  address?: NodeAddress;
  connected: boolean;
  lostAt: number | null;
}

export class ClusterView {
  configuration: Configuration = { voters: [], outgoing: [], learners: [], members: [] };
  private readonly peers = new Map<NodeId, Known>();

  constructor(
    private readonly config: NodeConfig,
    private readonly ownLevel = newestLevel(),
    /** Returns false until this node has formed or joined a cluster. */
    private readonly hasCluster = () => true,
    private readonly incarnation = '',
  ) {}

  peerUp(hello: PeerHello): void {
    this.peers.set(hello.nodeId, { hello, connected: true, lostAt: null });
  }

  peerDown(id: NodeId, nowMs: number): void {
    const peer = this.peers.get(id);
    if (peer !== undefined) {
      peer.connected = false;
      peer.lostAt = nowMs;
    }
    if (!this.configuration.members.some((member) => member.id === id)) this.peers.delete(id);
  }

  isConnected(id: NodeId): boolean {
    return id === this.config.id || (this.peers.get(id)?.connected ?? false);
  }

  reachable(core: RaftCore): ReadonlySet<NodeId> {
    return reachable(core, (peer) => this.isConnected(peer));
  }

  emptiedMajority(): readonly NodeId[] {
    const peers = this.connectedPeers();
    const all = [this.configuration, ...peers.map(({ configuration }) => configuration)];
    const withVoters = all.find((each) => each !== null && each.voters.length > 0);
    if (!withVoters) return [];
    const running = [...peers, { nodeId: this.config.id, incarnation: this.incarnation }];
    // A peer may know of a later change, which has accepted the new directory.
    const isAccepted = (id: NodeId, incarnation: string) =>
      all.some((each) => each !== null && memberOf(each, id)?.incarnation === incarnation);
    const emptied = withVoters.voters.filter((id) =>
      running.some(({ nodeId, incarnation }) => nodeId === id && !isAccepted(id, incarnation)),
    );
    return 2 * emptied.length >= withVoters.voters.length ? emptied : [];
  }

  connectedPeers(): PeerHello[] {
    return [...this.peers.values()].flatMap(({ hello, connected }) => (connected ? [hello] : []));
  }

  /**
   * Returns the last reported level (levels.ts) of a node, even if it is disconnected, or null if
   * it is unknown.
   */
  level(id: NodeId): number | null {
    if (id === this.config.id) return this.ownLevel;
    return this.peers.get(id)?.hello.level ?? null;
  }

  /** Returns the client addresses of a node, or null if they are not known. */
  address(id: NodeId): NodeAddress | null {
    const { clientAdvertise, clientTlsAdvertise } = this.config;
    if (id === this.config.id) return { id, ...clientAdvertise, tls: clientTlsAdvertise };
    const peer = this.peers.get(id);
    if (peer === undefined) return null;
    if (peer.address !== undefined) return peer.address;
    const { clientAddress, clientTlsAddress } = peer.hello;
    const tls = clientTlsAddress === undefined ? null : parse(clientTlsAddress);
    peer.address = { id, ...parse(clientAddress), tls };
    return peer.address;
  }

  /** Returns the last reported zone of a node, even if it is disconnected. */
  zone(id: NodeId): string | null {
    return id === this.config.id ? this.config.zone : (this.peers.get(id)?.hello.zone ?? null);
  }

  /** Returns a peer's last reported memory limit, even if the peer is disconnected. */
  memory(id: NodeId): MemoryLimit | null {
    return this.peers.get(id)?.hello.memory ?? null;
  }

  nodes(core: RaftCore | null): ClusterNode[] {
    // Leaves out members that have never connected, because their client address is not known.
    const seen = this.configuration.members.filter((member) => member.incarnation !== '');
    const ids = new Set(seen.map((member) => member.id));
    ids.add(this.config.id);
    const matched = new Map(core?.status().peers.map((peer) => [peer.id, peer.matchIndex]));
    return [...ids].sort().map((id) => this.node(id, core, matched.get(id)));
  }

  get ownHttpAddress(): string | null {
    const { httpAdvertise } = this.config;
    return httpAdvertise === null ? null : formatHostPort(httpAdvertise);
  }

  /** ID=HOST:PORT for each peer that has reported an HTTP address, even if it is down now. */
  get peerHttpAddresses(): string[] {
    const addresses: string[] = [];
    for (const [id, { hello }] of this.peers) {
      if (hello.httpAddress) addresses.push(`${id}=${hello.httpAddress}`);
    }
    return addresses;
  }

  private node(id: NodeId, core: RaftCore | null, matchIndex: number | undefined): ClusterNode {
    const self = id === this.config.id;
    const address = this.address(id);
    const member = this.configuration.members.find((m) => m.id === id);
    const peerAddress = member?.peerAddress ?? formatHostPort(this.config.peerAdvertise);
    const learner = this.configuration.learners.includes(id);
    return {
      id,
      host: address?.host ?? '',
      port: address?.port ?? 0,
      tls: address?.tls ?? null,
      peerPort: parse(peerAddress).port,
      role: core?.leader === id ? 'leader' : learner ? 'learner' : 'follower',
      self,
      hasNoCluster: self && !this.hasCluster(),
      connected: this.isConnected(id),
      isPortClosed: this.peers.get(id)?.hello.isPortClosed === true,
      lostAt: this.peers.get(id)?.lostAt ?? null,
      level: this.level(id),
      httpAddress: self ? this.ownHttpAddress : (this.peers.get(id)?.hello.httpAddress ?? null),
      location: self ? this.config.location : (this.peers.get(id)?.hello.location ?? null),
      zone: this.zone(id),
      offset: self ? (core?.lastApplied ?? 0) : (matchIndex ?? core?.commitIndex ?? 0),
    };
  }
}

function parse(address: string) {
  return parseHostPort({ name: 'address', value: address, from: 'hello of a peer' });
}
