/** The command line of the benchmarks of failovers and starts. */

import type { Command } from 'commander';
import { benchFailover } from './failover.js';
import { benchFullCache } from './full-cache.js';
import { benchOverload } from './overload.js';
import { benchRestart } from './restart.js';
import { benchSickLeaders } from './sick-leader.js';
import { benchSteady } from './steady.js';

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
    .command('steady')
    .description('a full load with snapshots: fails if the leader changes')
    .option('--minutes <n>', 'duration', Number, 10)
    .option('--disk-ms <n>', 'delay of each synced write at all nodes', Number, 0)
    .action(benchSteady);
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
  program
    .command('overload')
    .description('a pause of 12 s, with clients that reconnect after 2 s: until all are served')
    .option('--clients <n>', 'connections', Number, 1000)
    .option('--pipeline <n>', 'SETs that each sends at once', Number, 1)
    .option('--nodes <n>', 'size of the cluster', Number, 3)
    .option('--share <part>', 'limit each server to this part of a core', Number)
    .option('--tls', 'connect with TLS')
    .option('--baseline <dist>', 'also an earlier build (its `dist`, with node_modules above)')
    .option('--no-redis', 'leave redis-server out')
    .action(benchOverload);
}
