/**
 * Measures the latency of log writes, commits and each peer's heartbeats, for operators. Commits
 * and heartbeats can happen thousands of times a second, so they are sampled: a new measurement
 * only begins when the previous one is over.
 */

import type { RaftTimes } from '../../group/group-report.js';
import { LatencyHistogram } from '../../group/latency-histogram.js';
import type { Clock } from '../../ports.js';
import type { Message } from '../../raft/messages.js';
import type { LogIndex, NodeId } from '../../raft/types.js';

/** A heartbeat without an answer for this time is considered lost. */
const lostMs = 1000;
/** The weight of a new sample in the exponential moving average. */
const weight = 1 / 8;

export class RaftStopwatch implements RaftTimes {
  leaderChanges = 0;
  proposals = 0;
  readonly logWrites = new LatencyHistogram();
  readonly commits = new LatencyHistogram();
  /** Moving average of the time from a proposal to its commit. */
  usualCommitMs = 0;
  readonly roundTrips = new Map<NodeId, LatencyHistogram>();
  readonly newestRoundTripMs = new Map<NodeId, number>();
  private leader: NodeId | null = null;
  /** Index of the entry whose commit is measured, or 0. */
  private entry: LogIndex = 0;
  private entryAtMs = 0;
  private readonly heartbeats = new Map<
    NodeId,
    { readonly round: number; readonly atMs: number }
  >();

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Notes the current leader, and counts a change if it differs from the last one. */
  follows(leader: NodeId | null): void {
    if (leader === null || leader === this.leader) return;
    this.leader = leader;
    this.leaderChanges++;
  }

  proposed(index: LogIndex): void {
    this.proposals++;
    if (this.entry !== 0) return;
    this.entry = index;
    this.entryAtMs = this.clock.monotonicMs();
  }

  /** How long the sampled entry has been waiting to commit, or 0 if there is none. */
  get commitWaitMs(): number {
    return this.entry === 0 ? 0 : this.clock.monotonicMs() - this.entryAtMs;
  }

  committed(through: LogIndex): void {
    if (this.entry === 0 || through < this.entry) return;
    const tookMs = this.note(this.commits, this.entryAtMs);
    this.usualCommitMs += (tookMs - this.usualCommitMs) * weight;
    this.entry = 0;
  }

  /** Stops the measurement after a loss of leadership, because the entry may never be committed. */
  forgetEntry(): void {
    this.entry = 0;
  }

  /** Records a log write that is durable now. */
  written(begunMs: number): void {
    this.note(this.logWrites, begunMs);
  }

  sent(message: Message): void {
    if (message.kind !== 'heartbeat-request' || message.round === 0) return;
    const atMs = this.clock.monotonicMs();
    const before = this.heartbeats.get(message.to);
    if (before !== undefined && atMs - before.atMs < lostMs) return;
    this.heartbeats.set(message.to, { round: message.round, atMs });
  }

  received(message: Message): void {
    if (message.kind !== 'heartbeat-response') return;
    const { from, round } = message;
    const heartbeat = this.heartbeats.get(from);
    if (heartbeat === undefined || round < heartbeat.round) return;
    this.heartbeats.delete(from);
    const ofPeer = this.roundTrips.get(from) ?? new LatencyHistogram();
    this.roundTrips.set(from, ofPeer);
    this.newestRoundTripMs.set(from, this.note(ofPeer, heartbeat.atMs));
  }

  /** Records the time since `begunMs`, and returns it in ms. */
  private note(histogram: LatencyHistogram, begunMs: number): number {
    const ms = this.clock.monotonicMs() - begunMs;
    histogram.note(ms * 1000, 1);
    return ms;
  }
}
