/** The command line of the benchmarks of single operations on values. */
import type { Command } from 'commander';
import { benchBloomFilters } from './bloom-filters.js';
import { benchDocuments } from './documents.js';

export function addValuesCommands(program: Command): void {
  program
    .command('json')
    .description('commands on JSON documents of several sizes')
    .action(() => benchDocuments());
  program
    .command('bloom')
    .description('false positives of Bloom filters')
    .action(() => benchBloomFilters());
}
