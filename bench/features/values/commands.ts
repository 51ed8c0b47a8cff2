/** The command line of the benchmarks of single operations on values. */
import type { Command } from 'commander';
import { writeJson } from '../../lib/results/report.js';
import { benchBloomFilters } from './bloom-filters.js';
import { benchDocuments } from './documents.js';
import { benchGrowth } from './growth.js';

export function addValuesCommands(program: Command): void {
  program
    .command('growth')
    .description('processor time of operations at one and ten times the size')
    .option('--only <text>', 'operations whose names contain this text', '')
    .option('--json <file>', 'write all figures')
    .action(async ({ only, json }: { only: string; json?: string }) => {
      const rows = await benchGrowth(only);
      if (json !== undefined) writeJson(json, rows);
    });
  program
    .command('json')
    .description('commands on JSON documents of several sizes')
    .action(() => benchDocuments());
  program
    .command('bloom')
    .description('false positives of Bloom filters')
    .action(() => benchBloomFilters());
}
