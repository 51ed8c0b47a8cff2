/**
 * Limits how many bytes of large writes this node has in flight. The log is a single queue, so
 * every other write has to wait for them. Further large writes wait in their connections instead,
 * in order of arrival, while small ones go ahead.
 *
 * The limit is what the cluster has recently completed in `largeWritesMs`. It therefore adapts to
 * the disks and the network, like a congestion window. A single write of any size always proceeds.
 */
import type { Clock } from '../../ports.js';
import { serverLimits } from '../limits.js';

export interface Writer {
  readonly pending: number;
  resume(): void;
}

interface Write {
  readonly bytes: number;
  /**
   * Counts down to this write's reply. Replies arrive in order, so it starts as the number of
   * commands since the client's previous large write, including this one.
   */
  repliesLeft: number;
}

export class LargeWrites {
  /** The size of each waiting client's write, oldest first. */
  private readonly waiting = new Map<Writer, number>();
  private readonly inFlight = new Map<Writer, Write[]>();
  private inFlightBytes = 0;
  /** The completed bytes, which decay exponentially, as of `completedMs`. */
  private completedBytes = 0;
  private completedMs = 0;
  /** The client whose turn it is, while it's being resumed. */
  private granted: Writer | null = null;
  private willWake = false;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs' | 'endOfIteration'>) {}

  /** Returns whether a large write must wait. If so, the client is resumed later. */
  holds(client: Writer, bytes: number): boolean {
    const isGranted = client === this.granted;
    this.granted = null;
    if (isGranted || (this.waiting.size === 0 && this.fits(bytes))) return false;
    this.waiting.set(client, bytes);
    return true;
  }

  /** Call it when a large write has become the client's last pending operation. */
  submitted(client: Writer, bytes: number): void {
    const writes = this.inFlight.get(client) ?? [];
    const earlier = writes.reduce((sum, { repliesLeft }) => sum + repliesLeft, 0);
    writes.push({ bytes, repliesLeft: client.pending - earlier });
    this.inFlight.set(client, writes);
    this.inFlightBytes += bytes;
  }

  /** Call it for each reply to a pending operation, even if the client is closed. */
  answered(client: Writer): void {
    const writes = this.inFlight.size === 0 ? undefined : this.inFlight.get(client);
    if (writes === undefined || (--writes[0]!.repliesLeft > 0 && client.pending > 0)) return;
    for (const { bytes } of writes.splice(0, client.pending === 0 ? writes.length : 1)) {
      this.inFlightBytes -= bytes;
      this.completedBytes = this.recentBytes() + bytes;
    }
    if (writes.length === 0) this.inFlight.delete(client);
    this.wakeSoon();
  }

  has(client: Writer): boolean {
    return this.waiting.has(client);
  }

  forget(client: Writer): void {
    if (this.waiting.delete(client)) this.wakeSoon();
  }

  private fits(bytes: number): boolean {
    const total = this.inFlightBytes + bytes;
    if (this.inFlightBytes === 0 || total <= serverLimits.largeWritesBytesMin) return true;
    return total <= this.recentBytes();
  }

  private recentBytes(): number {
    const nowMs = this.clock.monotonicMs();
    this.completedBytes *= Math.exp((this.completedMs - nowMs) / serverLimits.largeWritesMs);
    this.completedMs = nowMs;
    return this.completedBytes;
  }

  private wakeSoon(): void {
    if (this.willWake || this.waiting.size === 0) return;
    this.willWake = true;
    this.clock.endOfIteration(() => {
      this.willWake = false;
      this.wake();
    });
  }

  /** A client that goes on to wait with its next write joins the end of the queue. */
  private wake(): void {
    for (const [client, bytes] of this.waiting) {
      if (!this.fits(bytes)) return;
      this.waiting.delete(client);
      this.granted = client;
      client.resume();
      this.granted = null;
    }
  }
}
