/** Implements `cluster start --restore`, which starts the shards of a backup on this machine. */
import { randomBytes } from 'node:crypto';
import { createReadStream, existsSync, rmSync } from 'node:fs';
import path from 'node:path';
import { formatHostPort } from '../../net/host-port.js';
import { isSettingName } from '../../settings/known-names.js';
import { Settings } from '../../settings/settings.js';
import { gatherSettings } from '../../settings/sources.js';
import { progress } from '../backup/read-cluster.js';
import { CommandError } from '../command-error.js';
import { clusterCommand } from '../own-command.js';
import { directoryToRestore, hasDataToLose } from '../restore/data-directories.js';
import { readBackup, replaceShardKey, restoreInto } from '../restore/restore.js';
import { readManifest } from '../shard-backup/backup-directory.js';
import { checkEntry } from '../shard-backup/manifest.js';
import { repairShards } from '../shards/repair.js';
import { oldUsersText } from '../shards/sharing.js';
import { readClusterFile } from './cluster-file.js';
import type { LocalCluster } from './local-cluster.js';
import { localShardsMax, prepareShards, type ShardsOptions, wipeShards } from './local-shards.js';
import { readShardsFile, shardsFileIn } from './shards-file.js';

type Say = (line: string) => void;

/** Creates a cluster per shard, and restores the backup into its first node. Others join later. */
export async function restoreShards(
  directory: string,
  options: ShardsOptions,
  say: Say,
): Promise<LocalCluster[]> {
  const { shards, takenAt } = await readManifest(directory);
  const names = shards.map(({ name }) => name);
  checkTarget(options, names);
  const hadCertificates = existsSync(path.join(options.dir, 'tls'));
  const clusters = (await prepareShards(options, say, names))!;
  // Data directories may exist without a cluster.json, and we must not overwrite or delete them.
  await refuseOldData(options.dir, clusters);
  const key = randomBytes(32).toString('hex');
  try {
    for (const [nth, entry] of shards.entries()) {
      const cluster = clusters[nth]!;
      cluster.update(() => ({ hasGrown: true }));
      const file = path.join(directory, entry.file);
      const backup = await readBackup(file, createReadStream(file), progress('read', cluster.say));
      checkEntry(entry, backup.head.index, backup.digest);
      replaceShardKey(backup, key);
      const { id, dataDir, peer } = cluster.locations[0]!;
      const given = gatherSettings(cluster.file.set, cluster.file.config);
      const settings = new Settings(given.filter(({ name }) => isSettingName(name)));
      await restoreInto(
        directoryToRestore({ id, dataDir, settings }),
        backup,
        formatHostPort(peer),
      );
    }
  } catch (error) {
    for (const cluster of clusters) cluster.wipe();
    wipeShards(options.dir, hadCertificates);
    throw error;
  }
  say(`Restored the keys, users and settings of ${names.join(', ')} as of ${takenAt}`);
  return clusters;
}

/** Throws CommandError unless the shards can be created without replacing anything. */
function checkTarget({ dir, shards, shared }: ShardsOptions, names: readonly string[]) {
  if (readClusterFile(dir) !== null || readShardsFile(dir) !== null) {
    throw new CommandError(
      `${dir} contains a cluster: choose another --dir and --base-port, or delete it with ` +
        `${clusterCommand(dir, 'stop', '--wipe')}`,
      2,
    );
  }
  if ((shards ?? names.length) !== names.length) {
    throw new CommandError(`the backup has ${names.length} shards: omit --shards`, 2);
  }
  if (shared) throw new CommandError('the backup determines what is shared: omit --shared', 2);
  if (names.length > localShardsMax) {
    throw new CommandError(`the backup has more than ${localShardsMax} shards: use 'restore'`, 2);
  }
}

async function refuseOldData(dir: string, clusters: readonly LocalCluster[]): Promise<void> {
  for (const { dataDir } of clusters.flatMap(({ locations }) => locations)) {
    if (!(await hasDataToLose(dataDir))) continue;
    for (const cluster of clusters) cluster.discard();
    rmSync(shardsFileIn(dir));
    throw new CommandError(
      `${dataDir} contains a node's data: delete it, or choose another --dir`,
      2,
    );
  }
}

/** Runs the repair that lets restored shards serve. Call it once their nodes are running. */
export async function resumeShards(clusters: readonly LocalCluster[], say: Say): Promise<void> {
  const via = clusters.map(({ locations }) => formatHostPort(locations[0]!.client));
  await repairShards(clusters[0]!.nodes, { lost: [], via, isIsolated: true }, (shards) => {
    if (shards.some(({ hasOldUsers }) => hasOldUsers)) say(oldUsersText);
  });
  for (const cluster of clusters) {
    for (const location of cluster.locations.slice(1))
      await cluster.becomeCaughtUp(location, { isNew: true });
  }
}
