/** The command line of the benchmarks of the headline. */
import { type Command, Option } from 'commander';
import { benchHeadline, headlineParts } from './headline.js';

export function addHeadlineCommands(program: Command): void {
  program
    .command('headline')
    .description('an application, rates and failovers beside Redis and etcd, for the manual')
    .addOption(
      new Option('--only <parts...>', 'what to measure; rates include the failovers')
        .choices(headlineParts)
        .default(headlineParts, 'all'),
    )
    .option('--rounds <n>', 'turns for each rate; figures are medians', Number, 5)
    .option('--seconds <n>', 'length of each', Number, 1.5)
    .option('--failovers <n>', 'runs for each fault and system', Number, 3)
    .option('--trace <file>', 'the trace of the application; by default one is generated')
    .action(benchHeadline);
}
