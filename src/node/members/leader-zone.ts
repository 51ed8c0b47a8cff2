/**
 * Keeps the leader in the zone that the setting `leader-zone` names, which is best the one with
 * most writers. Any node may lead when that zone is down. The leadership returns when a node of the
 * zone has been connected, healthy and up to date for a while, so a node that often restarts
 * changes nothing.
 */

import type { ClusterNode, Group } from '../../group/group.js';
import type { Membership } from '../../group/membership.js';
import type { Clock } from '../../ports.js';

export interface LeaderZoneOptions {
  /** Returns the wanted zone, or an empty text for any. */
  readonly wanted: () => string;
  readonly group: Pick<Group, 'isLeader' | 'nodes'>;
  readonly membership: Pick<Membership, 'transferLeadership'>;
  readonly clock: Pick<Clock, 'monotonicMs'>;
}

export const leaderZoneCheckMs = 2000;
/** Time for which a node must have been fit to lead. */
const steadyMs = 10_000;
/** A node that lacks more entries is not up to date. */
const lagMax = 1000;

const isHealthy = ({ health }: ClusterNode) =>
  !(health?.ailment || health?.isStuck || health?.isResting);

export class LeaderZone {
  /** Since when each node of the zone is fit to lead. */
  private fitSince: ReadonlyMap<string, number> = new Map();

  constructor(private readonly options: LeaderZoneOptions) {}

  /** Call it regularly, in intervals of `leaderZoneCheckMs`. */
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
