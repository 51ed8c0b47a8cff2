/**
 * Transfers the leadership of a sick node while a majority is healthy. This needs no write to its
 * disk: the target gets the log from memory, and is elected by the others.
 */
import type { Group } from '../../group/group.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { NodeId } from '../../raft/types.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import { type Health, isMajority } from '../health/health.js';
import { nodeLimits } from '../limits.js';
import { handOver, transferTargetOf } from './hand-over.js';
import type { Holdable } from './hold.js';

export interface StepAsideOptions {
  readonly driver: RaftDriver;
  readonly health: Health;
  readonly group: Pick<Group, 'status'>;
  readonly operations: Holdable;
  readonly clock: Clock;
  /** Returns the members that answer this leader and can store entries. */
  readonly storing: () => ReadonlySet<NodeId>;
  readonly logger: Pick<Logger, 'warn'>;
}

// These times are in periods.
const transferPeriods = 3;
/** Clients wait during each attempt, so a leader that still serves them seldom repeats one. */
const retryPeriods = 10;
/**
 * A node that has stepped aside rests, twice as long each time. If it is the role that makes nodes
 * slow, all of them soon rest, and the leadership stays where it is.
 */
const restPeriodsMin = 30;
const restPeriodsMax = 3600;

export class StepAside {
  private isTransferring = false;
  private retryAtMs = Number.NEGATIVE_INFINITY;
  private restPeriods = 0;

  constructor(private readonly options: StepAsideOptions) {}

  /** Call it regularly. */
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
    // Slow nodes are better than one that serves no client.
    const reachable = (id: NodeId) =>
      this.options.storing().has(id) && (servesNone || health.of(id).ailment === null);
    const target = transferTargetOf(core, reachable, health);
    // A node with wrong data still stores entries and votes.
    if (target === null || !(isWrong || isMajority(core, reachable))) return;
    if (!servesNone && health.of(target).isResting) return;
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
