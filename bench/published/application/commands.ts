/** The command line of the benchmark of an application. */
import { type Command, InvalidArgumentError, Option } from 'commander';
import { applicationDefaults, benchApplication } from './application.js';

function parseCount(text: string): number {
  if (/^[1-9]\d*$/.test(text)) return Number(text);
  throw new InvalidArgumentError('It must be an integer of at least 1.');
}

export function addApplicationCommands(program: Command): void {
  const { ways, instances, rate, rounds } = applicationDefaults;
  program
    .command('application')
    .description('waits and stale reads of an application that caches rows, beside Redis')
    .addOption(
      new Option('--ways <names...>', 'what to compare').choices(ways).default(ways, 'all'),
    )
    .option('--instances <n>', 'instances of the application', parseCount, instances)
    .option('--rate <n>', 'requests a second', parseCount, rate)
    .option('--rounds <n>', 'turns for each way; figures are medians', parseCount, rounds)
    .option('--requests <n>', 'length of the trace, whose first fifth fills the caches', parseCount)
    .option('--trace <file>', 'a cache2k trace, or one key per line (default: a generated trace)')
    .option('--write', 'write these tables into the manual, and keep its other figures')
    .action(benchApplication);
}
