/**
 * Checks how queues delivered their jobs, for both jepsen-lite and the simulator. Every
 * acknowledged job must reach a worker. Unless a fault explains it, no job may reach two workers,
 * and each queue must deliver its jobs in order.
 */

/**
 * A period in which a fault may have kept a node from confirming, in the Raft log, that its clients
 * received their jobs. Unconfirmed jobs are put back in their queue.
 */
export interface Disturbance {
  readonly node: string;
  /** True if the node was the leader, or may have been. */
  readonly isLeader: boolean;
  readonly fromMs: number;
  readonly untilMs: number;
}

/** The time from a command's call to its reply. */
interface Interval {
  readonly fromMs: number;
  readonly untilMs: number;
}

interface Push extends Interval {
  readonly queue: string;
  /** All jobs that the same command pushed, in their order. */
  readonly together: readonly string[];
}

interface Delivery extends Interval {
  readonly node: string;
  /**
   * True if the worker numbers its pops with TGCACHE ONCE, so that a retry gets the original reply.
   * Such jobs are never put back, so no fault excuses a second delivery.
   */
  readonly isNumbered: boolean;
}

export class JobHistory {
  private readonly pushes = new Map<string, Push>();
  /** The acknowledged jobs that no worker has received yet. */
  private readonly open = new Set<string>();
  /** The first delivery of each job. */
  private readonly deliveries = new Map<string, Delivery>();
  private readonly repetitions: { readonly job: string; readonly delivery: Delivery }[] = [];

  constructor(
    /**
     * The margin added to both ends of a disturbance. A node can fail before it has confirmed a
     * recent delivery, and after a fault it may take several elections before it can confirm one.
     */
    private readonly settleMs: number,
  ) {}

  /** Call when a push is acknowledged, with all its jobs in their order. */
  acknowledged(queue: string, jobs: readonly string[], time: Interval): void {
    for (const job of jobs) {
      this.pushes.set(job, { queue, together: jobs, ...time });
      if (!this.deliveries.has(job)) this.open.add(job);
    }
  }

  /** Call when a worker has received a job. `time` is the interval of the worker's pop. */
  delivered(job: string, node: string, time: Interval, isNumbered = false): void {
    const delivery = { node, isNumbered, ...time };
    this.open.delete(job);
    if (this.deliveries.has(job)) this.repetitions.push({ job, delivery });
    else this.deliveries.set(job, delivery);
  }

  /** Number of jobs that reached a worker. */
  get size(): number {
    return this.deliveries.size;
  }

  /** Number of deliveries of jobs that another worker already had. */
  get repeated(): number {
    return this.repetitions.length;
  }

  missing(): string[] {
    return [...this.open];
  }

  /** Describes each duplicate or out-of-order delivery that the disturbances don't explain. */
  problems(disturbances: readonly Disturbance[]): string[] {
    return [...this.unexcused(disturbances), ...this.overtaken(disturbances)];
  }

  private unexcused(disturbances: readonly Disturbance[]): string[] {
    return this.repetitions.flatMap(({ job, delivery }) => {
      const first = this.deliveries.get(job)!;
      const isExcused = disturbances.some(
        (each) =>
          !first.isNumbered &&
          (each.isLeader || each.node === first.node) &&
          this.isDuring(each, first.untilMs, first.untilMs),
      );
      if (isExcused) return [];
      return `${job} reached two workers: ${told(first)}, and ${told(delivery)}`;
    });
  }

  /**
   * Finds jobs that were delivered out of order: a later job had already been received before the
   * pop that returned this job was even sent. Jobs whose time in the queue overlaps a disturbance
   * are exempt, because a job that was in flight to a lost client is put back and delivered late.
   */
  private overtaken(disturbances: readonly Disturbance[]): string[] {
    const received = [...this.deliveries].flatMap(([job, delivery]) => {
      const push = this.pushes.get(job);
      return push === undefined ? [] : [{ job, push, delivery }];
    });
    received.sort((one, other) => one.delivery.untilMs - other.delivery.untilMs);
    return received.flatMap(({ job, push, delivery }) => {
      const late = disturbances.some((each) => this.isDuring(each, push.fromMs, delivery.untilMs));
      const later = late
        ? undefined
        : received.find(
            (other) =>
              other.delivery.untilMs < delivery.fromMs &&
              other.push.queue === push.queue &&
              isBefore(push, other.push, job, other.job),
          );
      if (later === undefined) return [];
      return `${later.job} overtook ${job}: ${told(later.delivery)}, and ${told(delivery)}`;
    });
  }

  private isDuring({ fromMs, untilMs }: Disturbance, beginMs: number, endMs: number): boolean {
    return fromMs <= endMs + this.settleMs && untilMs + this.settleMs >= beginMs;
  }
}

/** Returns true if the first job was certainly pushed before the other one. */
function isBefore(one: Push, other: Push, job: string, otherJob: string): boolean {
  const { together } = one;
  if (together !== other.together) return one.untilMs < other.fromMs;
  return together.indexOf(job) < together.indexOf(otherJob);
}

/** Describes a delivery for an error message. */
function told({ node, untilMs }: Delivery): string {
  return `at ${Math.round(untilMs)} ms from ${node}`;
}
