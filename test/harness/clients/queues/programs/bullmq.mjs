import { Queue, Worker } from 'bullmq';
import { produce, report, role, runJob, server } from './job.mjs';

const options = {
  failing: { attempts: 3 },
  delayed: { delay: 500 },
  prioritised: { priority: 2 },
};

if (role === 'worker') {
  // BullMQ refuses a worker without this setting.
  const connection = { ...server, maxRetriesPerRequest: null };
  new Worker('jobs', async (job) => runJob(job.name), { connection }).on('error', report);
} else {
  const queue = new Queue('jobs', { connection: server });
  queue.on('error', report);
  await produce((job, kind) =>
    kind === 'repeated'
      ? queue.upsertJobScheduler(job, { every: 1000 }, { name: job })
      : queue.add(job, {}, options[kind]),
  );
}
