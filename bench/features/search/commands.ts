/** The command line of the benchmarks of search. */
import type { Command } from 'commander';
import { benchSearch } from './search.js';

export function addSearchCommands(program: Command): void {
  program
    .command('search')
    .description('processor time, memory and longest work of search')
    .option('--only <pattern>', '384, 1536, JSON, texts, million, huge, HNSW or maxmemory', '')
    .option('--rounds <n>', 'turns; figures are medians', Number, 5)
    .option('--megabytes <n>', 'maxmemory while the peak is measured', Number, 256)
    .option('--modules <file...>', 'compare with a redis-server that loads these: search and JSON')
    .action(benchSearch);
}
