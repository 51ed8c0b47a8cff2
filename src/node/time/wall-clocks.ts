/**
 * Finds the wall clock time that a majority of the voters agrees on. As long as a majority agrees,
 * a clock that is hours off or is changed while its node runs has no effect. Nodes send each other
 * their wall clock time when they connect, every few seconds after that, and whenever it jumps.
 */
import { decodeWallClock, encodeWallClock } from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';

/** Returns the Unix time in ms according to the cluster's wall clocks, or null if it is unknown. */
export type AgreedWallMs = () => number | null;

export interface WallClocksOptions {
  readonly self: NodeId;
  readonly clock: Pick<Clock, 'wallMs' | 'monotonicMs' | 'elapsedMs'>;
  readonly voters: () => readonly NodeId[];
  readonly send: (to: NodeId, payload: Uint8Array) => void;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

interface Report {
  /** The peer's wall clock minus this node's Clock.elapsedMs(). This is called its offset. */
  readonly aheadMs: number;
  readonly atMs: number;
}

/** Clocks that differ by at most this much are considered to agree. */
export const clockToleranceMs = 2000;
const reportEveryMs = 5000;
/** A peer's clock reading expires after this time. */
export const reportValidMs = 3 * reportEveryMs;
/**
 * How long this node's clock must differ from the others before it warns. When all the machines'
 * clocks are corrected one by one, they briefly disagree, which isn't worth a warning.
 */
const reportedAfterMs = 20_000;
/** How long the majority's offset is cached. It is needed in every event loop iteration. */
const foundMsMax = 100;

export class WallClocks {
  private readonly reports = new Map<NodeId, Report>();
  /** The connected peers, which this node sends its time to. */
  private readonly peers = new Set<NodeId>();
  private reportedAtMs = 0;
  /** This node's offset at that time. */
  private reportedOffset: number;
  /** The majority's cached offset, or null if no majority agrees. */
  private found: Report['aheadMs'] | null = null;
  private foundAtMs = Number.NEGATIVE_INFINITY;
  /** When this node's clock was first found to be wrong, or null if it is correct. */
  private wrongSinceMs: number | null = null;
  private hasWarned = false;

  constructor(private readonly options: WallClocksOptions) {
    this.reportedOffset = this.ownOffset;
  }

  peerUp(nodeId: NodeId): void {
    this.peers.add(nodeId);
    this.sendTime(nodeId);
  }

  peerDown(id: NodeId): void {
    this.peers.delete(id);
    this.reports.delete(id);
  }

  tick(): void {
    const nowMs = this.options.clock.monotonicMs();
    const { ownOffset } = this;
    const hasJumped = Math.abs(ownOffset - this.reportedOffset) > clockToleranceMs;
    if (nowMs - this.reportedAtMs < reportEveryMs && !hasJumped) return;
    this.reportedAtMs = nowMs;
    this.reportedOffset = ownOffset;
    for (const id of this.peers) this.sendTime(id);
    this.checkOwn(nowMs);
  }

  /** How far this node's clock is ahead of the majority's, or of the median if they disagree. */
  get aheadMs(): number {
    const ownOffset = this.ownOffset;
    const offsets = this.offsets();
    return Math.round(ownOffset - (this.find(offsets) ?? offsets[Math.floor(offsets.length / 2)]!));
  }

  private checkOwn(nowMs: number): void {
    const { logger } = this.options;
    const { aheadMs } = this;
    if (Math.abs(aheadMs) <= clockToleranceMs) {
      if (this.hasWarned) logger.info("this node's clock is correct again");
      this.hasWarned = false;
      this.wrongSinceMs = null;
      return;
    }
    this.wrongSinceMs ??= nowMs;
    if (this.hasWarned || nowMs - this.wrongSinceMs < reportedAfterMs) return;
    this.hasWarned = true;
    const seconds = Math.round(Math.abs(aheadMs) / 1000);
    const where = aheadMs > 0 ? 'ahead of' : 'behind';
    logger.warn(
      `this node's clock is ${seconds} s ${where} the other nodes' clocks: correct it, and ` +
        'check that NTP is working on this machine',
    );
  }

  private sendTime(id: NodeId): void {
    const unixMs = Math.max(0, Math.round(this.options.clock.wallMs()));
    this.options.send(id, encodeWallClock(unixMs));
  }

  /** Handles the wall clock time that a peer has sent. */
  heard(from: NodeId, reader: ByteReader): void {
    const { clock } = this.options;
    const aheadMs = decodeWallClock(reader) - clock.elapsedMs();
    this.reports.set(from, { aheadMs, atMs: clock.monotonicMs() });
    this.foundAtMs = Number.NEGATIVE_INFINITY;
  }

  /** Implements AgreedWallMs. */
  nowMs(elapsedMs = this.options.clock.elapsedMs()): number | null {
    if (elapsedMs - this.foundAtMs > foundMsMax) {
      this.found = this.find(this.offsets());
      this.foundAtMs = elapsedMs;
    }
    return this.found === null ? null : this.found + elapsedMs;
  }

  private get ownOffset(): number {
    const { clock } = this.options;
    return clock.wallMs() - clock.elapsedMs();
  }

  /** Returns a node's offset (see Report), or null for a peer without a recent report. */
  offsetOf(id: NodeId): number | null {
    const { self, clock } = this.options;
    if (id === self) return this.ownOffset;
    const report = this.reports.get(id);
    const isValid = report !== undefined && clock.monotonicMs() - report.atMs <= reportValidMs;
    return isValid ? report.aheadMs : null;
  }

  /** The size of a majority of the voters. */
  get needed(): number {
    return Math.floor(this.options.voters().length / 2) + 1;
  }

  /**
   * Returns the voters' known offsets in ascending order. If fewer than a majority are known, it
   * returns only this node's offset.
   */
  private offsets(): readonly number[] {
    const offsets = this.options.voters().flatMap((id) => this.offsetOf(id) ?? []);
    return offsets.length < this.needed ? [this.ownOffset] : offsets.sort((a, b) => a - b);
  }

  /**
   * Finds the majority whose offsets are closest together, and returns its median. Returns null if
   * even those offsets differ by more than the tolerance. `offsets` must be sorted.
   */
  private find(offsets: readonly number[]): number | null {
    const needed = Math.min(this.needed, offsets.length);
    let best = 0;
    const spread = (from: number) => offsets[from + needed - 1]! - offsets[from]!;
    for (let from = 1; from + needed <= offsets.length; from++) {
      if (spread(from) < spread(best)) best = from;
    }
    return spread(best) > clockToleranceMs ? null : offsets[best + Math.floor(needed / 2)]!;
  }
}
