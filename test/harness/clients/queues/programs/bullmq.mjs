import { setTimeout as sleep } from 'node:timers/promises';
import { Queue, Worker } from 'bullmq';
import { produce, report, role, runJob, server } from './job.mjs';

const { JOBS_BYTES = 0, JOBS_WORK_MS = 0 } = process.env;
const data = { text: 'x'.repeat(JOBS_BYTES) };
const options = {
  failing: { attempts: 3 },
  delayed: { delay: 500 },
  prioritised: { priority: 2 },
};

if (role === 'worker') {
  // BullMQ refuses a worker without this setting.
  const connection = { ...server, maxRetriesPerRequest: null };
  const work = async (job) => {
    if (JOBS_WORK_MS > 0) await sleep(Number(JOBS_WORK_MS));
    runJob(job.name);
  };
  const removeOnComplete = JOBS_BYTES > 0 ? { count: 0 } : undefined;
  new Worker('jobs', work, { connection, removeOnComplete }).on('error', report);
} else {
  const queue = new Queue('jobs', { connection: server });
  queue.on('error', report);
  await produce((job, kind) =>
    kind === 'repeated'
      ? queue.upsertJobScheduler(job, { every: 1000 }, { name: job })
      : queue.add(job, data, options[kind]),
  );
}
