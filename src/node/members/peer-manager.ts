/**
 * Decides which nodes this node stays connected to, what its hello says, and which peers it
 * accepts. These decisions follow the newest configuration that the node knows.
 */

import { newestApplicationKind } from '../../codec/application.js';
import type { Release } from '../../levels.js';
import type { Logger } from '../../log.js';
import { formatHostPort } from '../../net/host-port.js';
import type { Clock, MemoryLimit, PeerAddresses, PeerHello } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, LogIndex, Member, NodeId } from '../../raft/types.js';
import type { NodeConfig } from '../../settings/node-config.js';
import type { Identity } from '../../storage/identity-file.js';
import type { Introduce } from './callbacks.js';
import { memberOf } from './configuration-changes.js';
import { addCommand, hasRestoreFrom } from './formation.js';
import { idTaken, Joiner } from './joiner.js';

type Peer = Pick<Member, 'id' | 'peerAddress'>;

/** How often to retry --join addresses that haven't answered. */
const askSeedsMs = 2000;

export interface PeerManagerOptions {
  readonly config: NodeConfig;
  readonly memory: () => MemoryLimit;
  readonly identity: () => Identity;
  readonly core: () => RaftCore | null;
  /** Returns true if this node is the leader and has recently had contact with this member. */
  readonly isAlive: (id: NodeId) => boolean;
  /** This build's feature level, and the level that the log has reached (levels.ts). */
  readonly level: { readonly own: number; readonly logged: number };
  readonly oldestPeer: Release;
  readonly introduce: Introduce;
  readonly clock: Clock;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
  /** Called with the nodes to keep connections with, whenever they may have changed. */
  readonly onPeers: (peers: readonly PeerAddresses[]) => void;
}

export class PeerManager {
  /** The newest committed configuration or, before one is known, the newest in the log. */
  configuration: Configuration | null = null;
  private configurationIndex: LogIndex = 0;
  /** Members of the cluster that this node wants to join. */
  private hosts: readonly Peer[] = [];
  private readonly joiner: Joiner;
  /**
   * Addresses that the operator gave at this start. Members may have moved while this node was
   * down, possibly all of them, and then the addresses in the log reach no node.
   */
  private readonly configuredAddresses: Map<NodeId, string>;
  /**
   * The newest configuration that a peer has reported, if it was newer than this node's. It has the
   * members' current addresses, including the leader's. Without it, a member that can only reach
   * that peer would never find the leader.
   */
  private heard: Pick<PeerHello, 'configuration' | 'configurationIndex'> | null = null;
  private stopped = false;
  private hasAdvised = false;

  constructor(private readonly options: PeerManagerOptions) {
    const { config, identity, introduce, clock, logger } = options;
    this.configuredAddresses = new Map(
      config.initialCluster.map((each) => [each.id, each.peerAddress]),
    );
    const peerAddress = formatHostPort(config.peerAdvertise);
    const self = { id: config.id, peerAddress, incarnation: identity().incarnation };
    const found = (hosts: readonly Peer[]) => {
      this.hosts = hosts;
      options.onPeers(this.peers());
    };
    this.joiner = new Joiner({ self, seeds: config.join, introduce, clock, logger, found });
  }

  /**
   * Starts connecting. With --join, the node only asks to join if its data directory doesn't
   * already belong to a member.
   */
  start(hasMembership: boolean): void {
    this.options.onPeers(this.peers());
    if (!hasMembership) return this.joiner.start();
    this.joiner.end();
    for (const seed of this.options.config.join) void this.askSeed(seed);
  }

  stop(): void {
    this.joiner.end();
    this.stopped = true;
  }

  /**
   * Finds out which member is at a --join address. This node is already in a cluster, so the
   * address only serves as another way to reach that member.
   */
  private async askSeed(seed: string): Promise<void> {
    const { introduce, clock, core, onPeers } = this.options;
    try {
      const { nodeId } = await introduce(seed);
      this.configuredAddresses.set(nodeId, seed);
      if (!this.stopped) onPeers(this.peers());
    } catch {
      const cancelled = this.stopped || core()?.leader != null;
      if (!cancelled) clock.after(askSeedsMs, () => void this.askSeed(seed));
    }
  }

  /** Called when this node's Raft core starts. */
  started(core: RaftCore): void {
    const { configuration, configurationIndex: index } = core;
    if (configuration.members.length === 0) return;
    this.follow(configuration, index <= core.commitIndex ? index : 0);
  }

  /**
   * Follows a committed configuration. Returns false if it is older than the known one, as during a
   * replay.
   */
  committed(configuration: Configuration, index: LogIndex): boolean {
    if (index < this.configurationIndex) return false;
    this.follow(configuration, index);
    return true;
  }

  /**
   * Stops asking to join as soon as this node's admission is committed, and returns true at that
   * point. Applying the log up to that entry can take a long time, and if an operator removed the
   * node meanwhile, its request would add it back.
   */
  followAdmission({ configuration, configurationIndex, commitIndex }: RaftCore): boolean {
    if (!this.joiner.active || configurationIndex > commitIndex) return false;
    return this.isNamedIn(configuration) && this.committed(configuration, configurationIndex);
  }

  /** Records the configuration that a connected peer knows. */
  peerUp(peer: PeerHello): void {
    this.adviseToJoin(peer);
    const { clusterId, configuration, configurationIndex } = peer;
    const newest = Math.max(this.configurationIndex, this.heard?.configurationIndex ?? 0);
    const { config, identity } = this.options;
    // An empty node is about to adopt the ID of a cluster that doesn't list it (formation.ts).
    const isOutside = configuration !== null && memberOf(configuration, config.id) === undefined;
    const ownClusterId = identity().clusterId ?? (isOutside ? clusterId : null);
    if (clusterId !== ownClusterId || configurationIndex <= newest) return;
    this.heard = { configuration, configurationIndex };
    this.options.onPeers(this.peers());
  }

  /**
   * Warns if the members in --initial-cluster have formed a cluster without this node, for example
   * by restoring a backup. Only an operator can add it then.
   */
  private adviseToJoin({ nodeId, configuration, clientAddress }: PeerHello): void {
    const { config, logger } = this.options;
    const isWaiting = this.configuration === null && !this.joiner.active;
    const others = configuration?.members ?? [];
    const isOutside = others.length > 0 && !others.some(({ id }) => id === config.id);
    if (!isWaiting || !isOutside || !this.configuredAddresses.has(nodeId) || this.hasAdvised)
      return;
    this.hasAdvised = true;
    logger.warn(
      `this node is not a member of ${nodeId}'s cluster: to add it, run ` +
        `'${addCommand(config, clientAddress)}'`,
    );
  }

  private follow(configuration: Configuration, index: LogIndex): void {
    this.configuration = configuration;
    this.configurationIndex = index;
    if (this.isNamedIn(configuration)) this.joiner.end();
    this.options.onPeers(this.peers());
  }

  private isNamedIn(configuration: Configuration): boolean {
    const { config, identity } = this.options;
    return memberOf(configuration, config.id)?.incarnation === identity().incarnation;
  }

  /**
   * Returns the nodes to stay connected to, which may include this node. Until there is a
   * configuration, they are the nodes that the operator specified.
   */
  peers(): PeerAddresses[] {
    const { core, config } = this.options;
    const members = core()?.configuration.members ?? [];
    const addresses = new Map<NodeId, string>();
    const add = (peers: readonly Peer[]) => {
      for (const peer of peers) addresses.set(peer.id, peer.peerAddress);
    };
    if (members.length === 0) add(config.initialCluster);
    if (this.joiner.active) add(this.hosts);
    add(members);
    const { heard } = this;
    const isNews = heard !== null && heard.configurationIndex > this.configurationIndex;
    const newest = isNews ? heard.configuration : null;
    // A spare may have replaced this node. The leader then makes it a spare in turn, but that
    // leader may be missing from this node's own configuration.
    if (newest !== null && memberOf(newest, config.id) === undefined) {
      add(newest.members.filter(({ id }) => !addresses.has(id)));
    }
    return [...addresses].map(([id, peerAddress]) => {
      const others = [
        newest && memberOf(newest, id)?.peerAddress,
        this.configuredAddresses.get(id),
      ];
      return { id, peerAddress, otherAddresses: others.filter((each) => each != null) };
    });
  }

  hello(): PeerHello {
    const { config, identity } = this.options;
    const { clusterId, incarnation } = identity();
    const { clientTlsAdvertise } = config;
    return {
      nodeId: config.id,
      clusterId,
      incarnation,
      peerAddress: formatHostPort(config.peerAdvertise),
      configuration: this.configuration,
      configurationIndex: this.configurationIndex,
      joining: this.joiner.active,
      isSpare: config.isSpare,
      ...(config.isLearner && this.joiner.active ? { joinsAsLearner: true } : {}),
      ...(hasRestoreFrom(config) ? { restores: true } : {}),
      clientAddress: formatHostPort(config.clientAdvertise),
      ...(clientTlsAdvertise === null
        ? {}
        : { clientTlsAddress: formatHostPort(clientTlsAdvertise) }),
      httpAddress: config.httpAdvertise === null ? null : formatHostPort(config.httpAdvertise),
      zone: config.zone,
      location: config.location,
      leaseMs: 0,
      level: this.options.level.own,
      clusterLevel: this.options.level.logged,
      messageKinds: newestApplicationKind,
      memory: this.options.memory(),
    };
  }

  /** Returns the reason to refuse the peer's connection, or null to accept it. */
  refusal(peer: PeerHello): string | null {
    const { nodeId, clusterId, incarnation, peerAddress, joining } = peer;
    const ownClusterId = this.options.identity().clusterId;
    if (ownClusterId !== null && clusterId !== null && ownClusterId !== clusterId) {
      return `this is cluster ${ownClusterId}, not ${clusterId}`;
    }
    const { config, oldestPeer } = this.options;
    if (peer.level < oldestPeer.level) {
      const { release } = oldestPeer;
      return (
        `${config.id} requires nodes of release ${release} or later: stop all nodes, upgrade ` +
        `them, including ${nodeId}, and start them again. To avoid downtime, upgrade every node ` +
        `to ${release} first`
      );
    }
    // `setup` checks this too, but only if a member answers at the time.
    const isEmpty = config.isFromSetup && ownClusterId === null;
    if (isEmpty && isTlsOnly(peer) && !isTlsOnly(this.hello())) {
      return `${config.id} would serve clients in plain text, but ${nodeId} requires TLS`;
    }
    if (this.configuration === null) return null;
    const named = memberOf(this.configuration, nodeId);
    const { logged } = this.options.level;
    // An outdated node is still accepted if it is a member. It receives the entry that raised the
    // level, and then exits with advice to upgrade.
    if (named === undefined && peer.level < logged) {
      return `this cluster is at level ${logged}: start a newer version of tgcache on ${nodeId}`;
    }
    if (named === undefined || named.incarnation === incarnation) return null;
    // The peer has a member's ID, but another data directory. If it asks to join from a different
    // address, we treat it as a second node that was given the same ID. A member that has lost its
    // directory may have a new address too, but it comes back without asking to join.
    if (joining && named.peerAddress !== peerAddress) return idTaken(named, peerAddress);
    return this.options.isAlive(nodeId)
      ? `${nodeId} is already running with another data directory`
      : null;
  }
}

function isTlsOnly({ clientAddress, clientTlsAddress }: PeerHello): boolean {
  return clientTlsAddress === clientAddress;
}
