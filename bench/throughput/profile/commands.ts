/** The command line of the benchmarks of where the time goes. */
import type { Command } from 'commander';
import { benchProfile } from './profile.js';

export function addProfileCommands(program: Command): void {
  program
    .command('profile')
    .description('where the time of a command goes, on the leader and on a follower')
    .option('--load <name>', 'SET, GET, 90/10, INCR, MSET10', 'SET')
    .option('--pipeline <n>', 'commands on their way per connection', '16')
    .option('--connections <n>', 'connections', '50')
    .option('--seconds <n>', 'length of the load', '5')
    .option('--top <n>', 'functions to print', '30')
    .option('--out <dir>', 'where profiles are kept', 'bench-profiles')
    .option('--set <setting...>', 'NAME=VALUE for the nodes', [])
    .action(benchProfile);
}
