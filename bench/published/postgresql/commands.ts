/** The command line of the benchmark of invalidation from PostgreSQL. */
import type { Command } from 'commander';
import { benchCpuTime } from './cpu-time.js';
import { benchDatabase } from './database.js';

export function addDatabaseCommands(program: Command): void {
  program
    .command('postgresql')
    .description('the delay and the cost of invalidation from PostgreSQL')
    .option('--processes <n>', 'processes with a near cache', Number, 40)
    .option('--scale <n>', 'rows of the table, in 100,000', Number, 10)
    .option('--seconds <n>', 'the length of one run of pgbench', Number, 4)
    .action(benchDatabase);
  program
    .command('postgresql-cpu')
    .description('the CPU time that PostgreSQL spends on triggers and proofs')
    .option('--watches <n>', 'watched tables, ten per schema', Number, 3000)
    .option('--baseline <dir>', 'a built checkout of another release, to compare the triggers with')
    .action(benchCpuTime);
}
