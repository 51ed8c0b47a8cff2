/**
 * Keeps a pipeline connected to the best node that responds. It switches to another node when the
 * current one is lost, hangs or can't serve, and switches back when the best node is available
 * again.
 */

import { monotonicMs } from '../clock.js';
import type { Address } from '../driver/driver.js';
import { TgcacheError } from '../errors.js';
import { noRequest } from '../no-request.js';
import { clearInterval, clearTimeout, setInterval, setTimeout, type Timer } from '../timers.js';
import { pause, pauseInBackground } from '../waiting.js';
import type { ClusterMap } from './cluster-map.js';
import { Connection, type ConnectionSettings, openMsMaxOf } from './connection.js';
import type { ClusterIdentity } from './identity.js';
import { isPermissionDenied, movedIn, reasonText, refusesLogin } from './outcome.js';
import { Prober } from './prober.js';
import { race } from './race.js';
import { ResponseTimes } from './response-times.js';
import { nameOf } from './servers.js';

/** The time in ms in which a better node must answer a read. */
const readMsMax = 2000;
/** How long a connection attempt may take before the next node is tried in parallel. */
const connectStaggerMs = 250;
/**
 * The pause in ms between attempts while no node answers. It is doubled from `first` up to `max`.
 */
const pauseMs = { first: 20, max: 1000 };
/** The time in ms to wait for answers when the operations move to another node. */
const drainMsMax = 1000;
const refreshEveryMs = 5000;

/** What a route needs from its user, which is a command pipeline or the subscriptions. */
export interface Traffic {
  /** Stops sending until the returned function is called. */
  hold(): () => void;
  /** Resolves with true once nothing is in flight, or with false after `msMax`. */
  drained(msMax: number): Promise<boolean>;
  /** True if the route must not switch to a better node, as during WATCH or a blocking command. */
  readonly mustStay: boolean;
  /** Called when a new connection is ready, so that sending can resume. */
  flow(): void;
  /** Called when the cluster, or one of its shards, has been replaced. */
  replaced?(): void;
}

/** A route's dependencies. */
export interface RouteParts extends ConnectionSettings {
  readonly map: ClusterMap;
  readonly identity: ClusterIdentity;
  readonly traffic: Traffic;
  readonly notify: (event: 'ready' | 'reconnecting', reason?: unknown) => void;
}

export class Route {
  map: ClusterMap;
  connection: Connection | null = null;
  /** The last error, which explains why there is no connection. */
  problem: unknown = null;
  isClosed = false;
  readonly prober: Prober;
  private isMoving = false;
  private isProcessKept = true;
  private readonly refresher: Timer;
  private readonly responseTimes: ResponseTimes;

  constructor(private readonly parts: RouteParts) {
    this.map = parts.map;
    this.prober = new Prober(parts, (connection, reason) => this.abandon(connection, reason));
    parts.identity.listeners.add(this);
    this.responseTimes = new ResponseTimes(parts.map, (address) => this.open(address));
    this.refresher = setInterval(() => void this.refresh(), refreshEveryMs).unref();
  }

  /** The address of the connection, or of the next one if there is none. */
  get address(): Address {
    return this.connection?.address ?? this.map.inOrder()[0]!;
  }

  /** Sets whether a connection, or the attempt to get one, keeps the process alive. */
  keepProcess(isKept: boolean): void {
    this.isProcessKept = isKept;
    if (isKept) this.connection?.client.ref();
    else this.connection?.client.unref();
  }

  /**
   * Connects to the best node. Resolves with true when there is a connection, or with false after
   * `msMax`. If `msMax` is finite, it also gives up as soon as the login is rejected.
   */
  async connect(msMax = Number.POSITIVE_INFINITY): Promise<boolean> {
    const deadlineMs = monotonicMs() + msMax;
    for (let ms = pauseMs.first; !this.isClosed; ms = Math.min(2 * ms, pauseMs.max)) {
      const connection = await this.openBest().catch((error: unknown) => {
        this.problem = error;
        return null;
      });
      if (connection !== null) {
        this.use(connection);
        return true;
      }
      const isRejected = msMax < Number.POSITIVE_INFINITY && refusesLogin(this.problem);
      if (isRejected || monotonicMs() + ms > deadlineMs) return false;
      await (this.isProcessKept ? pause : pauseInBackground)(ms);
    }
    return false;
  }

  close(reason: Error): void {
    this.isClosed = true;
    clearInterval(this.refresher);
    this.responseTimes.close();
    this.prober.reset();
    this.parts.identity.listeners.delete(this);
    const { connection } = this;
    this.connection = null;
    connection?.close(reason);
  }

  /** Leaves a node whose cluster was replaced, although it still answers. */
  replaced(): void {
    this.parts.traffic.replaced?.();
    const { connection } = this;
    if (connection === null || !this.parts.identity.isOutdated(connection.node)) return;
    this.abandon(connection, new Error('the cluster was replaced'));
  }

  /**
   * Moves to another node after the current one has replied that it can't serve. If the error is
   * MOVED, it points to the leader.
   */
  leave({ address }: Connection, error: Error): void {
    const moved = movedIn(error);
    if (moved === null) this.map.markFailed(address);
    else this.map.setLeader(moved.address);
    void this.move(true);
  }

  /** Closes a connection, and tries other nodes first. */
  abandon(connection: Connection, reason: Error): void {
    this.map.markFailed(connection.address);
    connection.close(reason);
  }

  /** Updates the map of the nodes, and moves to a better one. */
  async refresh(): Promise<void> {
    const { connection, map } = this;
    const { traffic } = this.parts;
    if (connection === null || traffic.mustStay) return;
    try {
      map.learn(await connection.timed(['CLUSTER', 'SHARDS']));
    } catch (error) {
      this.problem = error;
      return;
    }
    await this.responseTimes.update(connection);
    // The connection may have been lost or replaced in the meantime.
    const isBest = nameOf(this.bestInsteadOf(connection)) === nameOf(connection.address);
    if (!isBest && this.connection === connection) await this.move(false);
  }

  /** Returns the best node, which may be the current one. */
  private bestInsteadOf({ address }: Connection): Address {
    return this.map.inOrder(address)[0]!;
  }

  /**
   * Moves to the best node after all operations in flight are answered. With `mustLeave`, the
   * current node can't serve, so it is left even if some of them stay unanswered.
   */
  private async move(mustLeave: boolean): Promise<void> {
    const { connection: old } = this;
    const { traffic } = this.parts;
    if (this.isMoving || old === null) return;
    this.isMoving = true;
    let release = mustLeave ? traffic.hold() : null;
    try {
      const next = await (mustLeave ? this.openBest() : this.openBetter(old));
      release ??= traffic.hold();
      const isFree = await traffic.drained(drainMsMax);
      const isOther = nameOf(next.address) !== nameOf(old.address);
      const mayMove = isFree && isOther && !traffic.mustStay;
      const isWanted = this.connection === old && (mustLeave || mayMove);
      if (!isWanted) return next.close(new Error('the connection is not needed'));
      this.use(next);
      old.close(new Error(`moved to ${nameOf(next.address)}`));
      // Closing the old connection fails its unanswered operations. Wait for that, so that they are
      // resent before any newer ones.
      if (!isFree) await traffic.drained(drainMsMax);
    } catch (error) {
      this.problem = error;
      await pause(pauseMs.first);
    } finally {
      this.isMoving = false;
      release?.();
    }
  }

  private use(connection: Connection): void {
    if (this.isClosed) return connection.close(new Error('closed'));
    this.connection = connection;
    this.prober.reset();
    this.problem = null;
    if (!this.isProcessKept) connection.client.unref();
    connection.onLost = () => this.lost(connection);
    if (connection.isLost) return this.lost(connection);
    if (this.parts.identity.isOutdated(connection.node)) return this.replaced();
    this.parts.traffic.flow();
    this.parts.notify('ready');
  }

  private lost(connection: Connection): void {
    if (this.connection !== connection) return;
    this.connection = null;
    this.problem = connection.lostBy;
    this.prober.reset();
    this.parts.notify('reconnecting', connection.lostBy);
    void noRequest.runInAsyncScope(() => this.connect());
  }

  private async open(address: Address): Promise<Connection> {
    if (this.isClosed) throw new Error('the client was closed');
    try {
      return await Connection.open(this.parts, address, openMsMaxOf(this.parts));
    } catch (error) {
      this.map.markFailed(address);
      throw error;
    }
  }

  /**
   * Connects to a better node than the current one. That node must serve a read first, because it
   * may still be catching up.
   */
  private async openBetter(old: Connection): Promise<Connection> {
    const next = await this.open(this.bestInsteadOf(old));
    const timer = setTimeout(() => next.close(new Error('no answer to a read')), readMsMax);
    try {
      await next.read();
    } catch (error) {
      // If the user isn't allowed to run this read, the error says nothing about the node.
      if (!isPermissionDenied(error)) {
        this.map.markFailed(next.address);
        next.close(error as Error);
        throw error;
      }
    } finally {
      clearTimeout(timer);
    }
    return next;
  }

  private async openBest(): Promise<Connection> {
    const addresses = this.map.inOrder();
    const attempts = addresses.map((address) => () => this.open(address));
    try {
      return await race(attempts, connectStaggerMs, (late) => late.close(new Error('too late')));
    } catch (error) {
      const names = addresses.map(nameOf).join(', ');
      const code = refusesLogin(error) ? 'LOGIN' : 'UNREACHABLE';
      throw new TgcacheError(code, `no node is available at ${names}: ${reasonText(error)}`, error);
    }
  }
}
