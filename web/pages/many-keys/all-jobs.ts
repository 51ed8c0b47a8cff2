/** The jobs of all shards. A bulk action is one job in each shard that has keys for it. */
import type { Job, JobOrder, Jobs } from '../../../src/features/inspection/shapes/jobs.js';
import { change, type Outcome } from '../../data/api.js';
import { type MissingShard, readAll } from '../../data/shards.js';
import type { ShardJob } from './actions.js';
import type { Counted } from './counted.js';
import { isSameJob, rememberJobs, unfinishedJobs } from './lost-jobs.js';

export interface AllJobs {
  /** The job that started last comes first. */
  readonly jobs: readonly ShardJob[];
  /** Jobs that no node reports any more, as they were last seen while running. */
  readonly lost: readonly ShardJob[];
  readonly silent: readonly string[];
  readonly missing: readonly MissingShard[];
}

export async function readJobs(path: string, options: { signal: AbortSignal }): Promise<AllJobs> {
  // A job that starts during the request may be missing from the response without being lost.
  const expected = unfinishedJobs();
  const { answers, missing } = await readAll<Jobs>(path, options);
  const jobs = answers.flatMap(({ shard, value }) => value.jobs.map((job) => ({ ...job, shard })));
  const silent = answers.flatMap(({ shard, value }) =>
    value.silent.map((node) => (shard === null ? node : `${node} in shard ${shard}`)),
  );
  jobs.sort((one, other) => other.startedAt - one.startedAt);
  rememberJobs(jobs);
  const lost = expected.filter((job) => !jobs.some((each) => isSameJob(each, job)));
  return { jobs, lost, silent, missing };
}

/** Returns the outcome for each shard in which keys were counted. */
export function beginJobs({ parts }: Counted, order: JobOrder) {
  const begun = parts
    .filter(({ keys }) => keys > 0)
    .map(async ({ shard, keys, until }) => {
      const body = JSON.stringify({ ...order, until });
      const outcome: Outcome = await change('POST', 'v1/jobs', { body, shard });
      if (outcome.kind === 'done') {
        // If the node stops in the middle of its response, we can't identify the job.
        const job: Job | null = await outcome.response.json().catch(() => null);
        if (job !== null) rememberJobs([{ ...job, keys, shard }]);
      }
      return { shard, keys, outcome };
    });
  return Promise.all(begun);
}

/** The jobs of one bulk action start within this time, by the clocks of their shards. */
const togetherMs = 5000;

/** Returns the jobs of other shards that belong to the same action, and the job itself. */
export function jobsLike(job: ShardJob, jobs: readonly ShardJob[]): readonly ShardJob[] {
  const orderOf = ({ user, action, match, db, type, ttlMs }: Job) =>
    JSON.stringify([user, action, match, db, type, ttlMs]);
  const distance = (other: Job) => Math.abs(other.startedAt - job.startedAt);
  const alike = jobs
    .filter((other) => orderOf(other) === orderOf(job) && distance(other) < togetherMs)
    .sort((one, other) => distance(other) - distance(one));
  return [...new Map([...alike, job].map((each) => [each.shard, each])).values()];
}
