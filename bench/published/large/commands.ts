/** The command line of the benchmark of large values. */
import path from 'node:path';
import type { Command } from 'commander';
import { preferRedis8 } from '../../lib/peers/redis.js';
import { benchLargeValues, type LargeValuesOptions } from './large-values.js';

const defaultSizes = ['10000', '100000', '1000000', '3000000'];

export function addLargeValuesCommands(program: Command): void {
  program
    .command('large')
    .description('sustained writes of large values on three nodes, compared with Redis (Linux)')
    .option('--bytes <n...>', 'the value sizes', defaultSizes)
    .option('--baseline <dist>', 'another build', (directory) => path.resolve(directory))
    .option('--files', 'also measure `storage files`')
    .option('--no-redis', 'leave Redis out')
    .option('--rounds <n>', 'rounds; results are medians', Number, 3)
    .option('--seconds <n>', 'the length of a round', Number, 20)
    .option('--warm-up <n>', 'seconds of load before each round', Number, 15)
    .action(async (options: LargeValuesOptions & { readonly bytes: readonly string[] }) => {
      preferRedis8();
      for (const bytes of options.bytes) await benchLargeValues(Number(bytes), options);
    });
}
