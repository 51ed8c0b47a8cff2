/** The command line of the benchmarks of links and imports. */
import type { Command } from 'commander';
import { benchImport } from './import.js';
import { benchLinks } from './links.js';

export function addFeaturesCommands(program: Command): void {
  program
    .command('links')
    .description('what a link costs the cluster that it copies from, and how late changes arrive')
    .option('--rounds <n>', 'turns; figures are medians', '5')
    .option('--seconds <n>', 'length of each', '1')
    .option('--changes <n>', 'changes whose delay is measured', '1000')
    .action(({ rounds, seconds, changes }: Record<'rounds' | 'seconds' | 'changes', string>) =>
      benchLinks({ rounds: Number(rounds), seconds: Number(seconds), changes: Number(changes) }),
    );
  program
    .command('import')
    .description('keys a second from a file and a server, compared with SCAN, DUMP and RESTORE')
    .option('--rounds <n>', 'times each; figures are medians', '3')
    .option('--keys <n>', 'keys in the file', '200000')
    .action(({ rounds, keys }: Record<'rounds' | 'keys', string>) =>
      benchImport(Number(rounds), Number(keys)),
    );
}
