/** Joins local clusters into a sharded one, with the same commands that an operator would use. */
import { runCommand } from './node-command.js';

/** `urls` contains one node from each cluster, and `flags` are the TLS options. */
export async function formShards(urls: readonly string[], flags: readonly string[]): Promise<void> {
  const [first, ...others] = urls;
  for (const words of [['enable'], ...others.map((url) => ['add', url]), ['rebalance']]) {
    await runCommand(['shard', ...words, '--connect', first!, ...flags]);
  }
}
