/**
 * Estimates how much of what this node has published is still waiting to be delivered by one peer,
 * so that publishers can be slowed down. It polls the peer for the size of its queue. Each request
 * travels behind the messages, so the response also confirms that they have arrived.
 */

import type { Clock } from '../../ports.js';
import { nodeLimits } from '../limits.js';

/** Poll after sending this many bytes, so that a fast peer never makes publishers wait. */
const askAfterBytes = nodeLimits.messageBacklogBytesMax / 8;
/** Delay between polls of a peer whose backlog is full. */
const askAgainMs = 5;

export interface MessageBacklogOptions {
  readonly clock: Pick<Clock, 'after'>;
  /** Resolves to the size of the peer's queue, or to undefined if it doesn't answer in time. */
  readonly ask: () => Promise<number | undefined>;
  /** Called when `isFull` or `isResponsive` may have changed. */
  readonly onChange: () => void;
}

export class MessageBacklog {
  /** False if the last poll got no response. */
  isResponsive = true;
  /** Number of messages for subscribers whose arrival hasn't been confirmed. */
  unconfirmedMessages = 0;
  private unconfirmedBytes = 0;
  private queuedBytes = 0;
  private isAsking = false;
  private isClosed = false;

  constructor(private readonly options: MessageBacklogOptions) {}

  get bytes(): number {
    return this.unconfirmedBytes + this.queuedBytes;
  }

  get isFull(): boolean {
    return this.bytes >= nodeLimits.messageBacklogBytesMax;
  }

  sent(bytes: number, hasSubscribers: boolean): void {
    this.unconfirmedBytes += bytes;
    if (hasSubscribers) this.unconfirmedMessages++;
    if (this.isFull) this.options.onChange();
    if (this.isUrgent) this.ask();
  }

  /** Polls the peer if anything is outstanding. Call it regularly. */
  tick(): void {
    if (this.unconfirmedMessages > 0 || this.queuedBytes > 0 || !this.isResponsive) this.ask();
  }

  close(): void {
    this.isClosed = true;
  }

  private get isUrgent(): boolean {
    return this.isResponsive && (this.unconfirmedBytes >= askAfterBytes || this.isFull);
  }

  private ask(): void {
    if (this.isAsking || this.isClosed) return;
    this.isAsking = true;
    const { unconfirmedBytes, unconfirmedMessages } = this;
    void this.options.ask().then((queuedBytes) => {
      this.isAsking = false;
      if (this.isClosed) return;
      this.isResponsive = queuedBytes !== undefined;
      if (queuedBytes !== undefined) {
        this.queuedBytes = queuedBytes;
        this.unconfirmedBytes -= unconfirmedBytes;
        this.unconfirmedMessages -= unconfirmedMessages;
      }
      this.options.onChange();
      if (!this.isUrgent) return;
      if (this.unconfirmedBytes >= askAfterBytes) this.ask();
      else this.options.clock.after(askAgainMs, () => this.ask());
    });
  }
}
