/**
 * Keeps track of this node's running and recently finished bulk jobs. They are only held in memory,
 * so they are lost when the node stops.
 */
import { inspectionLimits } from '../limits.js';
import { Job, type JobParts, type JobRequest } from './job.js';
import type { Worker } from './key-changes.js';

/** The report about a job that nodes send each other. */
export type JobReport = ReturnType<typeof reportOf>;

function reportOf(job: Job) {
  const { id, request, state, why, startedAtMs, keys } = job;
  const { done, already, spared, refused, notKnown } = job;
  const { action, database, type, ttlMs } = request;
  return {
    id,
    state,
    why,
    keys,
    done,
    already,
    spared,
    refused,
    notKnown,
    action,
    type,
    ttlMs,
    user: Buffer.from(job.userName, 'latin1').toString(),
    /** Latin1 text, with one character per byte. */
    match: Buffer.from(request.match).toString('latin1'),
    db: database,
    startedAt: startedAtMs,
    tookMs: Math.round(job.tookMs),
  };
}

export class Jobs {
  private jobs: readonly Job[] = [];
  /** The number of jobs started so far, which makes their IDs unique. */
  private begun = 0;

  constructor(private readonly parts: JobParts & { readonly nodeId: string }) {}

  get isFull(): boolean {
    return this.jobs.filter(({ hasEnded }) => !hasEnded).length >= inspectionLimits.jobsMax;
  }

  /** Starts a job, which takes ownership of the worker's client and closes it at the end. */
  begin(request: JobRequest, worker: Worker): JobReport {
    const ended = this.jobs
      .filter(({ hasEnded }) => hasEnded)
      .slice(-inspectionLimits.jobsEndedMax);
    // The id contains the time, so that it differs from the ids before a restart.
    const id = `${this.parts.nodeId}-${this.parts.clock.wallMs().toString(36)}${this.begun++}`;
    const job = new Job(id, request, worker, this.parts);
    this.jobs = [...this.jobs.filter((each) => !each.hasEnded || ended.includes(each)), job];
    void job.run();
    return reportOf(job);
  }

  get reports(): readonly JobReport[] {
    return this.jobs.map(reportOf);
  }

  /** Returns false if there is no such job in progress. */
  stop(id: string): boolean {
    const job = this.jobs.find((each) => each.id === id && !each.hasEnded);
    job?.stop();
    return job !== undefined;
  }
}
