/**
 * Remembers the running jobs that this browser tab has seen. A node only keeps its jobs in memory,
 * so if it stops, nothing else shows that a job was left unfinished.
 */
import { session } from '../../data/session.js';
import { hasEnded, type ShardJob } from './actions.js';

const rememberedMax = 20;

/** Another user may not be allowed to see these jobs. */
const storageKey = () => `jobs of ${session.value.kind === 'in' ? session.value.me.user : ''}`;

export const isSameJob = (one: ShardJob, other: ShardJob) =>
  one.id === other.id && one.shard === other.shard;

/** Returns the jobs that were running when they were last seen, the newest first. */
export function unfinishedJobs(): readonly ShardJob[] {
  return JSON.parse(sessionStorage.getItem(storageKey()) ?? '[]');
}

function store(jobs: readonly ShardJob[]): void {
  sessionStorage.setItem(storageKey(), JSON.stringify(jobs.slice(0, rememberedMax)));
}

export function rememberJobs(seen: readonly ShardJob[]): void {
  const others = unfinishedJobs().filter((job) => !seen.some((each) => isSameJob(each, job)));
  store([...seen.filter((job) => !hasEnded(job)), ...others]);
}

export function forgetJob(job: ShardJob): void {
  store(unfinishedJobs().filter((each) => !isSameJob(each, job)));
}
