/** The command line of the benchmarks of shards. */
import type { Command } from 'commander';
import { benchMoves } from './slot-moves.js';

export function addShardsCommands(program: Command): void {
  program
    .command('moves')
    .description('slots move between shards while clients write, compared with Valkey Cluster')
    .option('--rounds <n>', 'moves of each; times are medians', Number, 3)
    .option('--only <text>', 'rows whose name contains this text', '')
    .action(({ rounds, only }: { rounds: number; only: string }) => benchMoves(rounds, only));
}
