import Queue from 'bee-queue';
import { produce, report, role, runJob, server } from './job.mjs';

const queue = new Queue('jobs', { redis: server, activateDelayedJobs: true });
queue.on('error', report);
if (role === 'worker') {
  queue.process(async (job) => runJob(job.data.job));
  // Otherwise nothing runs a job again whose worker was killed or lost its connection.
  queue.checkStalledJobs(5000);
} else {
  await produce((name, kind) => {
    const job = queue.createJob({ job: name });
    if (kind === 'failing') job.retries(3);
    if (kind === 'delayed') job.delayUntil(Date.now() + 500);
    return job.save();
  });
}
