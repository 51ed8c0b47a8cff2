/**
 * Implements CLIENT MAINT_NOTIFICATIONS of Redis Enterprise, which node-redis, redis-py, go-redis,
 * Lettuce and Jedis support. Clients that request notifications learn where to connect before
 * this node can no longer serve them, so they move without an error. Until they have moved, their
 * commands are executed here, or forwarded to the leader (Origin.forwardsToLeader), so commands in
 * flight do not fail.
 *
 * A client that receives MOVING connects to the new address, waits for its replies here and then
 * continues there. The message is sent only to clients that lose nothing by moving. A client in a
 * transaction, with watched keys or subscriptions, or with settings changed since its handshake
 * would lose those without noticing. Such clients are served here and closed when the node stops,
 * which they notice. So are clients that would connect to another address than the one they are
 * given, libraries that don't survive a move, and all clients unless `maint-notifications` is on.
 */

import type { NodeAddress } from '../../group/cluster-node.js';
import type { Group } from '../../group/group.js';
import { canReach, seenBy, selfNode } from '../../group/nodes.js';
import type { Clock } from '../../ports.js';
import { encodePush } from '../../resp/push.js';
import { serverLimits } from '../limits.js';
import type { LiveSettings } from '../live-settings.js';
import type { Client } from './client.js';
import type { ClientCommand, MaintenanceMode } from './session.js';

/**
 * Time after CLIENT MAINT_NOTIFICATIONS at which a client that has sent no command since is
 * notified.
 */
const movingUnusedMsMax = 2000;
/**
 * Maximum time that a stopping node without a leader waits for one to which its clients could move.
 */
const drainLeaderlessMsMax = 2000;

export interface MaintenanceParts {
  readonly group: Group;
  readonly clock: Clock;
  readonly clients: ReadonlyMap<number, Client>;
  readonly tracking: {
    modeOf(client: Client): object | null;
    invalidateAll(clients: Iterable<Client>): void;
  };
  readonly live: LiveSettings;
}

const pollIntervalMs = 10;
/** Commands whose effect would be lost when the client moves. */
const lostByMoving: ReadonlySet<string> = new Set([
  'watch',
  'monitor',
  'subscribe',
  'psubscribe',
  'ssubscribe',
]);
const movingText = 'TRYAGAIN the connection is moving to another node: send the command there';

/**
 * redis-py connects to the host that it is given, but keeps its port. It also selects its database
 * and turns on tracking only after CLIENT MAINT_NOTIFICATIONS.
 */
function isRedisPy({ session }: Client): boolean {
  return session.libraryName.startsWith('redis-py');
}

/**
 * Once node-redis has moved, it no longer reconnects after its node crashes. If MOVING and MULTI
 * cross on the wire, Lettuce sends the rest of the transaction to the new node, which executes
 * those commands one by one.
 */
function breaksWhenMoved({ session }: Client): boolean {
  return /^(node-redis|lettuce)/i.test(session.libraryName);
}

export class Maintenance {
  /** Clients that have to move, or whose commands are forwarded to another node. */
  private readonly leaving = new Set<Client>();
  private draining = false;
  /** True if this node has been the leader, and hasn't learned of its successor yet. */
  private wasLeader = false;
  private sequence = 0;

  constructor(private readonly parts: MaintenanceParts) {
    parts.group.onChange(() => this.leaderChanged());
  }

  turnOn(client: Client, endpoint: MaintenanceMode['endpoint']): void {
    const setUp = this.setUpOf(client);
    const onSinceMs = this.parts.clock.monotonicMs();
    client.session.maintenance = { endpoint, setUp, onSinceMs, used: false, notifiedAtMs: null };
    if (this.draining && this.mayMove(client)) this.leaving.add(client);
  }

  /**
   * Called before each command. Once the client has been sent MOVING, it returns an error if moving
   * would lose the command's effect.
   */
  before(client: Client, mode: MaintenanceMode, { kind, name }: ClientCommand): string | null {
    const { isMoving } = client.session;
    const tiesToNode = lostByMoving.has(name);
    if (!mode.used && (tiesToNode || kind !== 'local')) {
      mode.used = true;
      // The connection may have changed hands (see canMove), and its new owner wasn't notified.
      mode.notifiedAtMs = null;
      if (isRedisPy(client)) mode.setUp = this.setUpOf(client);
    }
    return isMoving && tiesToNode ? movingText : null;
  }

  turnOff(client: Client): void {
    client.session.maintenance = null;
    this.leaving.delete(client);
  }

  /**
   * Called when a command of this client needs the leader, which is another node. Returns whether
   * the command is forwarded.
   */
  forwardsToLeader(client: Client): boolean {
    if (client.session.maintenance === null) return false;
    if (this.mayMove(client)) this.leaving.add(client);
    return true;
  }

  forget(client: Client): void {
    this.leaving.delete(client);
  }

  /** Called periodically. */
  tick(): void {
    if (this.leaving.size === 0) return;
    const { group, tracking } = this.parts;
    const moves = new Map<Client, NodeAddress>();
    for (const client of this.leaving) {
      const leader = seenBy(client, group).leader();
      const mode = client.session.maintenance;
      if (mode === null) this.leaving.delete(client);
      else if (mode.notifiedAtMs !== null) this.checkTime(client, mode, mode.notifiedAtMs);
      else if (group.isLeader) this.leaving.delete(client);
      else if (leader !== null && this.canMove(client, mode)) moves.set(client, leader);
    }
    // Invalidate all keys that these clients have cached with CLIENT TRACKING, because the next
    // node doesn't know about them. Do that first, as a client may ignore any pushes after MOVING.
    tracking.invalidateAll(moves.keys());
    for (const [client, to] of moves) this.notify(client, client.session.maintenance!, to);
  }

  /** Returns whether the client can move to another node, now or soon. */
  canLeave(client: Client): boolean {
    const { maintenance } = client.session;
    return (
      this.mayMove(client) &&
      maintenance !== null &&
      !client.listens &&
      (maintenance.endpoint === 'none' || this.findsLeader(client)) &&
      maintenance.setUp === this.setUpOf(client)
    );
  }

  /** Returns whether this node moves clients of this kind at all. */
  private mayMove(client: Client): boolean {
    return this.parts.live.movesClients && !breaksWhenMoved(client);
  }

  /** Returns whether the client would reach the leader at the address that it is given. */
  private findsLeader(client: Client): boolean {
    const { group } = this.parts;
    const seen = seenBy(client, group);
    const leader = seen.leader();
    if (leader === null) return true;
    if (!canReach(client, leader)) return false;
    // Clients split the address at the colon, so they cannot parse an IPv6 address.
    if (leader.host.includes(':')) return false;
    return !isRedisPy(client) || leader.port === selfNode(seen)?.port;
  }

  /** Called when the node stops. From now on, all clients that can move are told to. */
  leave(): void {
    this.draining = true;
    for (const client of this.parts.clients.values()) {
      if (this.canLeave(client)) this.leaving.add(client);
    }
    this.tick();
  }

  /**
   * Resolves when all clients that can move have moved, or when the time limit is reached. They
   * have already had `waitedMs` of that time.
   */
  async drain(waitedMs: number): Promise<void> {
    const { clock, group } = this.parts;
    let leaderSeenMs = clock.monotonicMs();
    const begun = leaderSeenMs - waitedMs;
    while (this.leaving.size > 0 && !group.isLeader) {
      this.tick();
      this.finishStaying();
      const now = clock.monotonicMs();
      if (group.leader() !== null) leaderSeenMs = now;
      const alone = now - leaderSeenMs >= drainLeaderlessMsMax;
      if (alone || now - begun >= serverLimits.drainMovingMsMax) return;
      await new Promise<void>((resolve) => void clock.after(pollIntervalMs, resolve));
    }
  }

  /**
   * Finishes clients that were to move but can no longer do so because of commands they have sent
   * meanwhile.
   */
  private finishStaying(): void {
    for (const client of this.leaving) {
      const { maintenance } = client.session;
      if (maintenance?.notifiedAtMs !== null || this.canLeave(client)) continue;
      this.leaving.delete(client);
      client.finish();
    }
  }

  private leaderChanged(): void {
    const { group, clients, live } = this.parts;
    if (group.isLeader) this.wasLeader = true;
    else if (this.wasLeader && group.leader() !== null) {
      this.wasLeader = false;
      if (live.followerWrites === 'forward') return;
      for (const client of clients.values()) {
        // Clients that accept stale reads can continue to read here.
        if (!client.session.readOnly && this.canLeave(client)) this.leaving.add(client);
      }
      this.tick();
    }
  }

  /** Returns whether the client can be notified now. */
  private canMove(client: Client, { used, onSinceMs }: MaintenanceMode): boolean {
    const { queued, watchCount, watchMissing, blocked } = client.session;
    if (queued !== null || watchCount > 0 || watchMissing) return false;
    // A wait without a timeout could only be interrupted with an error, and works on a follower.
    if (blocked?.isLimited === false && !this.draining) return false;
    // A library may prepare a connection with a temporary client, and hand it over at its first
    // use. Messages sent before that would not reach the final client.
    const onMs = this.parts.clock.monotonicMs() - onSinceMs;
    return (used || onMs >= movingUnusedMsMax) && this.canLeave(client);
  }

  private notify(client: Client, mode: MaintenanceMode, to: NodeAddress): void {
    mode.notifiedAtMs = this.parts.clock.monotonicMs();
    this.pushMoving(client, mode, to);
    client.session.blocked?.hurry();
  }

  /**
   * Stops waiting for a client that did not move in time. It is notified again when it next needs
   * the leader.
   */
  private checkTime(client: Client, mode: MaintenanceMode, notifiedAtMs: number): void {
    const sinceMs = this.parts.clock.monotonicMs() - notifiedAtMs;
    if (this.draining || sinceMs < serverLimits.movingSeconds * 1000) return;
    mode.notifiedAtMs = null;
    this.leaving.delete(client);
  }

  private pushMoving(client: Client, mode: MaintenanceMode, to: NodeAddress): void {
    client.push(
      encodePush(3, 4, (message) => {
        message.text('MOVING');
        message.integer(this.nextSequence());
        message.integer(serverLimits.movingSeconds);
        if (mode.endpoint === 'none') message.nil();
        else message.text(`${to.host}:${to.port}`);
      }),
    );
  }

  /**
   * Returns a growing number for a MOVING message. Clients treat equal numbers as the same event,
   * so it is based on the wall clock, to keep it apart from the numbers that other nodes have sent.
   */
  private nextSequence(): number {
    this.sequence = Math.max(this.sequence + 1, this.parts.clock.wallMs());
    return this.sequence;
  }

  /** Summarizes the connection's settings, to detect any that have changed since its handshake. */
  private setUpOf(client: Client): string {
    const { user, readOnly, database } = client.session;
    const tracks = this.parts.tracking.modeOf(client) !== null;
    return `${database} ${readOnly} ${tracks} ${user.name}`;
  }
}
