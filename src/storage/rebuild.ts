/**
 * Makes it safe for a restore or a recovery to replace a data directory's contents. A marker file,
 * `unfinished`, stops any node from starting until the new contents are complete. After a crash,
 * the directory therefore has the old state, the new state, or the marker, in which case the
 * command can be run again.
 */
import { chown, mkdir, readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { diskErrorKind, readFailed, TgError, writeFailed } from '../errors.js';
import type { Member } from '../raft/types.js';
import { missingSpace } from './disk-space.js';
import { exists, lengthOf, syncDirectory } from './files.js';
import { isLocked } from './leveldb/leveldb-database.js';
import { readSealedFile, writeSealedFile } from './sealed-file.js';

export interface Rebuild {
  readonly by: 'restore' | 'recover';
  /** The members that the cluster had before a recovery. */
  readonly members: readonly Member[];
}

/** Extra space for the journal, and for the margin that writing a snapshot requires. */
const spareBytes = 64 * 1024 * 1024;

const markerPath = (dir: string) => path.join(dir, 'unfinished');
/** Matches the files that a node creates, as opposed to any that a user has added. */
const ownFiles =
  /(identity|lease|trust|start-values|(durable|journal|outline)-\d+)(\.new)?|snapshot-\d+-\d+/;
const ownNames = new RegExp(`^(${ownFiles.source}|log|snapshots|changes|undo)$`);

export const databaseNames: readonly string[] = ['log', 'snapshots'];

/** Returns the rebuild that was begun and not completed, or null. */
export async function unfinishedRebuild(dir: string): Promise<Rebuild | null> {
  const found = await stat(markerPath(dir)).catch((error: unknown) => {
    // A device error may affect only the marker, so it must not be taken to mean that there is
    // none. Other errors, such as missing permissions, affect the whole directory, and the caller
    // reports them as soon as it opens a file there.
    if (diskErrorKind(error) === 'device') throw readFailed(markerPath(dir), error);
    return null;
  });
  if (found === null) return null;
  const fields = (await readSealedFile(markerPath(dir))) ?? [];
  const [by, members] = fields as [Rebuild['by'], Rebuild['members']];
  return { by, members };
}

/** @throws TgError UNFINISHED */
export async function refuseUnfinished(dir: string): Promise<void> {
  const unfinished = await unfinishedRebuild(dir);
  if (unfinished === null) return;
  const { by } = unfinished;
  const text = `a ${by === 'restore' ? by : 'recovery'} of ${dir} was interrupted`;
  throw new TgError('UNFINISHED', `${text}: run 'tgcache-node ${by}' again to complete it`);
}

/**
 * Writes the marker, after which no node can start from the directory. Rejects without writing it
 * if the disk doesn't have space for the new state, whose size is `stateBytes`.
 */
export async function beginRebuild(
  dir: string,
  { by, members }: Rebuild,
  stateBytes: number,
): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 }).catch((error: unknown) => {
    throw writeFailed(dir, error);
  });
  // A restore deletes the old state first and can reuse its space. A recovery deletes it last.
  await refuseFullDisk(dir, stateBytes + spareBytes - (by === 'restore' ? await ownBytes(dir) : 0));
  await writeSealedFile(markerPath(dir), [by, members], { sync: true });
}

/** Rejects if the disk has no space for a second copy of the node's data. */
export async function refuseWithoutSpaceForCopy(dir: string): Promise<void> {
  await refuseFullDisk(dir, (await ownBytes(dir)) + spareBytes);
}

async function refuseFullDisk(dir: string, neededBytes: number): Promise<void> {
  const missing = await missingSpace(dir, neededBytes);
  if (missing === null) return;
  throw new TgError('STORAGE_FAILED', `no space left: ${missing}; nothing was changed`);
}

/** Returns the size of the node's files in this directory. */
async function ownBytes(dir: string): Promise<number> {
  let bytes = 0;
  for (const name of await ownContents(dir)) {
    const found = path.join(dir, name);
    const files = (await stat(found)).isDirectory() ? await readdir(found) : [''];
    for (const file of files) bytes += await lengthOf(path.join(found, file));
  }
  return bytes;
}

/** Call it when the new contents are complete and on the disk. */
export async function endRebuild(dir: string): Promise<void> {
  try {
    await rm(markerPath(dir));
    await syncDirectory(dir);
  } catch (error) {
    throw writeFailed(markerPath(dir), error);
  }
}

/** Returns the names of a node's files and databases in this directory, which may not exist. */
export async function ownContents(dir: string): Promise<readonly string[]> {
  try {
    return (await readdir(dir)).filter((name) => ownNames.test(name));
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return [];
    throw readFailed(dir, error);
  }
}

/** @throws TgError DIRECTORY_LOCKED if a node uses the directory. */
export async function refuseRunning(dir: string): Promise<void> {
  const names = await ownContents(dir);
  // Check both databases, because a running node sometimes closes one of them briefly.
  for (const name of databaseNames.filter((each) => names.includes(each))) {
    if (await isLocked(path.join(dir, name))) throw nodeRunningError(dir);
  }
}

export function nodeRunningError(dir: string): TgError {
  return new TgError('DIRECTORY_LOCKED', `another process is using ${dir}: stop the node first`);
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/**
 * Returns the user that the node runs as. A volume may belong to root and give the node access
 * through its group, so in that case the owner of the `log` database is used.
 */
export async function ownerOf(dir: string): Promise<Owner> {
  const [directoryStats, log] = [await stat(dir), path.join(dir, 'log')];
  return directoryStats.uid === 0 && (await exists(log)) ? stat(log) : directoryStats;
}

/**
 * When running as root, changes the owner of the node's files to the node's user. Operators run
 * restores and recoveries as root, and the node couldn't use the resulting files otherwise.
 */
export async function giveToOwner(dir: string, owner?: Owner): Promise<void> {
  if (process.getuid?.() !== 0) return;
  try {
    const { uid, gid } = owner ?? (await ownerOf(dir));
    if (uid === 0) return;
    for (const name of await ownContents(dir)) {
      const found = path.join(dir, name);
      const isFolder = (await stat(found)).isDirectory();
      const files = isFolder ? await readdir(found) : [];
      for (const each of ['', ...files]) await chown(path.join(found, each), uid, gid);
    }
  } catch (error) {
    throw writeFailed(dir, error);
  }
}

/** Deletes the data of the node, and nothing else in the directory. */
export async function deleteContents(dir: string): Promise<void> {
  try {
    for (const name of await ownContents(dir)) {
      await rm(path.join(dir, name), { recursive: true, force: true });
    }
    await syncDirectory(dir);
  } catch (error) {
    throw writeFailed(dir, error);
  }
}
