/**
 * Transfers leadership (section 3.10 of the Raft dissertation), so that clients don't have to wait
 * for an election timeout. A leader does that by itself when a peer ranks better
 * (health/leader-rank.ts), and on request: for SIGTERM (requirement 59), its own removal, or an
 * operator. It works even if the leader's disk hangs, because the log is sent from memory.
 */

import type { NodeStatus } from '../../group/node-status.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { NodeId } from '../../raft/types.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import { type Health, isMajority } from '../health/health.js';
import {
  never,
  periodsBeforeRetry,
  periodsBeforeTransfer,
  Rank,
  rankOf,
} from '../health/leader-rank.js';
import { nodeLimits } from '../limits.js';
import { until } from '../time/until.js';
import type { Holdable } from './hold.js';

export interface LeaderTransfersOptions {
  /** Null while this node belongs to no cluster. */
  readonly driver: () => RaftDriver | null;
  /** The client operations, which are paused during a transfer. */
  readonly operations: Holdable;
  readonly clock: Clock;
  readonly health: Pick<Health, 'of' | 'ailment' | 'hasBacklog' | 'rest'>;
  readonly group: { readonly status: Pick<NodeStatus, 'isStalled' | 'conditions'> };
  /** Returns true if the node is connected with the data directory that the log records. */
  readonly isConnected: (core: RaftCore, id: NodeId) => boolean;
  readonly isInLeaderZone: (id: NodeId) => boolean;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

interface Candidate {
  readonly id: NodeId;
  readonly rank: Rank;
}

interface Limits {
  /** How long to wait for the operations in progress to be answered. */
  readonly idleMs: number;
  /** How long to wait for the transfer, and then again for the new leader to be known. */
  readonly withinMs: number;
}

/** How many measurement periods a transfer may take if the leader has started it by itself. */
const transferPeriods = 3;

export class LeaderTransfers {
  /** Since when each peer has been a better leader than this node, in monotonic time. */
  private betterSince: ReadonlyMap<NodeId, number> = new Map();
  private lastAttempt = { term: 0, endedAtMs: 0 };
  private isAttempting = false;
  private isHoldingForBacklog = false;

  constructor(private readonly options: LeaderTransfersOptions) {}

  /** Returns the voter that would be the best leader, or null if none can take over. */
  bestTarget(core: RaftCore): NodeId | null {
    return this.candidates(core)[0]?.id ?? null;
  }

  /** Tries one voter after another. Resolves when one has taken over, none can, or on timeout. */
  async handOver(withinMs: number): Promise<void> {
    const driver = this.options.driver();
    if (driver === null || driver.stopped || driver.core.role !== 'leader') return;
    const choose = () => this.bestTarget(driver.core);
    if (!driver.core.transferring && choose() === null) return;
    await this.transfer(driver, choose, this.limits(withinMs));
  }

  /** Makes one attempt. Resolves when it has succeeded or failed, or on timeout. */
  transferTo(target: NodeId, withinMs: number): Promise<void> {
    return this.transfer(this.options.driver()!, onlyOnce(target), this.limits(withinMs));
  }

  /** Starts a transfer if a peer has ranked better for long enough. Call it regularly. */
  check(): void {
    const driver = this.options.driver();
    if (driver === null) return;
    const { core } = driver;
    const own = core.role === 'leader' ? this.ownRank(driver) : Rank.preferred;
    const better = this.betterPeers(core, own);
    // A write that this node logs would have an unknown outcome after the transfer. Until a
    // majority has answered, it can't know whether there will be one.
    this.holdForBacklog(this.hasInheritedBacklog && (better.length > 0 || !core.readyToServe));
    const target = this.dueTarget(core, own, better);
    if (target !== null) void this.stepAside(driver, own, target);
  }

  /**
   * Call it after an election, each tick and each message from a peer. A leader with a backlog
   * can't wait for the regular check, because each timer is a slow entry away.
   */
  checkBacklog(): void {
    if (this.isHoldingForBacklog || this.hasInheritedBacklog) this.check();
  }

  /** A backlog from the leader's own term is no reason to leave, because its followers share it. */
  private get hasInheritedBacklog(): boolean {
    const driver = this.options.driver();
    if (driver?.core.role !== 'leader') return false;
    return !driver.hasAppliedCurrentTerm && this.options.health.hasBacklog;
  }

  private ownRank({ core }: RaftDriver): Rank {
    const { health, group, isInLeaderZone } = this.options;
    const { conditions } = group.status;
    // A hung disk only counts once the others have left it behind, since theirs may hang too.
    // Slowness only counts if the next leader's majority wouldn't depend on this node.
    const isAilmentRelevant =
      health.ailment !== null &&
      health.ailment !== 'hung-disk' &&
      this.hasMajority(core, (id) => health.of(id).ailment === null);
    const own = {
      ailment: isAilmentRelevant ? health.ailment : null,
      isStuck: conditions.includes('leftBehind') || conditions.includes('wrongData'),
      isResting: false,
      readiness: this.hasInheritedBacklog ? 'behind' : 'ready',
    } as const;
    return rankOf(own, { isInLeaderZone: isInLeaderZone(core.id), lag: 0 });
  }

  /** Returns the voters that answer and may lead, best first. The newest log breaks ties. */
  private candidates(core: RaftCore): Candidate[] {
    const { health, isConnected, isInLeaderZone } = this.options;
    const { configuration, peers, lastLogIndex } = core.status();
    return peers
      .filter(({ id, recentlyActive }) => recentlyActive && configuration.voters.includes(id))
      .filter(({ id }) => isConnected(core, id))
      .map(({ id, matchIndex }) => {
        const placement = { isInLeaderZone: isInLeaderZone(id), lag: lastLogIndex - matchIndex };
        return { id, matchIndex, rank: rankOf(health.of(id), placement) };
      })
      .filter(({ rank }) => rank !== Rank.unfit)
      .sort((a, b) => a.rank - b.rank || b.matchIndex - a.matchIndex);
  }

  /** Returns true if the candidates that pass the test are a majority without this node. */
  private hasMajority(core: RaftCore, passes: (id: NodeId) => boolean): boolean {
    const ids = this.candidates(core).map(({ id }) => id);
    return isMajority(core, (id) => ids.includes(id) && passes(id));
  }

  private betterPeers(core: RaftCore, own: Rank): Candidate[] {
    if (own === Rank.preferred) return [];
    // A new leader wouldn't help if its majority depended on this node's disk.
    const isLeftBehind = this.options.group.status.conditions.includes('leftBehind');
    if (isLeftBehind && !this.hasMajority(core, () => true)) return [];
    const isBetter = ({ rank }: Candidate) => periodsBeforeTransfer(own, rank, false) !== never;
    return this.candidates(core).filter(isBetter);
  }

  private dueTarget(core: RaftCore, own: Rank, better: readonly Candidate[]): NodeId | null {
    const nowMs = this.options.clock.monotonicMs();
    const periodsSince = (ms: number) => (nowMs - ms) / nodeLimits.healthPeriodMs;
    if (better.length + this.betterSince.size === 0) return null;
    this.betterSince = new Map(better.map(({ id }) => [id, this.betterSince.get(id) ?? nowMs]));
    const { term, endedAtMs } = this.lastAttempt;
    const isBackingOff = term === core.term && periodsSince(endedAtMs) < periodsBeforeRetry(own);
    if (isBackingOff || this.isAttempting || core.transferring) return null;
    const wasChosen = core.status().election?.isHandOver === true;
    const isDue = ({ id, rank }: Candidate) =>
      periodsSince(this.betterSince.get(id)!) >= periodsBeforeTransfer(own, rank, wasChosen);
    return better.find(isDue)?.id ?? null;
  }

  private async stepAside(driver: RaftDriver, own: Rank, to: NodeId): Promise<void> {
    const { health, clock, logger } = this.options;
    const { ailment } = health;
    const { term } = driver.core;
    if (own === Rank.fit) logger.info({ to }, 'transferring leadership to a node in leader-zone');
    else if (own === Rank.behind)
      logger.warn({ to }, 'transferring leadership to a node that has applied its log');
    else logger.warn({ ailment, to }, 'transferring leadership to a healthier node');
    const limits = this.limits(transferPeriods * nodeLimits.healthPeriodMs);
    this.isAttempting = true;
    await this.transfer(driver, onlyOnce(to), limits);
    this.isAttempting = false;
    this.lastAttempt = { term, endedAtMs: clock.monotonicMs() };
    const wasDegraded = own === Rank.slow || own === Rank.unfit;
    if (wasDegraded && driver.core.role !== 'leader') health.rest();
  }

  private limits(withinMs: number): Limits {
    const canAnswer = !this.options.group.status.isStalled && !this.hasInheritedBacklog;
    return { withinMs, idleMs: canAnswer ? withinMs / 2 : 0 };
  }

  /**
   * Stops accepting operations and answers the accepted ones, so that none is left with an unknown
   * outcome. It then asks each target that `choose` returns to take over.
   */
  private async transfer(
    driver: RaftDriver,
    choose: () => NodeId | null,
    { idleMs, withinMs }: Limits,
  ): Promise<void> {
    const { operations, clock, isConnected } = this.options;
    const { core } = driver;
    const isOver = () => {
      if (driver.stopped || core.role !== 'leader') return true;
      const target = core.transferTarget ?? choose();
      if (target === null || !isConnected(core, target)) return true;
      if (!core.transferring) driver.act(() => core.transferLeadership(target));
      return false;
    };
    operations.hold();
    try {
      if (idleMs > 0) await until(clock, idleMs, () => operations.isIdle);
      await until(clock, withinMs, isOver);
      // Wait until the new leader is known, so that clients can be redirected to it.
      await until(clock, withinMs, () => driver.stopped || core.leader !== null);
    } finally {
      operations.release();
    }
  }

  private holdForBacklog(isHolding: boolean): void {
    if (isHolding === this.isHoldingForBacklog) return;
    this.isHoldingForBacklog = isHolding;
    if (isHolding) this.options.operations.hold();
    else this.options.operations.release();
  }
}

function onlyOnce(target: NodeId): () => NodeId | null {
  const targets = [target];
  return () => targets.pop() ?? null;
}
