/** Makes shards of local clusters, with the commands that an operator uses. */
import { runCommand } from './node-command.js';

/** `urls` has a node of each cluster, and `flags` are the options for TLS. */
export async function formShards(urls: readonly string[], flags: readonly string[]): Promise<void> {
  const [first, ...others] = urls;
  for (const words of [['enable'], ...others.map((url) => ['add', url]), ['rebalance']]) {
    await runCommand(['shard', ...words, '--connect', first!, ...flags]);
  }
}
