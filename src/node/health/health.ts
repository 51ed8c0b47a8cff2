/**
 * Decides whether this node is unhealthy, by comparing its disk latency and process pauses with the
 * other voters', and exchanges health reports with them. A problem that affects all nodes equally
 * doesn't make any of them unhealthy.
 *
 * Measurements are grouped into periods of `nodeLimits.healthPeriodMs`.
 */

import { decodeHealth, encodeHealth, type SendToPeer } from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { OwnHealth } from '../../group/group.js';
import type { Ailment, NodeHealth, Readiness } from '../../group/node-reports.js';
import { conditionBits as bit, isCatchingUp, type NodeStatus } from '../../group/node-status.js';
import type { Clock, PeerHello } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { LogIndex, NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { sleepTicksMax, tickMs } from '../time/ticker.js';
import { BacklogWatch } from './backlog-watch.js';
import { DiskWatch } from './disk-watch.js';
import { Rank, rankOf } from './leader-rank.js';
import { PauseWatch } from './pause-watch.js';
import type { SpaceWatch } from './space-watch.js';

export interface HealthOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'cpuMs'>;
  readonly electionTimeoutMs: number;
  /** The part of consensus/applied-state.ts that health depends on. */
  readonly state: { readonly isWrong: boolean };
  /** The part of operations/freshness.ts that health depends on. */
  readonly freshness: { readonly freshAtMs: number; isKeepingUp(ms: number): boolean };
  readonly space: SpaceWatch;
  readonly status: () => NodeStatus;
  readonly isWritingSnapshot: () => boolean;
  readonly send: SendToPeer;
  /** Called when the node's conditions have changed. */
  readonly onChange: () => void;
}

/**
 * A node is unhealthy if it is this many times worse than a majority, and at least as bad as the
 * minimums below.
 */
const slowFactors = { diskMs: 4, pausedPercent: 8 } as const;
const slowDiskMsMin = 50;
/** The minimum is higher during a snapshot, which slows down even a healthy disk. */
const slowDiskMsMinWithSnapshot = 250;
const pausedPercentMin = 10;
/**
 * A write only counts as hung after this many times the typical write latency, because a healthy
 * write can take that long if it waits for space in the journal, the log's ring file.
 */
const hangWrites = 40;
/**
 * A peer only counts as faster if this node's disk has been waiting for at least this many times
 * as long as the peer's longest recent write took.
 */
const fasterPeerFactor = 2;

// The following times are multiples of the election timeout, or of the period if that is longer.
/** A write counts as hung after this long. */
const hangTimeouts = 2;
/** The longest that large writes or other disk activity can postpone that verdict. */
const busyTimeouts = 8;
/**
 * A shorter hang only makes this node `stuck` if a majority is faster, because a burst of writes
 * can stall all disks together. No burst explains a hang this long, so the node is then stuck even
 * if the others' disks hang too.
 */
const longHangTimeouts = 30;
/**
 * A follower is `lagging` once it has gone this long without confirming that it is up to date, or
 * its backlog is this long. By then its clients' reads are failing, because a read gives up after
 * three election timeouts.
 */
const lagTimeouts = 5;
/** A backlog of this length would delay a new leader's first write by more than a handover does. */
const backlogTimeouts = 0.5;

/**
 * How many periods a node that is left behind keeps its clients. Moving to another node is worse
 * for them than a short stall, because subscribers miss messages.
 */
const gracePeriods = 2;

/**
 * How many election timeouts a node that is unhealthy or behind waits before it campaigns. By then,
 * every other node has started an election.
 */
const yieldTimeouts = 2;

/**
 * The most that one late tick adds to a hang. Counting some of the delay lets a busy node notice a
 * hang in time, and the limit keeps a process pause from looking like a hang.
 */
const lateTickMsMax = 80;

/** The longest that a node sleeps while its log is growing, so that it notices short pauses. */
const activeSleepTicks = 5;

/** A node's rest after it has stepped aside doubles each time, within these numbers of periods. */
const restPeriodsMin = 30;
const restPeriodsMax = 3600;

/** A peer counts as healthy until it has reported otherwise. */
const unknown: NodeHealth = {
  ailment: null,
  isStuck: false,
  isResting: false,
  diskMs: 0,
  worstDiskMs: 0,
  pausedPercent: 0,
};

export class Health implements OwnHealth {
  readonly disk: DiskWatch;
  readonly space: SpaceWatch;
  /** The conditions found by the last tick, as a bit set (group/node-status.ts). */
  conditions = 0;
  /** Until this monotonic time, this node is resting and doesn't want leadership back. */
  restsUntilMs = Number.NEGATIVE_INFINITY;
  private restPeriods = 0;
  private slowness: Ailment | null = null;
  private readonly pauses: PauseWatch;
  private readonly backlog = new BacklogWatch();
  private reportedReadiness: Readiness | undefined;
  private readonly timeoutMs: number;
  /** How long a write may take before it counts as hung. */
  private hangMs: number;
  /** Each member's last report, which is kept when the member disconnects. */
  private readonly reports = new Map<NodeId, NodeHealth>();
  /** The connected peers, each with the last report sent to it. */
  private readonly sent = new Map<NodeId, Uint8Array | null>();
  private period = { endMs: 0, lastIndex: 0, wasActive: false };
  private sleepTicks = sleepTicksMax;
  private tickedMs = 0;
  private seen = { applied: 0, freshAtMs: 0 };
  // These timers advance per tick, so a process pause or a slow entry adds little to them.
  /**
   * How long the disk has been hung while this node was missing committed entries, or had no
   * contact with a leader.
   */
  private behindMs = 0;
  /** How long entries have been waiting without any being applied. */
  private stalledMs = 0;
  /** How long this follower has been in contact without confirming that it is up to date. */
  private staleMs = 0;
  private leaderlessMs = 0;
  /**
   * For how many more periods the disk samples may still be affected by the last snapshot. It
   * counts down from 4 once the snapshot has finished.
   */
  private snapshotPeriods = 0;

  constructor(private readonly options: HealthOptions) {
    this.space = options.space;
    this.pauses = new PauseWatch(options.clock);
    this.timeoutMs = Math.max(options.electionTimeoutMs, nodeLimits.healthPeriodMs);
    this.hangMs = hangTimeouts * this.timeoutMs;
    this.disk = new DiskWatch(busyTimeouts * this.timeoutMs);
  }

  get ailment(): Ailment | null {
    if (this.disk.hungMs >= this.hangMs) return 'hung-disk';
    return this.options.state.isWrong ? 'wrong-data' : this.slowness;
  }

  /** Call it when a consistency check has taken this node out of service, or has let it back in. */
  verdictChanged(): void {
    this.report();
    this.options.onChange();
  }

  get lastingDiskMs(): number {
    return this.disk.lastingMs;
  }

  get backlogMs(): number {
    return this.backlog.ms;
  }

  get hasBacklog(): boolean {
    return this.backlog.ms >= backlogTimeouts * this.timeoutMs;
  }

  get readiness(): Readiness {
    const { failedChecks } = this.options.status();
    if (failedChecks.includes('loaded')) return 'loading';
    return this.hasBacklog || failedChecks.includes('caught-up') ? 'behind' : 'ready';
  }

  /** Returns false while this node is giving better candidates a chance to be elected first. */
  mayLead(core: RaftCore): boolean {
    if (this.leaderlessMs >= yieldTimeouts * this.options.electionTimeoutMs) return true;
    if (this.ailment !== null) return false;
    if (this.readiness === 'ready' || core.hasSeenShorterLog) return true;
    // A leader that was cut off still appears to be connected and ready.
    const isCandidate = (id: NodeId) => id !== core.lastLeader && this.isConnected(id);
    const isHealthy = (id: NodeId) => rankOf(this.of(id)) <= Rank.resting;
    return !core.configuration.voters.some((id) => isCandidate(id) && isHealthy(id));
  }

  get own(): Required<NodeHealth> {
    const { ailment, disk, pauses } = this;
    const isStuck = this.options.status().closes !== 'none';
    const isResting = this.options.clock.monotonicMs() < this.restsUntilMs;
    return {
      ailment,
      isStuck,
      isResting,
      diskMs: disk.usualMs,
      worstDiskMs: disk.worstMs,
      pausedPercent: pauses.percent,
      readiness: this.readiness,
    };
  }

  isConnected(peer: NodeId): boolean {
    return this.sent.has(peer);
  }

  /** Returns `unknown` for a peer that has no entry in `reports`. */
  of(peer: NodeId): NodeHealth {
    return this.reports.get(peer) ?? unknown;
  }

  /** Call it when this node has handed over the leadership because it was degraded. */
  rest(): void {
    const nowMs = this.options.clock.monotonicMs();
    const periodMs = nodeLimits.healthPeriodMs;
    const isRelapse = nowMs - this.restsUntilMs < restPeriodsMax * periodMs;
    this.restPeriods = isRelapse ? Math.min(2 * this.restPeriods, restPeriodsMax) : restPeriodsMin;
    this.restsUntilMs = nowMs + this.restPeriods * periodMs;
  }

  /** Returns the maximum number of ticks for which the node may sleep from now on. */
  nextWork(): number {
    const isActive = this.period.wasActive || this.disk.waitedMs + this.stalledMs > 0;
    this.sleepTicks = isActive ? activeSleepTicks : sleepTicksMax;
    return this.sleepTicks;
  }

  tick(core: RaftCore): void {
    const { conditions } = this;
    const nowMs = Math.round(this.options.clock.monotonicMs());
    const passedMs = Math.min(nowMs - this.tickedMs, lateTickMsMax);
    this.tickedMs = nowMs;
    this.disk.tick(passedMs);
    this.pauses.tick(this.sleepTicks * tickMs);
    const committed = Math.max(core.commitIndex, leaderCommitOf(core));
    this.backlog.tick(nowMs, core.lastApplied, committed);
    core.hasBacklog = this.hasBacklog;
    this.count(core, passedMs);
    this.conditions = this.judgeService(core);
    const isPeriodOver = nowMs >= this.period.endMs;
    if (isPeriodOver) this.endPeriod(core);
    const isNews = conditions !== this.conditions || this.readiness !== this.reportedReadiness;
    if (isPeriodOver || isNews) this.report();
    if (conditions !== this.conditions) this.options.onChange();
  }

  /** Advances or resets the four timers: `behindMs`, `stalledMs`, `staleMs` and `leaderlessMs`. */
  private count(core: RaftCore, passedMs: number): void {
    const { contact, stableIndex, lastApplied, lastLogIndex, role } = core;
    const { seen } = this;
    const { freshAtMs } = this.options.freshness;
    const isBehind = contact === null || contact.committed > stableIndex;
    this.behindMs = isBehind ? Math.min(this.behindMs + passedMs, this.disk.hungMs) : 0;
    const isStalled = lastApplied === seen.applied && lastApplied < lastLogIndex;
    this.stalledMs = isStalled ? this.stalledMs + passedMs : 0;
    const isStale = freshAtMs === seen.freshAtMs && contact !== null && role !== 'leader';
    this.staleMs = isStale ? this.staleMs + tickMs : 0;
    if (contact !== null) this.leaderlessMs = 0;
    else this.leaderlessMs += tickMs;
    seen.applied = lastApplied;
    seen.freshAtMs = freshAtMs;
  }

  /** Returns the bits of the conditions that limit this node's service, such as `hungDisk`. */
  private judgeService(core: RaftCore): number {
    const { hangMs, timeoutMs, behindMs } = this;
    const { waitedMs, hungMs } = this.disk;
    // These conditions carry over, so that one successful write doesn't bring clients back.
    let bits = this.conditions & (bit.stuck | bit.lagging);
    const mayEnd = bits !== 0 && hungMs < hangMs;
    if (mayEnd && (core.role === 'leader' || this.options.freshness.isKeepingUp(hangMs))) bits = 0;
    if (hungMs >= hangMs) bits |= bit.hungDisk;
    const isFaster = (id: NodeId) => fasterPeerFactor * this.of(id).worstDiskMs <= waitedMs;
    if (behindMs >= hangMs && isMajority(core, isFaster)) {
      bits |= bit.leftBehind;
      if (behindMs >= hangMs + gracePeriods * nodeLimits.healthPeriodMs) bits |= bit.stuck;
    }
    if (waitedMs >= longHangTimeouts * timeoutMs) bits |= bit.stuck;
    const lagMs = Math.max(this.staleMs, this.isLeaderAhead(core) ? this.backlog.ms : 0);
    if (lagMs >= Math.max(lagTimeouts * timeoutMs, hangMs)) bits |= bit.lagging;
    if (this.stalledMs >= hangMs) bits |= bit.stalled;
    return bits;
  }

  /** A backlog that the leader shares is no reason to send clients elsewhere. */
  private isLeaderAhead({ role, leader, recentLeaderContact }: RaftCore): boolean {
    if (role === 'leader' || leader === null || !recentLeaderContact) return false;
    return !isCatchingUp(this.of(leader));
  }

  private endPeriod(core: RaftCore): void {
    const { clock, isWritingSnapshot } = this.options;
    this.period = {
      endMs: clock.monotonicMs() + nodeLimits.healthPeriodMs,
      lastIndex: core.lastLogIndex,
      wasActive: core.lastLogIndex !== this.period.lastIndex,
    };
    this.disk.endPeriod();
    this.snapshotPeriods = isWritingSnapshot() ? 4 : Math.max(0, this.snapshotPeriods - 1);
    this.slowness = this.judgeSpeed(core);
    this.hangMs = this.hangMsIn(core);
    for (const id of this.reports.keys()) {
      const isMember = core.configuration.members.some((member) => member.id === id);
      if (!isMember && !this.sent.has(id)) this.reports.delete(id);
    }
  }

  /**
   * Returns the hang threshold. It grows with the voters' median write latency, because on slow
   * disks it takes longer to tell a hang from a slow write.
   */
  private hangMsIn({ id, configuration }: RaftCore): number {
    const { disk, timeoutMs } = this;
    const all = configuration.voters.map((voter) =>
      voter === id ? disk.usualMs : this.of(voter).diskMs,
    );
    const medianMs = all.sort((a, b) => a - b)[all.length >> 1] ?? 0;
    const ms = Math.min(hangWrites * medianMs, (longHangTimeouts / 2) * timeoutMs);
    return Math.max(hangTimeouts * timeoutMs, ms);
  }

  /**
   * Returns whether this node is much slower than a majority, and in what way. It compares its own
   * sustained values with the others' current ones, so when all nodes slow down together, none of
   * them appears to be the only slow one.
   */
  private judgeSpeed(core: RaftCore): Ailment | null {
    const { disk, pauses, slowness, reports } = this;
    const isFarAbove = (ownValue: number, name: keyof typeof slowFactors) =>
      isMajority(
        core,
        (id) => reports.has(id) && slowFactors[name] * this.of(id)[name] <= ownValue,
      );
    const percent = pauses.lastingPercent;
    if (percent >= pausedPercentMin && isFarAbove(percent, 'pausedPercent')) return 'pauses';
    const wasSlow = slowness === 'slow-disk';
    const ms = wasSlow ? disk.usualMs : disk.lastingMs;
    const msMin = this.snapshotPeriods > 0 && !wasSlow ? slowDiskMsMinWithSnapshot : slowDiskMsMin;
    return ms >= msMin && isFarAbove(ms, 'diskMs') ? 'slow-disk' : null;
  }

  /**
   * Sends this node's report to each peer that doesn't have it, so an idle cluster sends nothing.
   */
  private report(): void {
    const { own } = this;
    this.reportedReadiness = own.readiness;
    const payload = encodeHealth(own);
    for (const [peer, before] of this.sent) {
      if (before !== null && Buffer.compare(before, payload) === 0) continue;
      this.sent.set(peer, this.options.send(peer, payload) ? payload : null);
    }
  }

  /** @throws TgError PROTOCOL if the message is damaged. */
  received(from: NodeId, reader: ByteReader): void {
    this.reports.set(from, decodeHealth(reader));
  }

  peerUp({ nodeId }: Pick<PeerHello, 'nodeId'>): void {
    this.sent.set(nodeId, null);
    // If this node has restarted, the peer still has the previous process's report.
    this.report();
  }

  peerDown(peer: NodeId): void {
    this.sent.delete(peer);
  }
}

/** Returns the commit index in the leader's last heartbeat, or 0 if this node follows no leader. */
function leaderCommitOf(core: RaftCore): LogIndex {
  return core.role === 'leader' ? 0 : (core.contact?.committed ?? 0);
}

/** Returns whether the other voters that satisfy `holds` form a majority without this node. */
export function isMajority(core: RaftCore, holds: (peer: NodeId) => boolean): boolean {
  const { voters } = core.configuration;
  return 2 * voters.filter((id) => id !== core.id && holds(id)).length > voters.length;
}
