/** The jobs that wait in a list, a sorted set or a consumer group, over the last minutes. */

/** Interval and number of the points of the history. */
export const pointMs = 10_000;
const pointsMax = 30;
/** The trend is the change over this number of points, which is a minute. */
const trendPoints = 6;
/** Fewer jobs come and go all the time, so they do not count as growth. */
export const fewJobs = 10;

export class Backlog {
  jobs = 0;
  /** Monotonic time at which `jobs` was measured. */
  measuredMs = 0;
  /** The number of jobs at earlier times, the oldest first. */
  private readonly points: number[] = [];
  private pointAtMs = Number.NEGATIVE_INFINITY;

  /** `activeMs` is the monotonic time at which there was last no job, or a sign of a worker. */
  constructor(public activeMs: number) {}

  measured(jobs: number, nowMs: number): void {
    this.jobs = jobs;
    this.measuredMs = nowMs;
    const due = Math.floor((nowMs - this.pointAtMs) / pointMs);
    if (due === 0) return;
    const isFirst = this.points.length === 0;
    this.pointAtMs = isFirst ? nowMs : this.pointAtMs + due * pointMs;
    // A node with very many queues measures each one less often than there are points.
    for (let left = isFirst ? 1 : Math.min(due, pointsMax); left > 0; left--) {
      if (this.points.push(jobs) > pointsMax) this.points.shift();
    }
  }

  /** The time for which it is known that there were jobs and no sign of a worker. */
  get quietMs(): number {
    return this.measuredMs - this.activeMs;
  }

  /** Ends with the present number. */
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

  /** True if there are more jobs than at any known time until a minute ago. */
  get isGrowing(): boolean {
    const { jobs, points } = this;
    return jobs >= fewJobs && points.slice(0, this.oldPoints).every((before) => jobs > before);
  }
}
