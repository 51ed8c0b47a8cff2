/**
 * Detects when this process is paused, as happens on a machine that is swapping or whose host is
 * oversubscribed. A pause is a gap between ticks in which the process used almost no CPU time. A
 * gap that was spent working is just load, which any other leader would have too.
 */
import type { Clock } from '../../ports.js';
import { nodeLimits } from '../limits.js';
import { tickMs } from '../time/ticker.js';

/**
 * A gap is only a full pause if the tick was more than this late. A shorter delay may just mean
 * that the work of leading has used up a container's CPU quota, which could happen to any leader.
 */
const lateMsMin = 100;
/** A gap is only a full pause if the process used the CPU for less than this fraction of it. */
const workShareMax = 0.1;
/**
 * The thresholds for a "lesser" pause, which is shorter or uses more CPU time than a full one. Such
 * pauses don't make a node unhealthy, but it includes them in the `percent` that it reports, so
 * that a pausing leader doesn't take it for a better one. They suggest that its machine is short of
 * CPU time, so they would get worse if it had the extra load of leading.
 */
const lesserLateMsMin = 30;
const lesserWorkShareMax = 0.5;
/** Number of periods for which pauses are remembered. */
const windowPeriods = 20;
/** Pausing counts as sustained after at least this many pauses, spread over this many periods. */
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
    // After a sleep, the skipped ticks run back to back. Only measure the first one.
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

  /** The percentage of the recent window that the process spent paused. */
  get percent(): number {
    return percentOf(this.pauses);
  }

  /** Like `percent`, but without lesser pauses, and 0 unless the pausing is sustained. */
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
