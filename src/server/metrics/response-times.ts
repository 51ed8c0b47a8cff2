/**
 * Measures the response times of Redis clients, from the arrival of a command to its reply. Reading
 * the clock for each command would cost too much, so only one command is measured at a time.
 */

import { LatencyHistogram } from '../../group/latency-histogram.js';
import type { Clock } from '../../ports.js';

export interface ResponseTimePercentiles {
  /** Median and 99th percentile in milliseconds; NaN if there were no commands. */
  readonly halfMs: number;
  readonly mostMs: number;
}

export class ResponseTimes {
  private readonly histogram = new LatencyHistogram();
  /** The client whose command is being measured; null if there is none. */
  private client: object | null = null;
  private askedMs = 0;
  /** Whether the current measurement had already started at the previous call of take(). */
  private isOld = false;

  constructor(private readonly clock: Pick<Clock, 'monotonicMs'>) {}

  /** Starts measuring the command that has just arrived, unless another is being measured. */
  asked(client: object): void {
    if (this.client !== null) return;
    this.client = client;
    this.askedMs = this.clock.monotonicMs();
    this.isOld = false;
  }

  /**
   * Cancels the measurement, because the command is incomplete, is followed by others, or waits for
   * an event. The time wouldn't show how quickly the node answers a command.
   */
  forget(client: object): void {
    if (this.client === client) this.client = null;
  }

  answered(client: object): void {
    if (this.client !== client) return;
    this.client = null;
    this.histogram.note((this.clock.monotonicMs() - this.askedMs) * 1000, 1);
  }

  /** Returns the response times since the previous call. */
  take(): ResponseTimePercentiles {
    // Some commands have no reply, and some clients disconnect before it.
    if (this.isOld) this.client = null;
    this.isOld = this.client !== null;
    const { histogram } = this;
    const ms = (percent: number) =>
      histogram.total === 0 ? Number.NaN : histogram.percentile(percent) / 1000;
    const times = { halfMs: ms(50), mostMs: ms(99) };
    histogram.clear();
    return times;
  }
}
