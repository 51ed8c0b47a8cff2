/**
 * Decides whether this node's lease lets a read skip the ReadIndex round, and renews the lease
 * while reads keep arriving. src/raft/README.md explains why a lease holder has every committed
 * entry.
 */

import { agreedLimits } from '../../agreed-limits.js';
import type { SessionReadSpec } from '../../group/group.js';
import type { LeaseReport } from '../../group/node-reports.js';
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
  readonly readTime: Pick<ReadTime, 'isTimeCurrentAt'>;
  readonly clock: Pick<Clock, 'elapsedMs' | 'wallMs'>;
}

/** A holder only relies on this fraction of a lease's duration. The rest allows for clock drift. */
const trustedShare = 0.9;
/** A read requests a new lease once this fraction of the duration has passed. */
const renewedShare = 1 / 3;
/** Requests are at least this fraction of a lease's duration apart. */
const askedAgainShare = 1 / 10;
/**
 * The log's time may run 1% faster than the leader's clock, which may run 1% faster than ours.
 * Together that is just over 2%, which is rounded up.
 */
const fastestLogClock = 1.03;

export class LeaseReads {
  private readonly unapplied = new UnappliedKeys();
  private askedMs = Number.NEGATIVE_INFINITY;
  /** How far the wall clock was ahead of the elapsed time after its last jump. */
  private wallAheadMs = 0;
  /** That jump invalidated all leases that were requested up to this time. */
  private endedThroughMs = Number.NEGATIVE_INFINITY;
  private reads = 0;

  constructor(private readonly options: LeaseReadsOptions) {}

  /**
   * Returns true if the lease covers this read. It uses the current time rather than a cached one,
   * because the process may have been paused before the command arrived.
   */
  mayRun(spec: KeyspaceSpec | SessionReadSpec, args: Args, database: number): boolean {
    const { consensus, state, clock } = this.options;
    const { machine } = state;
    const core = consensus.core!;
    const { lease } = core;
    const nowMs = clock.elapsedMs();
    const ageMs = this.ageOf(lease, nowMs);
    if (ageMs > renewedShare * agreedLimits.leaseMs) this.ask(nowMs);
    if (lease === null || !this.isValid(ageMs) || !this.hasApplied(lease, core)) return false;
    // A leader checks that it holds no expired key, and a follower that no unapplied entry can
    // affect the read.
    const mayRun =
      core.role === 'leader'
        ? this.options.readTime.isTimeCurrentAt(nowMs)
        : this.unapplied.check(core, machine) &&
          this.unapplied.isUnaffected(spec, args, database, this.logMsAt(lease, ageMs));
    if (mayRun) this.reads++;
    return mayRun;
  }

  /**
   * Returns whether the lease shows that the applied users and settings are current, so that a
   * login can be checked without asking the leader. This doesn't request a lease. Every commit
   * waits for all lease holders, which isn't worthwhile for a node that serves logins but no reads.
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
   * Returns the time since the lease was requested, or Infinity if that is unknown. A jump of the
   * wall clock may be the only sign that the machine was suspended, so it invalidates the lease and
   * any that have been requested but not received.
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

  /** Returns true if this node has applied both the lease's index and `announcedCommit`. */
  private hasApplied({ index }: Lease, core: RaftCore): boolean {
    return this.options.state.machine.appliedIndex >= Math.max(index, core.announcedCommit);
  }

  /** Returns an upper bound on the log's time now, so that no key is read after it has expired. */
  private logMsAt({ logMs }: Lease, ageMs: number): number {
    return logMs + ageMs * fastestLogClock;
  }

  private ask(nowMs: number): void {
    if (nowMs - this.askedMs < askedAgainShare * agreedLimits.leaseMs) return;
    // An unhealthy follower doesn't request a lease, because every write would have to wait for it.
    if (this.options.health.ailment !== null && this.options.consensus.core!.role !== 'leader')
      return;
    this.options.consensus.driver!.act((core) => core.requestLease());
    // Read the clock again, so that `askedMs` isn't earlier than the time in the core's request.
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
