/**
 * Detects from the log or from hellos of peers that this node was removed from the cluster, so that
 * it stops and stays out (requirement 54). It waits for some time first, because a node that was
 * added again may see its earlier removal first, in its own log or from a peer that lags.
 */
import type { PeerHello } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Configuration, LogIndex, Member } from '../../raft/types.js';
import { memberOf } from './configuration-changes.js';

interface Known {
  readonly index: LogIndex;
  readonly configuration: Configuration;
}

/** A node that is not out looks only this often. */
const checkTicks = 10;

export class RemovalDetector {
  private outTicks = 0;
  private ticks = 0;
  /** True if a peer knew this node as a member, possibly before this node's own log did. */
  private wasAdmitted = false;

  constructor(
    private readonly self: Pick<Member, 'id' | 'incarnation'>,
    private readonly graceTicks: number,
    /** Returns the hellos of the connected peers. */
    private readonly peers: () => Iterable<PeerHello>,
  ) {}

  /**
   * Call it at each tick. Returns true once this node has been removed for the whole waiting time.
   */
  tick(core: RaftCore): boolean {
    if (this.outTicks === 0 && this.ticks++ % checkTicks !== 0) return false;
    this.outTicks = this.isOut(core) ? this.outTicks + 1 : 0;
    return this.outTicks >= this.graceTicks;
  }

  private isOut(core: RaftCore): boolean {
    const own = { index: core.configurationIndex, configuration: core.configuration };
    const heard = [...this.peers()].map(committedOf);
    this.wasAdmitted ||= heard.some((each) => this.directoryIn(each) === this.self.incarnation);
    // A node that was never a member is still waiting to join.
    if (!core.wasMember && !this.wasAdmitted) return false;
    const newest = heard.reduce((best, each) => (each.index >= best.index ? each : best), own);
    if (this.isNamed(newest)) return false;
    if (newest === own && own.index > core.commitIndex) return false;
    return !core.recentLeaderContact || this.leaderExcludes(core);
  }

  /**
   * Returns true if the leader's configuration does not name this node. A leader sends to removed
   * nodes for some time, and to added ones at once.
   */
  private leaderExcludes(core: RaftCore): boolean {
    for (const hello of this.peers()) {
      if (hello.nodeId !== core.leader) continue;
      const known = committedOf(hello);
      return known.index >= core.configurationIndex && !this.isNamed(known);
    }
    return false;
  }

  private isNamed(known: Known): boolean {
    return this.directoryIn(known) !== undefined;
  }

  /** Returns the data directory that this configuration names for this node. */
  private directoryIn({ configuration }: Known): string | undefined {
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
