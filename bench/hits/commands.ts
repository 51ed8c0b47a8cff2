/** The command line of the benchmarks of hit ratios. */
import type { Command } from 'commander';
import { writeJson } from '../lib/results/report.js';
import { benchHits, type HitsOptions } from './hits.js';

export function addHitsCommands(program: Command): void {
  program
    .command('hits')
    .description("hit ratios against Redis' policies at equal capacity")
    .option('--only <text>', 'workloads whose name holds this text')
    .option('--traces <directory>', 'also replay the third-party traces in this directory')
    .option('--policy <name>', 'maxmemory-policy of ours', 'allkeys-tlru')
    .option(
      '--rate <n>',
      'requests per second, which decides what a window of touches holds',
      '10000',
    )
    .option('--live <minutes>', 'also a sample over RESP, against redis-server, paced', '0')
    .option('--json <file>', 'write all figures')
    .action(async (options: HitsOptions & { readonly json?: string }) => {
      const cells = await benchHits(options);
      if (options.json !== undefined) writeJson(options.json, cells);
    });
}
