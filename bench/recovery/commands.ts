/** The command line of the benchmarks of failovers and starts. */

import type { Command } from 'commander';
import { benchFailover } from './failover.js';
import { benchFullCache } from './full-cache.js';
import { benchRestart } from './restart.js';
import { benchSickLeaders } from './sick-leader.js';

export function addRecoveryCommands(program: Command): void {
  program
    .command('failover')
    .description('from the fault of a leader to the next acknowledged write')
    .option('--rounds <n>', 'times per kind of fault', '20')
    .option('--only <text>', 'faults whose name holds this text', '')
    .option('--sick-rounds <n>', 'times per kind of sick leader', Number, 1)
    .action(async (options: { rounds: string; sickRounds: number; only: string }) => {
      await benchFailover(Number(options.rounds), options.only);
      await benchSickLeaders(options.sickRounds, options.only);
    });
  program
    .command('restart')
    .description('all nodes killed at once: until they serve again')
    .option('--keys <n>', 'keys held', '1000000')
    .action(({ keys }: { keys: string }) => benchRestart(Number(keys)));
  program
    .command('full-cache')
    .description('a full cache of gigabytes: CPU time, disk writes and starts, beside redis-server')
    .option('--megabytes <n>', 'maxmemory', Number, 2000)
    .option('--bytes <n>', 'size of the values', Number, 1000)
    .option('--rounds <n>', 'runs of each; figures are medians', Number, 1)
    .option('--baseline <dist>', 'also an earlier build (its `dist`, with node_modules above)')
    .option('--no-redis', 'leave redis-server out')
    .action(benchFullCache);
}
