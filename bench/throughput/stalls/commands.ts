/** The command line of the benchmarks of pauses. */
import type { Command } from 'commander';
import { runCases } from '../../lib/cases.js';
import { benchCompaction } from './compaction.js';
import { benchFlush } from './flush.js';
import { benchLongCommands } from './long-commands.js';
import { benchStalls } from './stalls.js';

export function addPausesCommands(program: Command): void {
  program
    .command('stalls')
    .description(
      'latencies and event loop during snapshots, an expiry storm, a flush and compaction',
    )
    .option('--only <text>', 'snapshots, flushed, compacted, or only its strings or hashes', '')
    .option('--rounds <n>', 'with and without a snapshot in turns', '5')
    .option('--keys <n>', 'keys held during snapshots', '1000000')
    .option('--flushed <n>', 'keys that are flushed', '2000000')
    .option('--megabytes <n>', 'size of the data that is compacted', '1024')
    .option('--nodes <n>', 'nodes that flush or compact', '3')
    .action(
      (given: Record<'only' | 'rounds' | 'keys' | 'flushed' | 'megabytes' | 'nodes', string>) => {
        const size = { megabytes: Number(given.megabytes), nodes: Number(given.nodes) };
        const cases = {
          snapshots: () => benchStalls({ rounds: Number(given.rounds), keys: Number(given.keys) }),
          flushed: () => benchFlush(Number(given.flushed), size.nodes),
          'compacted strings': () => benchCompaction('strings', size),
          'compacted hashes': () => benchCompaction('hashes', size),
        };
        return runCases(cases, given.only);
      },
    );
  program
    .command('long')
    .description('how long clients wait for one command on very many keys or members')
    .option('--rounds <n>', 'times each; figures are medians', '3')
    .option('--only <text>', 'commands whose names contain this text')
    .action(({ rounds, only }: { rounds: string; only?: string }) =>
      benchLongCommands(Number(rounds), only),
    );
}
