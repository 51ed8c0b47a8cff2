/** The command line of the benchmarks of the floor. */
import type { Command } from 'commander';
import { benchFloor } from './floor.js';

export function addFloorCommands(program: Command): void {
  program
    .command('floor')
    .description('SETs beside three processes that do only what a replicated, synced SET needs')
    .option('--rounds <n>', 'turns; figures are medians', Number, 9)
    .option('--seconds <n>', 'length of each', Number, 1)
    .option('--only <text>', 'rows whose title contains this text', '')
    .option('--steps', 'also the floor with more and more parts of a node')
    .option('--baseline <dist>', 'also an earlier build (its `dist`, with node_modules above)')
    .action(benchFloor);
}
