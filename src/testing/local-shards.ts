/** Makes shards of local clusters, with the commands that an operator uses. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { environment, program } from './local-node.js';

/** `urls` has a node of each cluster, and `flags` are the options for TLS. */
export async function formShards(urls: readonly string[], flags: readonly string[]): Promise<void> {
  const [first, ...others] = urls;
  const options = { env: environment(), windowsHide: true };
  for (const words of [['enable'], ...others.map((url) => ['add', url]), ['rebalance']]) {
    const command = [program, 'shard', ...words, '--connect', first!, ...flags];
    await promisify(execFile)(process.execPath, command, options);
  }
}
