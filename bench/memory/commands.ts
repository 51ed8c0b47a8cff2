/** The command line of the benchmarks of memory. */
import { type Command, Option } from 'commander';
import { runCases } from '../lib/cases.js';
import { benchChangingSizes } from './changing-sizes.js';
import { benchClientMemory, type ClientMemoryOptions } from './clients/client-memory.js';
import { rows as clientRows } from './clients/rows.js';
import { layouts } from './clients/servers.js';
import { benchMemory } from './memory.js';

interface Options extends ClientMemoryOptions {
  readonly only: string;
  readonly more?: true;
  readonly build?: string;
  readonly megabytes: string;
}

export function addMemoryCommands(program: Command): void {
  const someOf = (flags: string, text: string, all: readonly string[]) =>
    new Option(flags, text).choices(all).default(all, 'all');
  const rowNames = clientRows.map(({ name }) => name);
  program
    .command('memory')
    .description(
      'resident memory per key, with changing sizes and for clients, against redis-server',
    )
    .option('--only <text>', 'keys, sizes or clients', '')
    .option('--more', 'also with 10,000,000 keys')
    .option('--build <dist>', 'measure the keys with another build')
    .option('--megabytes <n>', 'maxmemory while sizes change', '100')
    .addOption(someOf('--rows <name...>', 'what the clients do', rowNames))
    .addOption(someOf('--layouts <name...>', 'where the clients are', layouts))
    .option('--io-processes <n...>', 'values of this setting for the clients', ['0', '2'])
    .option('--factors <n...>', 'multiples of the number of clients', ['1', '10'])
    .option('--limit <MiB>', 'memory-limit for the clients, with maxmemory auto', Number)
    .option('--seconds <n>', 'for how long clients write, or read slowly', '10')
    .option('--set <setting...>', 'NAME=VALUE for the nodes of the clients', [])
    .action((given: Options) => {
      const { only, more, build, megabytes } = given;
      const cases = {
        keys: () => benchMemory(more === true ? [1_000_000, 10_000_000] : [1_000_000], build),
        sizes: () => benchChangingSizes(Number(megabytes)),
        clients: () => benchClientMemory(given),
      };
      return runCases(cases, only);
    });
}
