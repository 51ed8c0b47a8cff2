/**
 * Keeps the leader in the zone that the `leader-zone` setting specifies, ideally the zone with the
 * most writers. Any node may lead while that zone is down. Leadership only moves back once a node
 * there has been connected, healthy and up to date for a while, so a node that keeps restarting
 * doesn't cause leader changes.
 */

import type { ClusterNode, Group } from '../../group/group.js';
import type { Membership } from '../../group/membership.js';
import { isCatchingUp } from '../../group/node-status.js';
import type { Clock } from '../../ports.js';

export interface LeaderZoneOptions {
  /** Returns the preferred zone, or an empty string if there is no preference. */
  readonly wanted: () => string;
  readonly group: Pick<Group, 'isLeader' | 'nodes'>;
  readonly membership: Pick<Membership, 'transferLeadership'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

export const leaderZoneCheckMs = 2000;
/** How long a node must have been fit to lead before leadership is transferred to it. */
const steadyMs = 10_000;
/** A node counts as up to date if it is at most this many entries behind. */
const lagMax = 1000;

const isHealthy = ({ health }: ClusterNode) =>
  !(health?.ailment || health?.isStuck || health?.isResting || isCatchingUp(health));

export class LeaderZone {
  /** When each node in the preferred zone became fit to lead. */
  private fitSince: ReadonlyMap<string, number> = new Map();

  constructor(private readonly options: LeaderZoneOptions) {}

  /** Transfers leadership if a node in the zone is ready. Call it every `leaderZoneCheckMs`. */
  check(): void {
    const { wanted, group, membership, clock } = this.options;
    const zone = wanted();
    if (zone === '' || !group.isLeader) {
      this.fitSince = new Map();
      return;
    }
    const nodes = group.nodes();
    const self = nodes.find((node) => node.self);
    if (self === undefined || self.zone === zone) return;
    const nowMs = clock.monotonicMs();
    const isFit = (node: ClusterNode) =>
      node.zone === zone &&
      node.role === 'follower' &&
      node.connected &&
      isHealthy(node) &&
      self.offset - node.offset <= lagMax;
    const fit = nodes.filter(isFit).map(({ id }) => [id, this.fitSince.get(id) ?? nowMs] as const);
    this.fitSince = new Map(fit);
    const steady = fit.find(([, sinceMs]) => nowMs - sinceMs >= steadyMs);
    if (steady === undefined) return;
    this.fitSince = new Map();
    void membership.transferLeadership(steady[0]);
  }
}
