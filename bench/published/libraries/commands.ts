/** The command line of the benchmarks of jobs, rate limits and sessions. */
import { tmpdir } from 'node:os';
import path from 'node:path';
import { type Command, Option } from 'commander';
import { preferRedis8 } from '../../lib/peers/redis.js';
import { benchLibraries, type LibrariesOptions } from './libraries.js';
import { benchReplay, type ReplayOptions } from './replay.js';
import { type Workload, workloads } from './workloads.js';

interface Selection {
  readonly only: readonly string[];
}

const selected = ({ only }: Selection): Workload[] =>
  workloads.filter(({ name }) => only.includes(name));

export function addLibrariesCommands(program: Command): void {
  const names = workloads.map(({ name }) => name);
  const only = new Option('--only <name...>', 'the workloads').choices(names).default(names);
  const baseline = new Option(
    '--baseline <dist>',
    'another build (its `dist`, with node_modules above)',
  ).argParser((directory) => path.resolve(directory));
  program
    .command('libraries')
    .description('jobs, rate limits and sessions on three nodes, compared with Redis')
    .addOption(only)
    .addOption(baseline)
    .option('--no-redis', 'leave Redis out')
    .option('--rounds <n>', 'rounds; results are medians', Number, 5)
    .option('--seconds <n>', 'the length of a round', Number, 3)
    .option('--warm-up <n>', 'seconds of load before a cluster is measured', Number, 20)
    .action(async (options: LibrariesOptions & Selection) => {
      preferRedis8();
      for (const workload of selected(options)) await benchLibraries(workload, options);
    });
  program
    .command('replay')
    .description("the state machine's cost for the log entries of the same workloads")
    .addOption(only)
    .addOption(baseline)
    .option('--rounds <n>', 'rounds; results are medians', Number, 5)
    .option('--passes <n>', 'how often each process replays the recording', Number)
    .option('--recordings <dir>', 'where to keep them', path.join(tmpdir(), 'tgcache-recordings'))
    .option('--profile <dir>', "write this build's CPU profiles there")
    .action(async (options: ReplayOptions & Selection) => {
      for (const workload of selected(options)) await benchReplay(workload, options);
    });
}
