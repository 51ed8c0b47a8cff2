/**
 * Tracks how many jobs have been waiting in a list, sorted set or consumer group over the last few
 * minutes, to tell whether the queue is growing or has lost its workers.
 */

/** Interval and number of the points of the history. */
export const pointMs = 10_000;
const pointsMax = 30;
/** The trend is the change over this number of points, which is a minute. */
const trendPoints = 6;
/** A backlog smaller than this is normal fluctuation, and doesn't count as growth. */
export const fewJobs = 10;

export class Backlog {
  jobs = 0;
  /** Monotonic time at which `jobs` was measured. */
  measuredMs = 0;
  /** The number of jobs at earlier times, the oldest first. */
  private readonly points: number[] = [];
  private pointAtMs = Number.NEGATIVE_INFINITY;

  /** `activeMs` is the monotonic time when the queue was last empty or a worker was last active. */
  constructor(public activeMs: number) {}

  measured(jobs: number, nowMs: number): void {
    this.jobs = jobs;
    this.measuredMs = nowMs;
    const due = Math.floor((nowMs - this.pointAtMs) / pointMs);
    if (due === 0) return;
    const isFirst = this.points.length === 0;
    this.pointAtMs = isFirst ? nowMs : this.pointAtMs + due * pointMs;
    // With very many queues, measurements can be several points apart, so fill in the missed
    // points.
    for (let left = isFirst ? 1 : Math.min(due, pointsMax); left > 0; left--) {
      if (this.points.push(jobs) > pointsMax) this.points.shift();
    }
  }

  /** How long the queue had held jobs without any worker activity, as of the last measurement. */
  get quietMs(): number {
    return this.measuredMs - this.activeMs;
  }

  /** The recorded points, followed by the current number of jobs. */
  get history(): readonly number[] {
    return [...this.points, this.jobs];
  }

  /** The number of points that are at least a minute old, or 1 if there are none yet. */
  private get oldPoints(): number {
    return Math.max(1, this.points.length - trendPoints);
  }

  /** By how many jobs it has grown in about the last minute. */
  get change(): number {
    return this.jobs - (this.points[this.oldPoints - 1] ?? this.jobs);
  }

  /** True if the backlog exceeds every recorded point that is at least a minute old. */
  get isGrowing(): boolean {
    const { jobs, points } = this;
    return jobs >= fewJobs && points.slice(0, this.oldPoints).every((before) => jobs > before);
  }
}
