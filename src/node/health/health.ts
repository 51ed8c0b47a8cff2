/**
 * Judges whether this node is sick, by comparing its disk and its process with those of the other
 * voters, and exchanges the results with them. What all nodes suffer alike is no fault of one.
 */

import { ApplicationKind, decodeHealth, encodeHealth } from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { OwnHealth } from '../../group/group.js';
import type { Ailment, NodeHealth } from '../../group/node-reports.js';
import { conditionBits as bit, canStore, type NodeStatus } from '../../group/node-status.js';
import type { Clock, PeerHello } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { NodeId } from '../../raft/types.js';
import { nodeLimits } from '../limits.js';
import { sleepTicksMax, tickMs } from '../time/ticker.js';
import { DiskWatch } from './disk-watch.js';
import { PauseWatch } from './pause-watch.js';

export interface HealthOptions {
  readonly clock: Pick<Clock, 'monotonicMs' | 'cpuMs'>;
  readonly electionTimeoutMs: number;
  readonly state: { readonly isWrong: boolean };
  readonly freshness: { readonly freshAtMs: number; isWithin(ms: number): boolean };
  readonly status: () => NodeStatus;
  readonly isWritingSnapshot: () => boolean;
  /** Returns false if the message was certainly not sent. */
  readonly send: (to: NodeId, payload: Uint8Array) => boolean;
  /** Called when the node has other conditions than before. */
  readonly onChange: () => void;
}

/** A node is sick if it is slower than a majority by these factors, and above these minimums. */
const slowFactors = { diskMs: 4, pausedPercent: 8 } as const;
const slowDiskMsMin = 50;
/** A snapshot slows the disk of a healthy node too. */
const slowDiskMsMinWithSnapshot = 250;
const pausedPercentMin = 10;
/** A write that waits for space in the journal may take as long as this many usual ones. */
const hangWrites = 40;

// These times are multiples of the election timeout, or of the period if that is longer.
/** A write hangs after this time. */
const hangTimeouts = 2;
/** Maximum time by which the work of a busy disk delays that verdict. */
const busyTimeouts = 8;
/** A hang of this time is no burst, so the node is stuck even if the others are too. */
const longHangTimeouts = 30;
/** A follower that lags by this time fails its reads, which wait for three timeouts. */
const lagTimeouts = 5;

/**
 * Number of periods for which a node that is left behind keeps its clients. Moving costs them more
 * than a short stall, as subscribers miss messages.
 */
const gracePeriods = 2;

/** Number of election timeouts without a leader in which each healthy node starts an election. */
const yieldTimeouts = 2;

/**
 * Maximum time that a late tick adds to a hang. So a busy node notices one in time, and a pause of
 * the process is none.
 */
const lateTickMsMax = 80;

/** Maximum sleep of a node whose log grows, so that it notices short pauses. */
const activeSleepTicks = 5;

/** Nodes of earlier releases report nothing, and count as healthy. */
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
  /** The conditions that the last tick has found, as bits (group/node-status.ts). */
  conditions = 0;
  /** Monotonic time until which this node does not want the leadership back. */
  restsUntilMs = Number.NEGATIVE_INFINITY;
  private slowness: Ailment | null = null;
  private readonly pauses: PauseWatch;
  private readonly timeoutMs: number;
  /** The time after which a write hangs. */
  private hangMs: number;
  /** The last report of each member, also if it is disconnected. */
  private readonly reports = new Map<NodeId, NodeHealth>();
  /** The connected peers that understand reports, with the last one that they were sent. */
  private readonly sent = new Map<NodeId, Uint8Array | null>();
  private period = { endMs: 0, lastIndex: 0, wasActive: false };
  private sleepTicks = sleepTicksMax;
  private tickedMs = 0;
  private seen = { applied: 0, freshAtMs: 0 };
  // These grow with ticks, so that a pause of this process or a slow entry adds little.
  private behindMs = 0;
  private stalledMs = 0;
  private staleMs = 0;
  private leaderlessMs = 0;
  /** Number of periods in which the samples of the disk may still show the last snapshot. */
  private snapshotPeriods = 0;

  constructor(private readonly options: HealthOptions) {
    this.pauses = new PauseWatch(options.clock);
    this.timeoutMs = Math.max(options.electionTimeoutMs, nodeLimits.healthPeriodMs);
    this.hangMs = hangTimeouts * this.timeoutMs;
    this.disk = new DiskWatch(busyTimeouts * this.timeoutMs);
  }

  get ailment(): Ailment | null {
    if (this.disk.hungMs >= this.hangMs) return 'hung-disk';
    return this.options.state.isWrong ? 'wrong-data' : this.slowness;
  }

  /** Call it when a check has put this node out, or has let it return. */
  verdictChanged(): void {
    this.report();
    this.options.onChange();
  }

  get lastingDiskMs(): number {
    return this.disk.lastingMs;
  }

  /** False while a sick node leaves an election to the others. */
  get mayLead(): boolean {
    const yieldMs = yieldTimeouts * this.options.electionTimeoutMs;
    return this.ailment === null || this.leaderlessMs >= yieldMs;
  }

  get own(): NodeHealth {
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
    };
  }

  /** Returns what another node has reported last. */
  of(peer: NodeId): NodeHealth {
    return this.reports.get(peer) ?? unknown;
  }

  /** Returns how fit another node is to lead: 0 if fully, and more the less it is. */
  rankOf(peer: NodeId): number {
    const { ailment, isStuck, isResting } = this.of(peer);
    if (isStuck || !canStore({ ailment })) return Number.POSITIVE_INFINITY;
    return ailment === null ? Number(isResting) : 2;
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
    this.count(core, passedMs);
    this.conditions = this.judgeService(core);
    const isPeriodOver = nowMs >= this.period.endMs;
    if (isPeriodOver) this.endPeriod(core);
    if (isPeriodOver || conditions !== this.conditions) this.report();
    if (conditions !== this.conditions) this.options.onChange();
  }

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

  private judgeService(core: RaftCore): number {
    const { hangMs, timeoutMs, behindMs } = this;
    const { waitedMs, hungMs } = this.disk;
    // These end only when the node has caught up, so that a single write brings no clients back.
    let bits = this.conditions & (bit.stuck | bit.lagging);
    const mayEnd = bits !== 0 && hungMs < hangMs;
    if (mayEnd && (core.role === 'leader' || this.options.freshness.isWithin(hangMs))) bits = 0;
    if (hungMs >= hangMs) bits |= bit.hungDisk;
    const isFaster = (id: NodeId) => hangTimeouts * this.of(id).worstDiskMs <= waitedMs;
    if (behindMs >= hangMs && isMajority(core, isFaster)) {
      bits |= bit.leftBehind;
      if (behindMs >= hangMs + gracePeriods * nodeLimits.healthPeriodMs) bits |= bit.stuck;
    }
    if (waitedMs >= longHangTimeouts * timeoutMs) bits |= bit.stuck;
    if (this.staleMs >= Math.max(lagTimeouts * timeoutMs, hangMs)) bits |= bit.lagging;
    if (this.stalledMs >= hangMs) bits |= bit.stalled;
    return bits;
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

  /** Where most disks are slow, it takes longer to tell a hang from a write that has much to do. */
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
   * A node becomes sick by what has lasted, while the others count with their present values. So
   * none is first when all become slow together.
   */
  private judgeSpeed(core: RaftCore): Ailment | null {
    const { disk, pauses, slowness, reports } = this;
    const isFarAbove = (own: number, name: keyof typeof slowFactors) =>
      isMajority(core, (id) => reports.has(id) && slowFactors[name] * this.of(id)[name] <= own);
    const percent = pauses.lastingPercent;
    if (percent >= pausedPercentMin && isFarAbove(percent, 'pausedPercent')) return 'pauses';
    const wasSlow = slowness === 'slow-disk';
    const ms = wasSlow ? disk.usualMs : disk.lastingMs;
    const msMin = this.snapshotPeriods > 0 && !wasSlow ? slowDiskMsMinWithSnapshot : slowDiskMsMin;
    return ms >= msMin && isFarAbove(ms, 'diskMs') ? 'slow-disk' : null;
  }

  /** Sends the report to the peers that do not have it, so an idle cluster sends none. */
  private report(): void {
    const payload = encodeHealth(this.own);
    for (const [peer, before] of this.sent) {
      if (before !== null && Buffer.compare(before, payload) === 0) continue;
      this.sent.set(peer, this.options.send(peer, payload) ? payload : null);
    }
  }

  /** @throws TgError PROTOCOL if the message is damaged. */
  received(from: NodeId, reader: ByteReader): void {
    this.reports.set(from, decodeHealth(reader));
  }

  peerUp({ nodeId, messageKinds }: Pick<PeerHello, 'nodeId' | 'messageKinds'>): void {
    if (messageKinds >= ApplicationKind.health) this.sent.set(nodeId, null);
    else this.reports.delete(nodeId);
  }

  peerDown(peer: NodeId): void {
    this.sent.delete(peer);
  }
}

/** Returns whether the other voters for which this holds are a majority without this node. */
export function isMajority(core: RaftCore, holds: (peer: NodeId) => boolean): boolean {
  const { voters } = core.configuration;
  return 2 * voters.filter((id) => id !== core.id && holds(id)).length > voters.length;
}
