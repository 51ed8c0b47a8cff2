/** The command line for the page benchmark. */
import type { Command } from 'commander';
import { benchPage } from './page.js';

export function addPageCommands(program: Command): void {
  program
    .command('page')
    .description(
      'the cache latency of a WordPress page with its own connection, compared with Redis',
    )
    .option('--rounds <n>', 'rounds of 60 pages per server', Number, 10)
    .option('--idle <n>', 'additional idle connections per server', Number, 0)
    .option('--dist <dir>', "measure another build's dist directory")
    .action(benchPage);
}
