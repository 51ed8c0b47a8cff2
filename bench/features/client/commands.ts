/** The command line of the benchmarks of the client library. */
import type { Command } from 'commander';
import { benchCompression } from './compression.js';

export function addClientCommands(program: Command): void {
  program
    .command('compression')
    .description('what codecs.compressed saves and costs')
    .argument('<folders...>', 'folders with .json and .html files, such as node_modules')
    .option('--level <n>', 'the level of zlib', Number)
    .action(benchCompression);
}
