/**
 * Names scheduled backups, and finds the ones that a node wrote for its current cluster. Nodes and
 * clusters may share a directory, and a node that loses its data comes back in a new cluster, whose
 * empty backups must not replace the old ones.
 */
import { createReadStream } from 'node:fs';
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { BackupReader } from '../../storage/backup-format.js';

export interface BackupOwner {
  readonly nodeId: string;
  readonly clusterId: string;
}

export interface StoredBackup {
  readonly file: string;
  readonly takenAtMs: number;
}

/** Both lists start with the oldest file. */
export interface OwnBackups {
  readonly complete: readonly StoredBackup[];
  /** The files that a crash left incomplete. */
  readonly partial: readonly StoredBackup[];
}

/** Matches what follows the node's ID. Releases up to 0.14.0 left out the cluster's ID. */
const nameEnd = /^(\d{4}-\d\d-\d\d)T(\d\d)-(\d\d)-(\d\d)Z(?:-(\w+))?\.backup(\.\d+\.part)?$/;

const shortId = (clusterId: string): string => clusterId.slice(0, 8);

/** The time comes before the cluster's ID, so that sorting a node's files by name sorts by age. */
export function backupName({ nodeId, clusterId }: BackupOwner, takenAtMs: number): string {
  // Some systems don't allow colons in file names.
  const time = new Date(takenAtMs).toISOString().slice(0, 19).replaceAll(':', '-');
  return `tgcache-${nodeId}-${time}Z-${shortId(clusterId)}.backup`;
}

export async function ownBackups(
  dir: string,
  { nodeId, clusterId }: BackupOwner,
): Promise<OwnBackups> {
  const prefix = `tgcache-${nodeId}-`;
  const complete: StoredBackup[] = [];
  const partial: StoredBackup[] = [];
  for (const name of (await readdir(dir)).sort()) {
    const match = name.startsWith(prefix) ? nameEnd.exec(name.slice(prefix.length)) : null;
    if (match === null) continue;
    const [, day, hour, minute, second, id, partialEnd] = match;
    const file = path.join(dir, name);
    const isOwn =
      id === undefined ? (await clusterIdIn(file)) === clusterId : id === shortId(clusterId);
    if (!isOwn) continue;
    const takenAtMs = Date.parse(`${day}T${hour}:${minute}:${second}Z`);
    (partialEnd === undefined ? complete : partial).push({ file, takenAtMs });
  }
  return { complete, partial };
}

/**
 * Returns null if the file's header can't be read. Such a file may belong to anyone, so it must
 * neither be deleted nor prevent new backups.
 */
async function clusterIdIn(file: string): Promise<string | null> {
  const stream = createReadStream(file, { highWaterMark: 1024 });
  try {
    return (await new BackupReader(file, stream).head()).clusterId;
  } catch {
    return null;
  } finally {
    stream.destroy();
  }
}
