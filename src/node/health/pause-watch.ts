/**
 * Finds pauses of this process: gaps between ticks in which it has hardly used the processor, as on
 * a machine that swaps or whose host is overbooked. A gap that is full of work is load, which any
 * other leader would have too.
 */
import type { Clock } from '../../ports.js';
import { nodeLimits } from '../limits.js';
import { tickMs } from '../time/ticker.js';

/** A shorter delay may come from a CPU quota, which the load of a leader uses up. */
const lateMsMin = 100;
/** Maximum share of a pause in which the process has used the processor. */
const workShareMax = 0.1;
/**
 * Lesser pauses make no node sick, but show that it would be no better as the leader. On a machine
 * with too little processor time, they grow with the load of that role.
 */
const lesserLateMsMin = 30;
const lesserWorkShareMax = 0.5;
/** Number of periods for which pauses are remembered. */
const windowPeriods = 20;
/** Pauses last if there are at least this many, over at least this number of periods. */
const lastingCount = 4;
const lastingPeriods = 6;

interface Pause {
  readonly endMs: number;
  readonly ms: number;
  readonly isLesser: boolean;
}

export class PauseWatch {
  private tickedMs: number | null = null;
  private cpuMs = 0;
  private pauses: Pause[] = [];

  constructor(private readonly clock: Pick<Clock, 'monotonicMs' | 'cpuMs'>) {}

  /** `sleepMs` is the longest time for which the process may have slept since the last tick. */
  tick(sleepMs: number): void {
    const nowMs = this.clock.monotonicMs();
    this.tickedMs ??= nowMs;
    const ms = nowMs - this.tickedMs;
    // Missed ticks are made up for all at once.
    if (ms < tickMs / 2) return;
    const cpuMs = this.clock.cpuMs();
    const [lateMs, workShare] = [ms - sleepMs, (cpuMs - this.cpuMs) / ms];
    if (lateMs > lesserLateMsMin && workShare < lesserWorkShareMax) {
      this.pauses.push({
        endMs: nowMs,
        ms,
        isLesser: lateMs <= lateMsMin || workShare >= workShareMax,
      });
    }
    while (this.pauses.length > 0 && nowMs - this.pauses[0]!.endMs > windowMs())
      this.pauses.shift();
    this.tickedMs = nowMs;
    this.cpuMs = cpuMs;
  }

  /** The share of the recent time in which the process was paused, in percent. */
  get percent(): number {
    return percentOf(this.pauses);
  }

  /** The same without lesser pauses, and 0 after single pauses or a short series of them. */
  get lastingPercent(): number {
    const pauses = this.pauses.filter(({ isLesser }) => !isLesser);
    if (pauses.length < lastingCount) return 0;
    const spanMs = pauses.at(-1)!.endMs - pauses[0]!.endMs;
    return spanMs < lastingPeriods * nodeLimits.healthPeriodMs ? 0 : percentOf(pauses);
  }
}

const windowMs = () => windowPeriods * nodeLimits.healthPeriodMs;

function percentOf(pauses: readonly Pause[]): number {
  const totalMs = pauses.reduce((sum, { ms }) => sum + ms, 0);
  return Math.min(100, Math.round((100 * totalMs) / windowMs()));
}
