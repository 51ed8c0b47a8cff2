/**
 * Decides whether a follower forwards a client's commands to the leader or answers them with MOVED,
 * and closes the connections of clients that ignore MOVED.
 */
import type { Group } from '../../group/group.js';
import { canReach } from '../../group/nodes.js';
import type { Clock } from '../../ports.js';
import type { LiveSettings } from '../live-settings.js';
import type { Client } from './client.js';
import type { Maintenance } from './maintenance.js';

export interface RedirectsParts {
  readonly clock: Pick<Clock, 'monotonicMs'>;
  readonly group: Pick<Group, 'leader'>;
  readonly live: Pick<LiveSettings, 'followerWrites' | 'isStandalone'>;
  readonly maintenance: Pick<Maintenance, 'forwardsToLeader'>;
}

/** Maximum time in milliseconds that a client takes to follow MOVED. */
const followMovedMsMax = 1000;

export class Redirects {
  /** The monotonic time in milliseconds of each client's first MOVED. */
  private readonly firstMovedMs = new WeakMap<Client, number>();

  constructor(private readonly parts: RedirectsParts) {}

  /**
   * By default, only connections that have sent READONLY receive MOVED, because only cluster-mode
   * clients send it. With `follower-writes redirect`, other connections receive MOVED too. Commands
   * are always forwarded with `cluster-enabled no`.
   */
  shouldForward(client: Client): boolean {
    const { group, live, maintenance } = this.parts;
    if (client.goesToLeader || live.isStandalone) return true;
    const leader = group.leader();
    if (leader !== null && !canReach(client, leader)) return true;
    if (client.session.readOnly) return false;
    return live.followerWrites === 'auto' || maintenance.forwardsToLeader(client);
  }

  /**
   * Called when a command is answered with MOVED. A client that still sends commands here after a
   * second does not follow it. Its connection is closed, so that it looks for the leader again, for
   * example through Sentinel. Clients that sent READONLY do follow, and may come back with an
   * outdated map.
   */
  recordMoved(client: Client): void {
    if (client.session.readOnly) return;
    const nowMs = this.parts.clock.monotonicMs();
    const firstMs = this.firstMovedMs.get(client);
    if (firstMs === undefined) this.firstMovedMs.set(client, nowMs);
    else if (nowMs - firstMs >= followMovedMsMax) client.finish();
  }
}
