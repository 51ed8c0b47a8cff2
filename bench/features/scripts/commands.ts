/** The command line of the script benchmarks. */
import type { Command } from 'commander';
import { benchRunawayScripts, type RunawayOptions } from './runaway.js';

export function addScriptCommands(program: Command): void {
  program
    .command('runaway')
    .description('how long endless loops over each Lua operator and library function run')
    .option('--only <text>', 'only the expressions that contain this text')
    .option('--seconds <n>', 'fail if a loop takes more CPU time', Number, 4)
    .action((options: RunawayOptions) => benchRunawayScripts(options));
}
