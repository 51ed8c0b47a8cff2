/** The command line for the TLS benchmark. */
import type { Command } from 'commander';
import { benchTls } from './tls.js';

export function addTlsCommands(program: Command): void {
  program
    .command('tls')
    .description('how much of their rate tgcache and Redis keep with TLS')
    .option('--all', 'also measure the other interfaces, transfers and reconnecting clients')
    .option('--only <text...>', 'workloads whose title contains one of these texts')
    .option('--rounds <n>', 'turns; figures are medians', Number, 7)
    .option('--seconds <n>', 'length of each', Number, 2)
    .option('--warm-up <n>', 'seconds of each workload before a cluster is measured', Number, 6)
    .option('--baseline <dist>', "also measure another build's dist directory")
    .action(benchTls);
}
