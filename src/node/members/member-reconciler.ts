/**
 * Makes the membership changes that don't need an operator, except replacements (spares.ts). The
 * leader adds nodes that ask to join and replaced members that return, updates the addresses of
 * members that moved, accepts a new data directory for a member that lost its own (as a learner,
 * requirement 8), and promotes learners that have caught up. It makes one change at a time and
 * computes each from the newest configuration, so a new leader continues where the old one stopped.
 */

import type { PeerHello } from '../../ports.js';
import type { Message } from '../../raft/messages.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, Member, NodeId, RaftStatus } from '../../raft/types.js';
import type { StoringMembers } from './callbacks.js';
import { CatchUp } from './catch-up.js';
import {
  keepsQuorum,
  memberOf,
  promoted,
  readdressed,
  withIncarnation,
  withLearner,
} from './configuration-changes.js';
import type { MovedMembers } from './moved-members.js';

/** The messages that are only valid if their sender still has its votes and its log. */
const promises: ReadonlySet<Message['kind']> = new Set([
  'vote-response',
  'append-response',
  'heartbeat-response',
  // The leader grants a lease based on how much of the log it believes the member to have. That
  // would describe the lost directory, not the new one.
  'lease-request',
]);

export interface MemberReconcilerOptions {
  readonly self: NodeId;
  /**
   * Returns the peer address that this node advertises, given `configured`, its address in the
   * configuration. Returns null if the operator chose `configured`, which then must not be changed.
   */
  readonly ownAddress: (configured: string) => string | null;
  readonly moved: Pick<MovedMembers, 'hasMoved'>;
  /** Returns true if a spare has replaced this node. It becomes a spare when it returns. */
  readonly wasReplaced: (id: NodeId) => boolean;
  readonly clusterId: () => string | null;
  readonly storing: StoringMembers;
  readonly electionTicks: number;
}

export class MemberReconciler {
  private readonly peers = new Map<NodeId, PeerHello>();
  private readonly catchUps = new Map<NodeId, CatchUp>();
  private readonly caughtUp = new Set<NodeId>();

  constructor(private readonly options: MemberReconcilerOptions) {}

  peerUp(peer: PeerHello): void {
    this.peers.set(peer.nodeId, peer);
  }

  peerDown(peer: NodeId): void {
    this.peers.delete(peer);
  }

  /**
   * Returns false if the peer is connected with a different data directory than the one that the
   * configuration records for it.
   */
  isMember(configuration: Configuration, id: NodeId): boolean {
    const member = memberOf(configuration, id);
    const peer = this.peers.get(id);
    return member === undefined || peer === undefined || member.incarnation === peer.incarnation;
  }

  /**
   * Filters a peer's messages. If the peer's data directory isn't the one in the configuration, its
   * votes and acknowledgements are dropped. Its other messages are kept, because it may be the
   * leader under a newer configuration, which this node has yet to receive from it.
   */
  filterMessages(
    configuration: Configuration,
    from: NodeId,
    messages: readonly Message[],
  ): readonly Message[] {
    if (this.isMember(configuration, from)) return messages;
    return messages.filter(({ kind }) => !promises.has(kind));
  }

  /** Returns true if the peer is connected and passes isMember(). */
  isReachable(configuration: Configuration, id: NodeId): boolean {
    return this.peers.has(id) && this.isMember(configuration, id);
  }

  /** Returns the node's incarnation, or null unless it is connected and belongs to this cluster. */
  incarnationOf(id: NodeId): string | null {
    const peer = this.peers.get(id);
    return peer !== undefined && this.isOfCluster(peer) ? peer.incarnation : null;
  }

  /** Ignores an earlier request to join, because an operator removed the node. */
  decline(id: NodeId): void {
    const peer = this.peers.get(id);
    if (peer !== undefined) this.peers.set(id, { ...peer, joining: false });
  }

  /** Returns true if the node is connected and was started with --spare. */
  isStartedAsSpare(id: NodeId): boolean {
    return this.peers.get(id)?.isSpare === true;
  }

  /** Returns whether the learner had caught up at the last call to reconcile(). */
  isCaughtUp(learner: NodeId): boolean {
    return this.caughtUp.has(learner);
  }

  /** Returns the next configuration to propose, or null. Call it regularly on the leader. */
  reconcile(core: RaftCore, tick: number): Configuration | null {
    const status = core.status();
    this.watchLearners(status, tick);
    if (!status.readyToServe || status.configuration.outgoing.length > 0) return null;
    for (const peer of this.peers.values()) {
      const change = this.changeFor(peer, status.configuration);
      if (change !== null) return change;
    }
    return this.ownMove(status.configuration) ?? this.promotion(core, status.configuration);
  }

  private changeFor(peer: PeerHello, configuration: Configuration): Configuration | null {
    const { nodeId: id, peerAddress, incarnation } = peer;
    if (id === this.options.self || !this.isOfCluster(peer)) return null;
    const member = memberOf(configuration, id);
    if (member !== undefined) {
      if (member.incarnation === incarnation) {
        return this.followed(configuration, member, peerAddress);
      }
      if (peer.joining && member.peerAddress !== peerAddress) return null;
      // The new directory has to catch up from scratch.
      this.forget(id);
      return withIncarnation(configuration, id, incarnation);
    }
    const taken = configuration.members.some((other) => other.peerAddress === peerAddress);
    const returns = this.options.wasReplaced(id);
    if ((!peer.joining && !returns) || taken) return null;
    const joined: Member = { id, peerAddress, incarnation };
    const staysLearner = returns || peer.isSpare || peer.joinsAsLearner === true;
    return withLearner(configuration, staysLearner ? { ...joined, staysLearner } : joined);
  }

  private ownMove(configuration: Configuration): Configuration | null {
    const member = memberOf(configuration, this.options.self);
    if (member === undefined) return null;
    const advertised = this.options.ownAddress(member.peerAddress);
    return advertised === null ? null : this.followed(configuration, member, advertised);
  }

  /** Returns a configuration with the member at its advertised address, if it has moved. */
  private followed(
    configuration: Configuration,
    member: Member,
    advertised: string,
  ): Configuration | null {
    if (!this.options.moved.hasMoved(member, advertised)) return null;
    return readdressed(configuration, member.id, advertised);
  }

  /**
   * Promotes a learner that has caught up, provided that it and a majority of the resulting voters
   * can store entries. Returns null if there is no such learner.
   */
  private promotion(core: RaftCore, configuration: Configuration): Configuration | null {
    for (const id of configuration.learners) {
      if (!this.caughtUp.has(id) || memberOf(configuration, id)?.staysLearner) continue;
      const next = promoted(configuration, id);
      const storing = this.options.storing(core);
      if (storing.has(id) && keepsQuorum(next, storing)) return next;
    }
    return null;
  }

  private watchLearners({ configuration, lastLogIndex, peers }: RaftStatus, tick: number): void {
    const { learners } = configuration;
    for (const id of [...this.catchUps.keys()]) if (!learners.includes(id)) this.forget(id);
    for (const id of learners) {
      const catchUp = this.catchUps.get(id) ?? new CatchUp(this.options.electionTicks);
      this.catchUps.set(id, catchUp);
      const learner = peers.find((peer) => peer.id === id);
      if (catchUp.check(tick, lastLogIndex, learner)) this.caughtUp.add(id);
      else this.caughtUp.delete(id);
    }
  }

  private forget(id: NodeId): void {
    this.catchUps.delete(id);
    this.caughtUp.delete(id);
  }

  private isOfCluster(peer: PeerHello): boolean {
    return peer.clusterId !== null && peer.clusterId === this.options.clusterId();
  }
}
