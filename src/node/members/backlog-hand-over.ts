/**
 * A node that is elected with a backlog can't serve its clients, or confirm anyone's reads, until
 * it has applied that backlog. So it transfers leadership to a peer that is ready. It goes on
 * voting and storing entries, so the other nodes don't have to be a majority by themselves.
 */

import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import type { NodeId, Term } from '../../raft/types.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import type { Health } from '../health/health.js';
import { nodeLimits } from '../limits.js';
import type { StoringMembers } from './callbacks.js';
import { transferTargetOf } from './hand-over.js';
import type { Holdable } from './hold.js';

export interface BacklogHandOverOptions {
  readonly driver: RaftDriver;
  readonly health: Pick<Health, 'hasBacklog' | 'of' | 'rankOf'>;
  readonly operations: Holdable;
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly storing: () => ReturnType<StoringMembers>;
  readonly logger: Pick<Logger, 'warn'>;
}

// The following times are multiples of `nodeLimits.healthPeriodMs`.
/** A node that an operator or the previous leader has chosen gets this long to catch up. */
const chosenPeriods = 1;
/** The backlog isn't applied during a transfer, so a failed one isn't repeated immediately. */
const retryPeriods = 3;

export class BacklogHandOver {
  private term: Term = 0;
  private dueMs = 0;
  private isHolding = false;

  constructor(private readonly options: BacklogHandOverOptions) {}

  /**
   * Call it after an election, each tick and each message from a peer. It must not wait for timers,
   * because each of them would be a slow entry away.
   */
  check(): void {
    const { driver, health } = this.options;
    const { core } = driver;
    const isBehind = core.role === 'leader' && !driver.hasAppliedCurrentTerm && health.hasBacklog;
    const target = isBehind ? this.findReadyPeer() : null;
    // A write that this node logs would have an unknown outcome after the transfer. Until a
    // majority has answered, it can't know whether there will be one.
    if (isBehind && (target !== null || !core.readyToServe)) this.hold();
    else this.release();
    if (target !== null) this.transferWhenDue(target);
  }

  private findReadyPeer(): NodeId | null {
    const { driver, health } = this.options;
    const storing = this.options.storing();
    // A peer of an older release doesn't report its readiness, and may be even further behind.
    const isReady = (id: NodeId) => storing.has(id) && health.of(id).readiness === 'ready';
    return transferTargetOf(driver.core, isReady, health);
  }

  private transferWhenDue(target: NodeId): void {
    const { driver, clock, logger } = this.options;
    const { core } = driver;
    const periodMs = nodeLimits.healthPeriodMs;
    const nowMs = clock.monotonicMs();
    if (this.term !== core.term) {
      this.term = core.term;
      this.dueMs = core.status().election?.isHandOver ? nowMs + chosenPeriods * periodMs : nowMs;
    }
    if (core.transferring || nowMs < this.dueMs) return;
    this.dueMs = nowMs + retryPeriods * periodMs;
    logger.warn({ to: target }, 'transferring leadership to a node that has applied its log');
    driver.act(() => core.transferLeadership(target));
  }

  private hold(): void {
    if (this.isHolding) return;
    this.isHolding = true;
    this.options.operations.hold();
  }

  private release(): void {
    if (!this.isHolding) return;
    this.isHolding = false;
    this.options.operations.release();
  }
}
