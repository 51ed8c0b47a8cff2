/**
 * Decides whether a read may run at once under the lease of this node, and asks for leases while
 * there are reads. src/raft/README.md says why a holder has every committed entry.
 */

import { agreedLimits } from '../../agreed-limits.js';
import type { SessionReadSpec } from '../../group/group.js';
import type { LeaseReport } from '../../group/node-reports.js';
import { Level } from '../../levels.js';
import type { Clock } from '../../ports.js';
import type { Lease } from '../../raft/leases.js';
import type { RaftCore } from '../../raft/raft.js';
import type { Args } from '../../resp/args.js';
import type { KeyspaceSpec } from '../../statemachine/api/specs.js';
import type { AppliedState } from '../consensus/applied-state.js';
import type { Consensus } from '../consensus/consensus.js';
import type { Health } from '../health/health.js';
import { clockJumpMs } from '../time/elapsed-time.js';
import type { ReadTime } from './read-time.js';
import { UnappliedKeys } from './unapplied-keys.js';

export interface LeaseReadsOptions {
  readonly health: Pick<Health, 'ailment'>;
  readonly state: AppliedState;
  readonly consensus: Pick<Consensus, 'core' | 'driver'>;
  readonly readTime: Pick<ReadTime, 'isPresentAt'>;
  readonly clock: Pick<Clock, 'elapsedMs' | 'wallMs'>;
}

/** The share of a lease that its holder uses. The rest is for clocks that run at other rates. */
const trustedShare = 0.9;
/** A read renews a lease after the first share of it, and repeats a request after the second. */
const renewedShare = 1 / 3;
const askedAgainShare = 1 / 10;
/** The time of the log may gain 1 % on the clock of its leader, and that 1 % on this one. */
const fastestLogClock = 1.03;

export class LeaseReads {
  private readonly unapplied = new UnappliedKeys();
  private askedMs = Number.NEGATIVE_INFINITY;
  /** How far the wall clock was ahead of the elapsed time after its last jump. */
  private wallAheadMs = 0;
  /** Leases that were asked for up to this time have ended with that jump. */
  private endedThroughMs = Number.NEGATIVE_INFINITY;
  private reads = 0;

  constructor(private readonly options: LeaseReadsOptions) {}

  /** Reads the clock after the command has arrived, as the process may have been paused. */
  mayRun(spec: KeyspaceSpec | SessionReadSpec, args: Args, database: number): boolean {
    const { consensus, state, clock } = this.options;
    const { machine } = state;
    if (machine.level < Level.readLeases) return false;
    const core = consensus.core!;
    const { lease } = core;
    const nowMs = clock.elapsedMs();
    const ageMs = this.ageOf(lease, nowMs);
    if (ageMs > renewedShare * agreedLimits.leaseMs) this.ask(nowMs);
    if (lease === null || !this.isValid(ageMs) || !this.hasApplied(lease, core)) return false;
    const mayRun =
      core.role === 'leader'
        ? this.options.readTime.isPresentAt(nowMs)
        : this.unapplied.check(core, machine) &&
          this.unapplied.leaveAlone(spec, args, database, this.logMsAt(lease, ageMs));
    if (mayRun) this.reads++;
    return mayRun;
  }

  /**
   * Returns whether the applied users and settings are current. This doesn't request a lease,
   * because writes shouldn't wait for a node that only sees logins.
   */
  coversSettings(): boolean {
    const { consensus, state, clock } = this.options;
    const core = consensus.core!;
    const { lease } = core;
    if (lease === null || !this.isValid(this.ageOf(lease, clock.elapsedMs()))) return false;
    if (!this.hasApplied(lease, core)) return false;
    if (core.role === 'leader') return true;
    return this.unapplied.check(core, state.machine) && this.unapplied.changeOnlyNamedKeys;
  }

  /**
   * Returns Infinity if the age is not known. A jump of the wall clock may be the only sign of a
   * suspend, so it ends the lease, and also those that are still on their way.
   */
  private ageOf(lease: Lease | null, nowMs: number): number {
    const aheadMs = this.options.clock.wallMs() - nowMs;
    if (Math.abs(aheadMs - this.wallAheadMs) > clockJumpMs) {
      this.wallAheadMs = aheadMs;
      this.endedThroughMs = this.askedMs;
    }
    if (lease === null || lease.askedMs <= this.endedThroughMs) return Number.POSITIVE_INFINITY;
    return nowMs - lease.askedMs;
  }

  private isValid(ageMs: number): boolean {
    return ageMs < trustedShare * agreedLimits.leaseMs;
  }

  /** No other node shows more than the leader has announced as committed. */
  private hasApplied({ index }: Lease, core: RaftCore): boolean {
    return this.options.state.machine.appliedIndex >= Math.max(index, core.announcedCommit);
  }

  /** The latest time that the log may have now. A key must not be read after its deadline. */
  private logMsAt({ logMs }: Lease, ageMs: number): number {
    return logMs + ageMs * fastestLogClock;
  }

  private ask(nowMs: number): void {
    if (nowMs - this.askedMs < askedAgainShare * agreedLimits.leaseMs) return;
    // All writes would wait for a sick follower.
    if (this.options.health.ailment !== null && this.options.consensus.core!.role !== 'leader')
      return;
    this.options.consensus.driver!.act((core) => core.requestLease());
    // This is not earlier than the time that the core has put into the request.
    this.askedMs = this.options.clock.elapsedMs();
  }

  /** True while the leader may count this node as a holder. */
  get hasAskedRecently(): boolean {
    return this.options.clock.elapsedMs() - this.askedMs < 2 * agreedLimits.leaseMs;
  }

  report(): LeaseReport {
    const { consensus, clock } = this.options;
    const { core } = consensus;
    const lease = core?.lease ?? null;
    const waits = [...(core?.leaseWaitsMs ?? [])];
    return {
      isHeld: this.isValid(this.ageOf(lease, clock.elapsedMs())),
      reads: this.reads,
      holders: core?.leaseHolders ?? [],
      waitedMs: Object.fromEntries(waits.map(([id, ms]) => [id, Math.round(ms)])),
    };
  }
}
