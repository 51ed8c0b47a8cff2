/** What the programs of all libraries for Node.js share; `libraries.ts` says what they must do. */
import { appendFileSync, writeFileSync } from 'node:fs';
import path from 'node:path';
import { createInterface } from 'node:readline';

export const [, , role] = process.argv;
const { JOBS_DIR, JOBS_SERVER, REDIS_SCHEME } = process.env;
const [host, port] = JOBS_SERVER.split(':');
const secure = REDIS_SCHEME === 'rediss' ? { tls: { host, port: Number(port) } } : {};
export const server = { host, port: Number(port), ...secure };

export function runJob(job) {
  // Group 0 is that of the worker, with all its processes.
  if (job === 'killing' && isFirst(job)) process.kill(0, 'SIGKILL');
  if (job.startsWith('failing') && isFirst(job)) throw new Error('the first attempt fails');
  appendFileSync(path.join(JOBS_DIR, 'done'), `${job}\n`);
}

function isFirst(job) {
  try {
    writeFileSync(path.join(JOBS_DIR, job), '', { flag: 'wx' });
    return true;
  } catch (error) {
    if (error.code !== 'EEXIST') throw error;
    return false;
  }
}

/** Calls `add` for each job that the test sends, and replies when it is acknowledged. */
export async function produce(add) {
  for await (const line of createInterface(process.stdin)) {
    const [job] = JSON.parse(line);
    const answer = await add(job, job.split('-')[0]).then(
      () => ({ reply: job }),
      (error) => ({ error: `${error.name}: ${error.message}` }),
    );
    console.log(JSON.stringify(answer));
  }
  process.exit();
}

/** An error that the library reports to the application. */
export const report = (error) => console.error(`${error.name}: ${error.message}`);
