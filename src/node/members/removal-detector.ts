/**
 * Detects from the log or from peers' hellos that this node has been removed from the cluster, so
 * that it can exit and stay out (requirement 54). There is a grace period, because a node that was
 * added back may first see its earlier removal, in its own log or from a lagging peer.
 */

import type { PeerHello } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, LogIndex, Member } from '../../raft/types.js';
import type { ConnectedPeers } from './callbacks.js';
import { memberOf } from './configuration-changes.js';

/** A configuration, with the index of the log entry that introduced it. */
interface Known {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/** The number of ticks between checks, as long as the node doesn't appear to be removed. */
const checkTicks = 10;

export class RemovalDetector {
  /** For how many consecutive ticks this node has appeared to be removed. */
  private outTicks = 0;
  private ticks = 0;
  /** True once a peer has listed this node as a member, which its own log may not show yet. */
  private wasAdmitted = false;

  constructor(
    private readonly self: Pick<Member, 'id' | 'incarnation'>,
    private readonly graceTicks: number,
    private readonly peers: ConnectedPeers,
  ) {}

  /** Call it on every tick. Returns true once this node has been out for the whole grace period. */
  tick(core: RaftCore): boolean {
    if (this.outTicks === 0 && this.ticks++ % checkTicks !== 0) return false;
    this.outTicks = this.isOut(core) ? this.outTicks + 1 : 0;
    return this.outTicks >= this.graceTicks;
  }

  private isOut(core: RaftCore): boolean {
    const inOwnLog = { index: core.configurationIndex, configuration: core.configuration };
    const heard = [...this.peers()].map(committedOf);
    this.wasAdmitted ||= heard.some((each) => this.incarnationIn(each) === this.self.incarnation);
    // A node that was never a member is still waiting to join.
    if (!core.wasMember && !this.wasAdmitted) return false;
    const newest = heard.reduce((best, each) => (each.index >= best.index ? each : best), inOwnLog);
    if (this.isNamed(newest)) return false;
    if (newest === inOwnLog && inOwnLog.index > core.commitIndex) return false;
    return !core.recentLeaderContact || this.leaderExcludes(core);
  }

  /**
   * Returns true if the leader's configuration doesn't include this node. A message from the leader
   * may mean that this node has just been added back, but it doesn't prove that, because a leader
   * also keeps sending to removed nodes for a while.
   */
  private leaderExcludes(core: RaftCore): boolean {
    for (const hello of this.peers()) {
      if (hello.nodeId !== core.leader) continue;
      const ofLeader = committedOf(hello);
      return ofLeader.index >= core.configurationIndex && !this.isNamed(ofLeader);
    }
    return false;
  }

  private isNamed(known: Known): boolean {
    return this.incarnationIn(known) !== undefined;
  }

  /** Returns this node's incarnation in the given configuration, if it is a member there. */
  private incarnationIn({ configuration }: Known): string | undefined {
    return memberOf(configuration, this.self.id)?.incarnation;
  }
}

const nothing: Known = {
  index: 0,
  configuration: { voters: [], outgoing: [], learners: [], members: [] },
};

function committedOf({ configuration, configurationIndex }: PeerHello): Known {
  if (configuration === null || configurationIndex === 0) return nothing;
  return { index: configurationIndex, configuration };
}
