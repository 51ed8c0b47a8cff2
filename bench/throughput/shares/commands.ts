/** The command line of the benchmarks of processes with equal shares of a core. */
import type { Command } from 'commander';
import { writeJson } from '../../lib/results/report.js';
import { benchShardShares } from './shard-shares.js';
import { benchShares } from './shares.js';

export function addCpuSharesCommands(program: Command): void {
  program
    .command('shares')
    .description('three nodes and redis-server, with the same share of a core for each process')
    .option('--rounds <n>', 'turns; figures are medians (default: 5, with I/O processes 3)')
    .option('--seconds <n>', 'length of each (default: 3, with I/O processes 2)')
    .option('--share <n>', 'share of a core for a process (default: 0.3, with I/O processes 0.12)')
    .option('--io-processes <n>', 'this setting, also compared with nodes without it', '0')
    .option('--shards', 'one, two and four shards beside Valkey Cluster, with a share of 0.1')
    .option('--only <text>', 'loads whose title contains this text', '')
    .option('--baseline <dist>', 'also an earlier build (its `dist`, with node_modules above)')
    .option('--json <file>', 'write all figures')
    .action(async ({ json, only, baseline, ...given }: Record<string, string | undefined>) => {
      if (given.shards !== undefined) {
        const { rounds = 5, seconds = 3, share = 0.1 } = given;
        return benchShardShares(Number(rounds), Number(seconds), Number(share));
      }
      const ioProcesses = Number(given.ioProcesses);
      // With I/O processes there are more loads, and the shares of nine processes must fit.
      const rounds = Number(given.rounds ?? (ioProcesses > 0 ? 3 : 5));
      const seconds = Number(given.seconds ?? (ioProcesses > 0 ? 2 : 3));
      const share = Number(given.share ?? (ioProcesses > 0 ? 0.12 : 0.3));
      const more = { share, ioProcesses, only: only ?? '', baseline: baseline ?? null };
      const report = await benchShares({ rounds, seconds, ...more });
      if (json !== undefined && report !== null) writeJson(json, report);
    });
}
