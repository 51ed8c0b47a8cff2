/**
 * Starts the LogClock in a new process, which doesn't know how long it was down. Until the clock
 * has started, the node polls its peers for their clocks. A follower adopts its leader's time. A
 * leader continues from the time of a voter that kept running, or from the time that a majority of
 * the wall clocks has reached. Entry timestamps and unsolicited clock reports are only lower
 * bounds, because the node may read them late. For the same reason, a follower keeps asking its
 * leader once its clock has started.
 */
import {
  decodeClockRequest,
  decodeClockResponse,
  encodeClockRequest,
  encodeClockResponse,
} from '../../codec/application.js';
import type { ByteReader } from '../../codec/byte-cursor.js';
import type { PeerHello } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import type { LogClock } from './log-clock.js';
import {
  clockToleranceMs,
  reportValidMs,
  type WallClocks,
  type WallClocksOptions,
} from './wall-clocks.js';

export interface ClockStarterOptions extends WallClocksOptions {
  readonly logClock: LogClock;
  readonly wallClocks: Pick<WallClocks, 'offsetOf' | 'needed'>;
  readonly leader: () => NodeId | null;
  readonly electionTimeoutMs: number;
}

/** One node's clocks, each as an offset in ms from this node's Clock.elapsedMs(). */
interface Reading {
  readonly wall: number;
  /** Null if that node's LogClock hasn't started. */
  readonly log: number | null;
  /** False if the message may have been delayed, so the clocks may be far ahead of these values. */
  readonly isPrompt: boolean;
}

/** How many election timeouts a node waits for missing clocks that could settle a disagreement. */
const waitTimeouts = 10;
const askEveryMsMax = 200;
/**
 * How often a follower asks its leader for the time. LogClock takes a timestamp for a fresh one if
 * it is late by less than 2% of this.
 */
const compareEveryMs = 1000;
/** A longer time between two rounds of requests means that this node has stalled. */
const roundMsMax = 500;

export class ClockStarter {
  private readonly peers = new Set<NodeId>();
  /** An answer stays valid when its node goes down. */
  private readonly answers = new Map<NodeId, Reading & { readonly askingMs: number }>();
  /** For each connected peer whose answers are arriving late, when that began. */
  private readonly lateSinceMs = new Map<NodeId, number>();
  private askedAtMs = 0;
  /** The leader that was last asked after the clock had started. */
  private askedLeader: NodeId | null = null;
  /**
   * How long this node has been polling, not counting stalls of its own process. Answers expire by
   * this measure. If they expired in real time, a stall just after the node's election would expire
   * them all, and lead() would have to choose the log time from this node's clock alone.
   */
  private askingMs = 0;
  /** How long this node has refused to lead while waiting for more clocks. */
  private waitedMs = 0;
  /** When this node last refused to lead, or null. */
  private refusedAtMs: number | null = null;

  constructor(private readonly options: ClockStarterOptions) {}

  peerUp({ nodeId }: Pick<PeerHello, 'nodeId'>): void {
    this.peers.add(nodeId);
    if (!this.options.logClock.isRunning) this.ask(nodeId);
  }

  peerDown(id: NodeId): void {
    this.peers.delete(id);
    this.lateSinceMs.delete(id);
  }

  tick(): void {
    const { clock, logClock, electionTimeoutMs } = this.options;
    if (logClock.isRunning) return this.compareWithLeader();
    if (this.followLeader()) return;
    const nowMs = clock.elapsedMs();
    if (nowMs - this.askedAtMs < Math.min(askEveryMsMax, electionTimeoutMs / 2)) return;
    this.askingMs += Math.min(nowMs - this.askedAtMs, roundMsMax);
    this.askedAtMs = nowMs;
    for (const id of this.peers) this.ask(id);
  }

  private compareWithLeader(): void {
    const leader = this.options.leader();
    const nowMs = this.options.clock.elapsedMs();
    if (leader === this.askedLeader && nowMs - this.askedAtMs < compareEveryMs) return;
    this.askedLeader = leader;
    this.askedAtMs = nowMs;
    if (leader !== null) this.ask(leader);
  }

  private ask(id: NodeId): void {
    const { clock, send } = this.options;
    if (this.peers.has(id)) send(id, encodeClockRequest(Math.floor(clock.elapsedMs())));
  }

  receivedRequest(from: NodeId, reader: ByteReader): void {
    const { clock, logClock, send } = this.options;
    const askedMs = decodeClockRequest(reader);
    const unixMs = Math.max(0, Math.floor(clock.wallMs()));
    const logMs = logClock.isRunning ? logClock.now() : null;
    send(from, encodeClockResponse({ askedMs, unixMs, logMs }));
  }

  receivedResponse(from: NodeId, reader: ByteReader): void {
    const { clock, logClock, electionTimeoutMs } = this.options;
    const { askedMs, unixMs, logMs } = decodeClockResponse(reader);
    if (logClock.isRunning) {
      if (logMs === null || from !== this.options.leader()) return;
      return logClock.answered(logMs, clock.elapsedMs() - askedMs);
    }
    const ownMs = clock.wallMs();
    const atMs = clock.elapsedMs();
    const delayMsMax = atMs - askedMs;
    const isLate = delayMsMax > electionTimeoutMs / 2;
    if (!isLate) this.lateSinceMs.delete(from);
    else if (this.readingOf(from)?.isPrompt) return;
    const isPrompt = !isLate || this.isDistant(from, askedMs, atMs);
    // If the delay explains the difference, assume that the clocks are equal and use this node's
    // clock, which was read without a delay.
    const isEqual = isPrompt && ownMs >= unixMs && ownMs <= unixMs + delayMsMax;
    const wall = (isEqual ? ownMs : unixMs) - atMs;
    const log = logMs === null ? null : logMs - atMs;
    this.answers.set(from, { wall, log, isPrompt, askingMs: this.askingMs });
  }

  /**
   * Records a late answer. Returns true if the peer's answers have been late for an election
   * timeout but this one is within the clock tolerance. The link is then just slow, and no better
   * answer will come.
   */
  private isDistant(id: NodeId, askedMs: number, atMs: number): boolean {
    const sinceMs = this.lateSinceMs.get(id) ?? atMs;
    this.lateSinceMs.set(id, sinceMs);
    const lasts = askedMs - sinceMs >= this.options.electionTimeoutMs;
    return lasts && atMs - askedMs <= clockToleranceMs;
  }

  /** Starts the clock from the leader's time. Returns false if that isn't known yet. */
  private followLeader(): boolean {
    const { clock, logClock } = this.options;
    const leader = this.options.leader();
    const reading = leader === null ? null : this.readingOf(leader);
    if (reading === null || reading.log === null || !reading.isPrompt) return false;
    logClock.observed(reading.log + clock.elapsedMs());
    return true;
  }

  /**
   * Called when this node could win an election. Returns false while it is waiting for more clocks.
   * The time can't be moved forward later, because that would expire the TTLs set in the meantime.
   */
  mayLead(): boolean {
    const { clock, logClock, electionTimeoutMs, logger } = this.options;
    if (logClock.isRunning || this.isTimeKnown) return true;
    const nowMs = clock.elapsedMs();
    const beforeMs = this.waitedMs;
    // Election attempts are at most two timeouts apart, so a longer gap wasn't all spent waiting.
    this.waitedMs += Math.min(nowMs - (this.refusedAtMs ?? nowMs), 2 * electionTimeoutMs);
    this.refusedAtMs = nowMs;
    if (beforeMs < electionTimeoutMs && this.waitedMs >= electionTimeoutMs) {
      logger.warn(
        "delaying the election because the nodes' clocks disagree or haven't been reported " +
          'yet: start the other members, and check that NTP is working on every machine',
      );
    }
    return this.waitedMs >= waitTimeouts * electionTimeoutMs;
  }

  /**
   * True if the clocks that are still missing could change the time only slightly. Readings are
   * sorted latest first, so the one at `needed - 1` is the time that a majority has reached. If all
   * missing clocks turned out to be ahead, that would be the one at `needed - 1 - missing`.
   */
  private get isTimeKnown(): boolean {
    const { voters, wallClocks } = this.options;
    const { needed } = wallClocks;
    const prompt = this.readings().filter(({ isPrompt }) => isPrompt);
    if (prompt.some(({ log }) => log !== null)) return true;
    if (prompt.length < needed) return false;
    const missing = voters().length - prompt.length;
    return prompt[needed - 1 - missing]!.wall - prompt[needed - 1]!.wall <= clockToleranceMs;
  }

  /** Starts the clock of a leader that has applied the entries of all earlier leaders. */
  lead(applied: { readonly nowMs: number; readonly wallAheadMs: number }): void {
    const { clock, logClock, wallClocks, logger } = this.options;
    const { needed } = wallClocks;
    if (this.waitedMs > 0 && !this.isTimeKnown) {
      logger.warn(
        "can't tell how long the cluster was down, so existing keys may expire at the wrong " +
          'time: check that NTP is working on every machine',
      );
    }
    const readings = this.readings();
    const nowMs = clock.elapsedMs();
    const running = readings.flatMap(({ log }) => (log === null ? [] : [log + nowMs]));
    const walls = readings
      .filter(({ log }) => log === null)
      .map(({ wall }) => wall + nowMs - applied.wallAheadMs);
    // A clock that is behind the last entry's timestamp is wrong, unless a majority is behind it.
    const possible = walls.filter((ms) => ms >= applied.nowMs - clockToleranceMs);
    const ignoresWrong = running.length === 0 && walls.length - possible.length < needed;
    const reachedMs = ignoresWrong ? possible.slice(0, needed).at(-1) : walls[needed - 1];
    logClock.start(Math.max(applied.nowMs, reachedMs ?? 0, ...running));
  }

  /** Returns the voters' known clocks, with the latest wall clock first. */
  private readings(): Reading[] {
    const unsorted = this.options.voters().flatMap((id) => this.readingOf(id) ?? []);
    return unsorted.sort((a, b) => b.wall - a.wall);
  }

  private readingOf(id: NodeId): Reading | null {
    const { self, wallClocks } = this.options;
    const answer = this.answers.get(id);
    if (answer !== undefined && this.askingMs - answer.askingMs <= reportValidMs) return answer;
    const wall = wallClocks.offsetOf(id);
    return wall === null ? null : { wall, log: null, isPrompt: id === self };
  }
}
