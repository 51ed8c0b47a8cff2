/** The pure rule for who should lead. members/leader-transfers.ts acts on it. */
import type { NodeHealth } from '../../group/node-reports.js';
import { canStore, isCatchingUp } from '../../group/node-status.js';

/** How good a leader a node would be. Lower is better. */
export const Rank = {
  /** It is fit, up to date, and in the zone that `leader-zone` specifies. */
  preferred: 0,
  fit: 1,
  /** It has recently given up the leadership because it was slow. */
  resting: 2,
  slow: 3,
  /** It can't serve clients until it has loaded its data or applied its log. */
  behind: 4,
  /** Its disk hangs or its data is wrong, so it must not lead. */
  unfit: 5,
} as const;
export type Rank = (typeof Rank)[keyof typeof Rank];

export interface Placement {
  readonly isInLeaderZone: boolean;
  /** How many of the leader's entries the node lacks. */
  readonly lag: number;
}

/** A node is only preferred if it is at most this many entries behind. */
const preferredLagMax = 1000;

export function rankOf(
  health: Pick<NodeHealth, 'ailment' | 'isStuck' | 'isResting' | 'readiness'>,
  placement?: Placement,
): Rank {
  if (health.isStuck || !canStore(health)) return Rank.unfit;
  if (isCatchingUp(health)) return Rank.behind;
  if (health.ailment !== null) return Rank.slow;
  if (health.isResting) return Rank.resting;
  return placement?.isInLeaderZone && placement.lag <= preferredLagMax ? Rank.preferred : Rank.fit;
}

export const never = Number.POSITIVE_INFINITY;

/**
 * Returns for how many measurement periods a peer must have had its rank before the leader hands
 * over to it. `wasChosen` is true if an operator or the previous leader has picked this leader.
 */
export function periodsBeforeTransfer(leader: Rank, peer: Rank, wasChosen: boolean): number {
  if (peer >= leader) return never;
  if (leader === Rank.unfit) return 0;
  // A degraded peer may have to hand over again, but it is better than a backlog that lasts.
  if (leader === Rank.behind) return wasChosen || peer > Rank.fit ? 1 : 0;
  // If the load of leading is what makes nodes slow, they soon all rest, and the leader stays.
  if (peer > Rank.fit) return never;
  // A node that keeps restarting must not keep attracting the leadership to its zone.
  return leader === Rank.slow ? 0 : 10;
}

/**
 * Returns how many periods a leader waits after a failed transfer. An attempt pauses its clients,
 * and keeps it from applying its backlog.
 */
export function periodsBeforeRetry(leader: Rank): number {
  if (leader === Rank.unfit) return 0;
  return leader === Rank.behind ? 3 : 10;
}
