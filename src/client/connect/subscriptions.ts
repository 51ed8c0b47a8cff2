/**
 * Keeps the application's Pub/Sub subscriptions alive across node failures. They have their own
 * connection, so that they don't delay commands. When it is lost, they are all renewed on the next
 * node. Messages that were published in between are lost, as with any Redis client.
 */

import { monotonicMs } from '../clock.js';
import type { redis } from '../node-redis.js';
import { clearInterval, setInterval, type Timer } from '../timers.js';
import { bounded, timedOut } from '../waiting.js';
import type { Connection } from './connection.js';
import { Route, type RouteParts, type Traffic } from './route.js';

const kinds = ['CHANNELS', 'PATTERNS', 'SHARDED'] as const;
/**
 * The interval of pings in ms. Without them a client that only receives would not notice that the
 * node is gone.
 */
const pingEveryMs = 2000;

export const subscriptionMethods = [
  'subscribe',
  'unsubscribe',
  'pSubscribe',
  'pUnsubscribe',
  'sSubscribe',
  'sUnsubscribe',
] as const;
export type SubscriptionMethod = (typeof subscriptionMethods)[number];

/** Returns a connection's client, which is always a node-redis client for subscriptions. */
function clientOf(connection: Connection): redis.RedisClientType {
  return connection.client as unknown as redis.RedisClientType;
}

export class Subscriptions implements Traffic {
  readonly mustStay = true;
  readonly route: Route;
  private readonly pinger: Timer;
  /** The connection whose PING is still unanswered, or null. */
  private pingedBy: Connection | null = null;
  /** The number of bytes that the connection had received at the last check. */
  private bytesAtPing: number | null = null;
  /** The last connection on which all subscriptions were made. */
  private subscribed: Connection | null = null;
  /** Wakes the calls that wait for a connection. */
  private readonly waiting = new Set<() => void>();
  private closedBy: Error | null = null;

  constructor(
    parts: Omit<RouteParts, 'traffic'>,
    private readonly timeoutMs: number,
    private readonly timeoutError: (text: string) => Error,
  ) {
    this.route = new Route({ ...parts, traffic: this });
    this.pinger = setInterval(() => this.ping(), pingEveryMs).unref();
    void this.route.connect();
  }

  async change(method: SubscriptionMethod, args: unknown[]): Promise<void> {
    const endMs = monotonicMs() + this.timeoutMs;
    for (;;) {
      if (this.closedBy !== null) throw this.closedBy;
      const leftMs = endMs - monotonicMs();
      if (leftMs <= 0)
        throw this.timeoutError(`${method.toUpperCase()} was not executed: no answer in time`);
      const connection = this.subscribed;
      if (connection === null || connection.isLost) {
        await this.nextConnection(leftMs);
        continue;
      }
      const client = clientOf(connection);
      const call = client[method] as (...args: unknown[]) => Promise<void>;
      try {
        if ((await bounded(call.apply(client, args), { ms: leftMs })) !== timedOut) return;
        // Close the connection, so that the change can't take effect after its call has timed out.
        connection.close(new Error('the node does not answer'));
      } catch (error) {
        if (!connection.isLost) throw error;
      }
    }
  }

  close(reason: Error): void {
    this.closedBy = reason;
    clearInterval(this.pinger);
    this.route.close(reason);
    for (const wake of this.waiting) wake();
  }

  private async nextConnection(withinMs: number): Promise<void> {
    let wake = () => {};
    const woken = new Promise<void>((resolve) => {
      wake = resolve;
    });
    this.waiting.add(wake);
    await bounded(woken, { ms: withinMs });
    this.waiting.delete(wake);
  }

  flow(): void {
    const { connection } = this.route;
    if (connection !== null) void this.resume(connection);
  }

  private async resume(connection: Connection): Promise<void> {
    const before = this.subscribed === null ? null : clientOf(this.subscribed);
    try {
      for (const kind of kinds) {
        const listeners = before?.getPubSubListeners(kind);
        if (listeners !== undefined && listeners.size > 0) {
          await clientOf(connection).extendPubSubListeners(kind, listeners);
        }
      }
    } catch (error) {
      // The next connection copies the subscriptions from the last one that had them all.
      return connection.close(error as Error);
    }
    this.subscribed = connection;
    for (const wake of this.waiting) wake();
  }

  private ping(): void {
    const { connection } = this.route;
    if (connection === null) return;
    const isSilent = connection.bytesRead === this.bytesAtPing;
    this.bytesAtPing = connection.bytesRead;
    if (this.pingedBy === connection) {
      // The reply may be queued behind a large message.
      if (isSilent) connection.close(new Error('the node does not answer'));
      return;
    }
    this.pingedBy = connection;
    connection.send(['PING']).then(
      () => {
        this.pingedBy = null;
      },
      () => {},
    );
  }

  /**
   * The route calls this and drained() before it changes nodes. Here there is no queue to pause.
   */
  hold(): () => void {
    return () => {};
  }

  drained(): Promise<boolean> {
    return Promise.resolve(true);
  }
}
