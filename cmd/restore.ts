/**
 * Implements `tgcache-node restore`, which creates a data directory from a backup. The node that
 * starts from it forms a new single-node cluster, which others can join. This file also re-exports
 * the code for `cluster start --restore`, so that it can be loaded lazily.
 */

import path from 'node:path';
import { progress } from '../src/admin/backup/read-cluster.js';
import { letOthersJoin } from '../src/admin/local-cluster/cluster-file.js';
import { sizeText } from '../src/admin/operator.js';
import { clusterCommand, ownCommand, quoted } from '../src/admin/own-command.js';
import {
  directoryToRestore,
  hasDataToLose,
  nodeIn,
} from '../src/admin/restore/data-directories.js';
import { readBackup, restoreInto } from '../src/admin/restore/restore.js';
import { backupAt, isDirectory, partFor } from '../src/admin/shard-backup/backup-directory.js';
import { checkEntry, type Manifest, type ShardEntry } from '../src/admin/shard-backup/manifest.js';
import { repairNote } from '../src/admin/shards/one-shard.js';
import { formatHostPort } from '../src/net/host-port.js';
import type { NodeConfig } from '../src/settings/node-config.js';
import { confirm } from './confirm.js';
import { inputOf } from './data-files.js';
import { type OfflineOptions, offlineConfig } from './offline-node.js';
import { say } from './terminal.js';

export { restoreShards, resumeShards } from '../src/admin/local-cluster/restore-shards.js';

export interface RestoreOptions extends OfflineOptions {
  readonly shard?: string;
}

export async function restore(name: string, options: RestoreOptions): Promise<void> {
  const file = backupAt(name);
  const config = await offlineConfig(options);
  // A `shard backup` directory holds a set of backups, and `part` is the one for this node's shard.
  const isSet = isDirectory(file) || options.shard !== undefined;
  const part = isSet ? await partFor(file, options.shard, config.settings.get('shard-name')) : null;
  const { dataDir } = config;
  if (await hasDataToLose(dataDir)) {
    const owner = await nodeIn(dataDir);
    const whose = owner === null ? "a node's data" : `node ${owner}'s data`;
    await confirm(`${dataDir} contains ${whose}. Restoring will delete it.`, options.yes === true);
  }
  // Nothing is deleted until the whole backup has been read and verified.
  const input = inputOf(part === null ? file : path.join(file, part.entry.file));
  const backup = await readBackup(input.name, input.open(), progress('read', say));
  if (part !== null) checkEntry(part.entry, backup.head.index, backup.digest);
  const address = formatHostPort(config.peerAdvertise);
  const pausedLinks = await restoreInto(directoryToRestore(config), backup, address);
  const { index, takenAtMs, bytes } = backup.head;
  const time = new Date(takenAtMs).toISOString();
  say(`Restored the backup from ${time} to ${dataDir} (${sizeText(bytes)}, log index ${index})`);
  say(nextSteps(config, options.config));
  if (part !== null) say(afterAllNote(part.manifest, part.entry));
  else if (backup.machine.shards.state !== null) say(repairNote);
  if (pausedLinks.length > 0) {
    say(
      `The links from ${pausedLinks.join(', ')} are paused. If this cluster replaces the ` +
        `old one, run \`${ownCommand()} link resume NAME\` for each link`,
    );
  }
}

/** Tells the operator which repair to run after all lost shards have been restored. */
function afterAllNote({ shards }: Manifest, { name }: ShardEntry): string {
  const others = shards.filter((shard) => shard.name !== name).map((shard) => shard.name);
  const via =
    others.length === 0 ? '' : ` --via ${others.map((other) => `NODE-OF-${other}`).join(' ')}`;
  return (
    `This is shard ${name}. It won't serve any keys until all lost shards are running again ` +
    `and you run:\n  ${ownCommand()} shard repair --connect NODE-OF-${name}${via}`
  );
}

/**
 * Returns instructions for starting and growing the new cluster. If the node belongs to a local
 * cluster, this also updates its cluster file so that the `cluster` commands keep working.
 */
export function nextSteps(
  { id, dataDir }: Pick<NodeConfig, 'id' | 'dataDir'>,
  file?: string,
): string {
  const dir = letOthersJoin(dataDir);
  if (dir !== null) {
    return (
      `${id} is now a new single-node cluster. Start it, and then add nodes with empty ` +
      `directories:\n  ${clusterCommand(dir, 'restart', id)}\n  ` +
      `${clusterCommand(dir, 'scale', '3')}`
    );
  }
  const config = file === undefined ? '' : ` --config ${quoted(file)}`;
  const start = `${ownCommand()} start${config} --id ${id} --data-dir ${quoted(dataDir)}`;
  return (
    `${id} is now a new single-node cluster. Start it with its usual options:\n  ${start} ` +
    '...\nThen start the other nodes with empty directories, and replace their ' +
    "--initial-cluster with --join HOST:PEERPORT, using this node's peer address"
  );
}
