/**
 * Schedules the work of clients. Replies are sent at the end of the event loop iteration in which
 * they were made, with one write per client. A command may have to wait for a leader, or for space
 * in a full queue, such as the uncommitted part of the log. It is tried again when the node's state
 * has changed.
 *
 * Sending each reply directly from its socket's data callback would be slower under load, because
 * each such write wakes a client process that has gone to sleep since the last one.
 */
import type { Clock } from '../../ports.js';
import type { Client } from './client.js';

/** Maximum time for which replies wait while new connections are accepted. */
export const acceptingMsMax = 50;

export class ClientScheduler {
  /** The clients that have replies to send at the next flush. */
  private due: Client[] = [];
  private flushScheduled = false;
  private readonly flushNow = () => this.flush();
  private readonly parked = new Set<Client>();
  private wakeScheduled = false;
  private readonly wakeNow = () => this.wakeParked();
  /** True if a connection has arrived since the last flush. */
  private hasArrival = false;
  /** Null unless replies wait for new connections. */
  private holdsUntilMs: number | null = null;
  private holdEndedMs = Number.NEGATIVE_INFINITY;

  constructor(
    private readonly clock: Pick<Clock, 'endOfIteration' | 'nextIteration' | 'monotonicMs'>,
  ) {}

  /** Called for each new connection. More may be waiting to be accepted (see holdsReplies()). */
  connectionArrived(): void {
    this.hasArrival = true;
  }

  /**
   * Schedules client.flush(). The client calls this once, and again only after flush() was called.
   */
  flushSoon(client: Client): void {
    this.due.push(client);
    if (this.flushScheduled) return;
    this.flushScheduled = true;
    this.clock.endOfIteration(this.flushNow, 'clients');
  }

  /**
   * Returns whether to hold replies back so that new connections can be accepted. Node.js accepts
   * one connection per event loop iteration. If busy clients make the iterations long, new clients
   * time out faster than they are accepted, and retry forever. Holding replies keeps the iterations
   * short, so we do that until no connection is waiting, but for at most half of the time.
   */
  private holdsReplies(): boolean {
    const isWanted = this.hasArrival && this.due.length > 1;
    this.hasArrival = false;
    if (!isWanted && this.holdsUntilMs === null) return false;
    const nowMs = this.clock.monotonicMs();
    // A hold lasts no longer than the gap before it, so holds take at most half of the time.
    this.holdsUntilMs ??= nowMs + Math.min(acceptingMsMax, nowMs - this.holdEndedMs);
    if (isWanted && nowMs < this.holdsUntilMs) return true;
    this.holdsUntilMs = null;
    this.holdEndedMs = nowMs;
    return false;
  }

  private flush(): void {
    if (this.holdsReplies()) return this.clock.nextIteration(this.flushNow);
    this.flushScheduled = false;
    const { due } = this;
    this.due = [];
    for (const client of due) client.flush();
  }

  /**
   * Registers a client whose command is tried again when the state has changed, or when its waiting
   * time may be over.
   */
  park(client: Client): void {
    this.parked.add(client);
  }

  /** Called after a state change that parked clients may be waiting for. */
  wakeSoon(): void {
    if (this.wakeScheduled || this.parked.size === 0) return;
    this.wakeScheduled = true;
    this.clock.endOfIteration(this.wakeNow);
  }

  wakeParked(): void {
    this.wakeScheduled = false;
    const waiting = [...this.parked];
    this.parked.clear();
    for (const client of waiting) client.resume();
  }

  forget(client: Client): void {
    this.parked.delete(client);
  }
}
