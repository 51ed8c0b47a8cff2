/**
 * Writes published messages to their subscribers, a few milliseconds per event loop iteration.
 * The messages are already in each subscriber's output, in order with its replies, so only the
 * write is postponed.
 */
import type { Clock } from '../../ports.js';
import { serverLimits } from '../limits.js';

export interface Recipient {
  /** True while it is waiting for its turn. Deliveries maintains it. */
  awaitsDelivery: boolean;
  flush(): void;
}

export class Deliveries {
  /** True while subscribers from an earlier iteration are still waiting for their turn. */
  isBehind = false;
  /** Called after each turn in which the node was behind. */
  onProgress = () => {};
  /** The subscribers in the current round. The ones from index `at` onward are still waiting. */
  private round: Recipient[] = [];
  private at = 0;
  private nextRound: Recipient[] = [];
  private isScheduled = false;
  private readonly runNow = () => this.run();

  constructor(
    private readonly clock: Pick<Clock, 'endOfIteration' | 'nextIteration' | 'monotonicMs'>,
  ) {}

  add(recipient: Recipient): void {
    if (recipient.awaitsDelivery) return;
    recipient.awaitsDelivery = true;
    this.nextRound.push(recipient);
    if (this.isScheduled) return;
    this.isScheduled = true;
    this.clock.endOfIteration(this.runNow, 'clients');
  }

  private run(): void {
    const { clock, isBehind: wasBehind } = this;
    const endMs = clock.monotonicMs() + serverLimits.turnMsMax;
    for (let next = this.take(); next !== undefined; next = this.take()) {
      next.awaitsDelivery = false;
      next.flush();
      if (clock.monotonicMs() >= endMs) break;
    }
    this.isBehind = this.isScheduled = this.at < this.round.length || this.nextRound.length > 0;
    if (this.isScheduled) clock.nextIteration(this.runNow);
    if (wasBehind) this.onProgress();
  }

  private take(): Recipient | undefined {
    if (this.at === this.round.length) {
      this.round = this.nextRound;
      this.nextRound = [];
      this.at = 0;
    }
    return this.round.length === 0 ? undefined : this.round[this.at++];
  }
}
