/** The command line of the benchmarks of the client library. */
import type { Command } from 'commander';
import { benchCompression } from './compression.js';
import { benchNear } from './near-reads.js';
import { benchReplica } from './replicas.js';

export function addClientCommands(program: Command): void {
  program
    .command('near')
    .description('reads from the memory of an application, compared with other libraries')
    .option('--rounds <n>', 'turns; figures are medians', '7')
    .option('--keys <n>', 'keys held', '10000')
    .action(({ rounds, keys }: { rounds: string; keys: string }) =>
      benchNear(Number(rounds), Number(keys)),
    );
  program
    .command('compression')
    .description('what codecs.compressed saves and costs')
    .argument('<folders...>', 'folders with .json and .html files, such as node_modules')
    .option('--level <n>', 'the level of zlib', Number)
    .action(benchCompression);
  program
    .command('replica')
    .description('until an application holds all keys, and until it knows of a change')
    .option('--keys <n>', 'keys held', '1000000')
    .action(({ keys }: { keys: string }) => benchReplica(Number(keys)));
}
