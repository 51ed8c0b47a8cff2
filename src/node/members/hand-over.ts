/**
 * Transfers leadership (section 3.10 of the Raft dissertation), so that clients don't have to wait
 * for an election timeout. This happens on SIGTERM (requirement 59), when an operator removes the
 * leader, and when the leader is unhealthy. The target must be a connected voter. If there isn't
 * one, the transfer is skipped.
 */

import type { NodeStatus } from '../../group/node-status.js';
import type { Clock } from '../../ports.js';
import type { RaftCore } from '../../raft/raft.js';
import type { NodeId } from '../../raft/types.js';
import type { RaftDriver } from '../consensus/raft-driver.js';
import type { Health } from '../health/health.js';
import { until } from '../time/until.js';
import { type Holdable, whileHeld } from './hold.js';

export interface HandOverOptions {
  readonly driver: RaftDriver;
  /** The client operations, which are paused during the transfer. */
  readonly operations: Holdable;
  readonly clock: Clock;
  readonly health: Pick<Health, 'rankOf'>;
  readonly group: { readonly status: Pick<NodeStatus, 'isStalled'> };
  /**
   * Returns true if the node is connected with the data directory that the configuration records.
   */
  readonly reachable: (id: NodeId) => boolean;
  /** How long to wait for the transfer, and then again for the new leader to be known. */
  readonly withinMs: number;
}

/** Resolves when another node has taken over, when no node can, or on timeout. */
export async function handOver(options: HandOverOptions): Promise<void> {
  const { driver, clock, operations, reachable, health, withinMs } = options;
  const { core } = driver;
  if (driver.stopped || core.role !== 'leader') return;
  if (core.transferTarget === null && transferTargetOf(core, reachable, health) === null) return;
  const idleWithinMs = options.group.status.isStalled ? 0 : withinMs / 2;
  await whileHeld({ operations, clock, idleWithinMs }, async () => {
    await until(clock, withinMs, () => isOver(options));
    // Wait until the new leader is known, so that clients can be redirected to it.
    await until(clock, withinMs, () => driver.stopped || core.leader !== null);
  });
}

/**
 * Requests a transfer to the next target unless one is in progress. Returns true when there is
 * nothing more to wait for.
 */
function isOver({ driver, reachable, health }: HandOverOptions): boolean {
  const { core } = driver;
  if (driver.stopped || core.role !== 'leader') return true;
  const target = core.transferTarget ?? transferTargetOf(core, reachable, health);
  // A disconnected target will not answer. The other voters start an election when this node has
  // stopped.
  if (target === null || !reachable(target)) return true;
  if (core.transferTarget === null) driver.act(() => core.transferLeadership(target));
  return false;
}

/** Returns the healthiest reachable voter with the newest log, or null if there is none. */
export function transferTargetOf(
  core: RaftCore,
  reachable: (id: NodeId) => boolean,
  health: Pick<Health, 'rankOf'>,
): NodeId | null {
  const { configuration, peers } = core.status();
  const fit = peers.filter(
    (peer) => peer.recentlyActive && configuration.voters.includes(peer.id) && reachable(peer.id),
  );
  const [best] = fit
    .filter(({ id }) => Number.isFinite(health.rankOf(id)))
    .sort((a, b) => health.rankOf(a.id) - health.rankOf(b.id) || b.matchIndex - a.matchIndex);
  return best?.id ?? null;
}
