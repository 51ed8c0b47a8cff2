/**
 * Groups a burst of new connections into one batch. Node.js accepts one connection per event loop
 * iteration, so each one's first command would otherwise get its own log entry and fsync. That
 * costs several times as much as the connection itself.
 */
import type { Clock } from '../ports.js';
import { netLimits } from './limits.js';

export interface AcceptBatchOptions {
  readonly clock: Pick<Clock, 'nextIteration' | 'monotonicMs'>;
  /** Returns how many connections may wait without taking file descriptors that others need. */
  readonly capacity: () => number;
}

export class AcceptBatch<Connection> {
  private readonly waiting: Connection[] = [];
  /** When the oldest waiting connection arrived. */
  private sinceMs = 0;
  /** True if a connection has arrived since the last check. */
  private hasGrown = false;
  /** True during a burst, while a check is scheduled for the next event loop iteration. */
  private isWatching = false;

  constructor(
    private readonly options: AcceptBatchOptions,
    private readonly pass: (connection: Connection) => void,
  ) {}

  /** The first connection of a burst is passed on immediately, so a lone one never waits. */
  add(connection: Connection): void {
    this.hasGrown = true;
    if (this.isWatching) {
      if (this.waiting.push(connection) === 1) this.sinceMs = this.options.clock.monotonicMs();
      return;
    }
    this.isWatching = true;
    this.options.clock.nextIteration(this.check);
    this.pass(connection);
  }

  passAll(): void {
    for (const connection of this.waiting.splice(0)) this.pass(connection);
  }

  private readonly check = (): void => {
    this.isWatching = this.hasGrown;
    this.hasGrown = false;
    const isFull =
      this.waiting.length >= Math.min(netLimits.acceptBatchMax, this.options.capacity()) ||
      this.options.clock.monotonicMs() - this.sinceMs >= netLimits.acceptBatchMsMax;
    if (isFull || !this.isWatching) this.passAll();
    if (this.isWatching) this.options.clock.nextIteration(this.check);
  };
}
