// Does one thing with all jobs of a large queue, and prints a count. Arguments: port, action, jobs.
import { Queue, Worker } from 'bullmq';

const [port, action, count] = process.argv.slice(2);
const connection = { host: '127.0.0.1', port: Number(port), maxRetriesPerRequest: null };
const queue = new Queue('bulk', { connection });
const jobsPerCall = 10_000;

async function add(opts) {
  for (let from = 0; from < count; from += jobsPerCall) {
    const job = (_, at) => ({ name: 'mail', data: { to: `user${from + at}@example.com` }, opts });
    await queue.addBulk(Array.from({ length: Math.min(jobsPerCall, count - from) }, job));
  }
  return queue.count();
}

async function work() {
  const worker = new Worker('bulk', async () => {}, { connection, concurrency: 50 });
  let left = Number(count);
  await new Promise((resolve, reject) => {
    worker.on('error', reject).on('completed', () => --left === 0 && resolve());
  });
  await worker.close();
  return queue.getCompletedCount();
}

async function removed(remove) {
  const before = await queue.count();
  await remove();
  return before - (await queue.count());
}

const actions = {
  addBulk: () => add({}),
  addDelayed: () => add({ delay: 3_600_000 }),
  work,
  getJobs: async () => (await queue.getJobs(['waiting'], 0, count - 1)).length,
  drain: () => removed(() => queue.drain(true)),
  clean: () => removed(() => queue.clean(0, 0, 'wait')),
  cleanDelayed: () => removed(() => queue.clean(0, 0, 'delayed')),
};

console.log(await actions[action]().catch((error) => error.message));
await queue.close();
