/**
 * Implements `tgcache-node backup`, which writes the state of a running cluster at one log index to
 * a file or to standard output, and checks such files.
 */

import { progress } from '../src/admin/backup/read-cluster.js';
import { takeBackup } from '../src/admin/backup/take-backup.js';
import type { NodesOptions } from '../src/admin/local-cluster/named-nodes.js';
import { readBackup } from '../src/admin/restore/restore.js';
import { backupAt, isDirectory } from '../src/admin/shard-backup/backup-directory.js';
import { shardNameAt } from '../src/admin/shards/one-shard.js';
import { nodesOf } from './connection-options.js';
import { checkOutputFile, inputOf, outputOf } from './data-files.js';
import { describeState } from './describe-state.js';
import { checkShardBackup } from './shard-backup.js';
import { decimalSize } from './table.js';
import { say, terminal } from './terminal.js';

export async function check(name: string): Promise<void> {
  const file = backupAt(name);
  if (isDirectory(file)) return checkShardBackup(file);
  const input = inputOf(file);
  const { head, digest, machine } = await readBackup(
    input.name,
    input.open(),
    progress('read', say),
  );
  const { index, clusterId, node, version, takenAtMs, bytes } = head;
  const lines = [
    ['taken', `${new Date(takenAtMs).toISOString()} by ${node}, version ${version}`],
    ['cluster', clusterId],
    ['log index', String(index)],
    ['digest', digest],
    ['size', decimalSize(bytes)],
    ...describeState(machine),
  ];
  const width = Math.max(...lines.map(([name]) => name!.length));
  const text = lines.map(([name, value]) => `${name!.padEnd(width)}  ${value}\n`).join('');
  process.stdout.write(`The backup is complete and undamaged.\n${text}`);
}

export async function backup(file: string, options: NodesOptions): Promise<void> {
  await checkOutputFile(file);
  await takeBackup(nodesOf(options), outputOf(file), terminal());
  const shard = await shardNameAt(nodesOf(options));
  if (shard !== null)
    say(
      `This backup only covers shard ${shard}. To back up all shards, use 'tgcache-node ` +
        "shard backup DIR'",
    );
}
