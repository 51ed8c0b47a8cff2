/**
 * An unhealthy leader slows down the whole cluster, so it transfers leadership if a majority is
 * healthy. That works even if its disk hangs: it sends the log to the target from memory, and the
 * other nodes elect the target.
 */

import type { Group } from '../../group/group.js';
import { isCatchingUp } from '../../group/node-status.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import { type Health, isMajority } from '../health/health.js';
import { nodeLimits } from '../limits.js';
import type { StoringMembers } from './callbacks.js';
import { handOver, transferTargetOf } from './hand-over.js';
import type { Holdable } from './hold.js';

export interface StepAsideOptions {
  readonly driver: RaftDriver;
  readonly health: Health;
  readonly group: Pick<Group, 'status'>;
  readonly operations: Holdable;
  readonly clock: Clock;
  readonly storing: () => ReturnType<StoringMembers>;
  readonly logger: Pick<Logger, 'warn'>;
}

// The following times are multiples of `nodeLimits.healthPeriodMs`.
const transferPeriods = 3;
/** Each attempt pauses clients, so a leader that can still serve them rarely tries again. */
const retryPeriods = 10;
/**
 * After stepping aside, a node "rests": other slow leaders don't hand over to it for a while, and
 * that time doubles whenever it steps aside again. If the load of leading is what makes nodes slow,
 * they are soon all resting, and leadership stops moving around.
 */
const restPeriodsMin = 30;
const restPeriodsMax = 3600;

export class StepAside {
  private isTransferring = false;
  private retryAtMs = Number.NEGATIVE_INFINITY;
  private restPeriods = 0;

  constructor(private readonly options: StepAsideOptions) {}

  /** Starts a transfer if this node is the leader and is unhealthy. Call it regularly. */
  check(): void {
    const { driver, health, clock, logger } = this.options;
    const { core } = driver;
    const { ailment } = health;
    if (ailment === null || core.role !== 'leader' || core.transferring) return;
    const hangs = ailment === 'hung-disk';
    const { conditions } = this.options.group.status;
    const isWrong = conditions.includes('wrongData');
    const servesNone = hangs || isWrong;
    const isDue = hangs
      ? conditions.includes('leftBehind')
      : isWrong || clock.monotonicMs() >= this.retryAtMs;
    if (!isDue || this.isTransferring) return;
    // If this node can't serve clients at all, even a slow node is a better leader.
    const reachable = (id: NodeId) =>
      this.options.storing().has(id) && (servesNone || health.of(id).ailment === null);
    const target = transferTargetOf(core, reachable, health);
    // The other nodes must normally be a majority by themselves. But if this node only has wrong
    // data, it still stores entries and votes, so it can be part of that majority.
    if (target === null || !(isWrong || isMajority(core, reachable))) return;
    if (!servesNone && (health.of(target).isResting || isCatchingUp(health.of(target)))) return;
    logger.warn({ ailment, to: target }, 'transferring leadership to a healthier node');
    void this.transfer(reachable);
  }

  private async transfer(reachable: (id: NodeId) => boolean): Promise<void> {
    const { driver, health, clock } = this.options;
    const periodMs = nodeLimits.healthPeriodMs;
    this.isTransferring = true;
    await handOver({ ...this.options, reachable, withinMs: transferPeriods * periodMs });
    this.isTransferring = false;
    const nowMs = clock.monotonicMs();
    this.retryAtMs = nowMs + retryPeriods * periodMs;
    if (driver.core.role === 'leader') return;
    const isRelapse = nowMs - health.restsUntilMs < restPeriodsMax * periodMs;
    this.restPeriods = isRelapse ? Math.min(2 * this.restPeriods, restPeriodsMax) : restPeriodsMin;
    health.restsUntilMs = nowMs + this.restPeriods * periodMs;
  }
}
