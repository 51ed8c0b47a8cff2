/** The command line of the benchmarks of HTTP, links, queues and imports. */
import type { Command } from 'commander';
import { benchHttp } from './http.js';
import { benchImport } from './import.js';
import { benchLinks } from './links.js';
import { benchQueues } from './queues.js';

export function addFeaturesCommands(program: Command): void {
  program
    .command('http')
    .description('GETs and PUTs per second over HTTP, compared with etcd and plain Node.js')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '2')
    .action(({ rounds, seconds }: { rounds: string; seconds: string }) =>
      benchHttp(Number(rounds), Number(seconds)),
    );
  program
    .command('links')
    .description('what a link costs the cluster that it copies from, and how late changes arrive')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '1')
    .option('--changes <n>', 'changes whose delay is measured', '1000')
    .action(({ rounds, seconds, changes }: Record<'rounds' | 'seconds' | 'changes', string>) =>
      benchLinks({ rounds: Number(rounds), seconds: Number(seconds), changes: Number(changes) }),
    );
  program
    .command('queues')
    .description('workers that wait for jobs, and streams, compared with redis-server')
    .option('--jobs <n>', 'jobs whose way to a worker is measured, per node', '500')
    .option('--workers <n>', 'idle workers', '1000')
    .option('--seconds <n>', 'how long idle workers are measured', '10')
    .option('--entries <n>', 'entries of a stream', '200000')
    .option('--bullmq <dir>', 'a folder where `npm install bullmq` was run')
    .option('--bull-jobs <n>', 'jobs that BullMQ adds and runs', '5000')
    .action(async (given: Record<string, string>) => {
      const [jobs, idleWorkers] = [Number(given.jobs), Number(given.workers)];
      const [seconds, entries] = [Number(given.seconds), Number(given.entries)];
      const { bullmq } = given;
      const bullJobs = Number(given.bullJobs);
      await benchQueues({ jobs, idleWorkers, seconds, entries, bullmq, bullJobs });
    });
  program
    .command('import')
    .description('keys a second from a file and a server, compared with SCAN, DUMP and RESTORE')
    .option('--rounds <n>', 'times each; figures are medians', '3')
    .option('--keys <n>', 'keys in the file', '200000')
    .action(({ rounds, keys }: Record<'rounds' | 'keys', string>) =>
      benchImport(Number(rounds), Number(keys)),
    );
}
