import Queue from 'bull';
import { produce, report, role, runJob, server } from './job.mjs';

const options = {
  failing: { attempts: 3 },
  delayed: { delay: 500 },
  prioritised: { priority: 2 },
  repeated: { repeat: { every: 1000 } },
};

const queue = new Queue('jobs', { redis: server });
queue.on('error', report);
if (role === 'worker') queue.process(async (job) => runJob(job.data.job));
else await produce((job, kind) => queue.add({ job }, options[kind]));
