/**
 * Replaces the contents of a data directory by a restore or a recovery. A mark in the directory
 * makes every start refuse it until the new contents are complete. So after a crash the directory
 * has either its old state, or the new one, or the mark, and then the command can be repeated.
 */
import { chown, mkdir, readdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { readFailed, TgError, writeFailed } from '../errors.js';
import type { Member } from '../raft/types.js';
import { missingSpace } from './disk-space.js';
import { exists, lengthOf, syncDirectory } from './files.js';
import { isLocked } from './leveldb-database.js';
import { readSealedFile, writeSealedFile } from './sealed-file.js';

export interface Rebuild {
  readonly by: 'restore' | 'recover';
  /** The members that the cluster had before a recovery. */
  readonly members: readonly Member[];
}

/** For the journal, and what each snapshot leaves free. */
const spareBytes = 64 * 1024 * 1024;

const markOf = (dir: string) => path.join(dir, 'unfinished');
/** The names of all files and databases of a node, without those that users add. */
const ownFiles = /(identity|lease|trust|(durable|journal|outline)-\d+)(\.new)?|snapshot-\d+-\d+/;
const ownNames = new RegExp(`^(${ownFiles.source}|log|snapshots|changes|undo)$`);

export const databaseNames: readonly string[] = ['log', 'snapshots'];

/** Returns the rebuild that was begun and not completed, or null. */
export async function unfinishedRebuild(dir: string): Promise<Rebuild | null> {
  const found = await stat(markOf(dir)).catch(() => null);
  if (found === null) return null;
  const fields = (await readSealedFile(markOf(dir))) ?? [];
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
 * Resolves when no start can use the directory any more. Rejects before that if the disk has no
 * space for the new state, which takes `stateBytes`.
 */
export async function beginRebuild(
  dir: string,
  { by, members }: Rebuild,
  stateBytes: number,
): Promise<void> {
  await mkdir(dir, { recursive: true, mode: 0o700 }).catch((error: unknown) => {
    throw writeFailed(dir, error);
  });
  // A restore deletes the old state first, a recovery afterwards.
  await refuseFullDisk(dir, stateBytes + spareBytes - (by === 'restore' ? await ownBytes(dir) : 0));
  await writeSealedFile(markOf(dir), [by, members], true);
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
    await rm(markOf(dir));
    await syncDirectory(dir);
  } catch (error) {
    throw writeFailed(markOf(dir), error);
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
  // A node sometimes closes one of its databases for a moment.
  for (const name of databaseNames.filter((each) => names.includes(each))) {
    if (await isLocked(path.join(dir, name))) throw nodeRuns(dir);
  }
}

export function nodeRuns(dir: string): TgError {
  return new TgError('DIRECTORY_LOCKED', `another process is using ${dir}: stop the node first`);
}

export interface Owner {
  readonly uid: number;
  readonly gid: number;
}

/** Returns the user of the node. A volume may belong to root, and let it write as a group. */
export async function ownerOf(dir: string): Promise<Owner> {
  const [own, log] = [await stat(dir), path.join(dir, 'log')];
  return own.uid === 0 && (await exists(log)) ? stat(log) : own;
}

/**
 * Gives the files of the node to its user. Operators run these commands as root, and the node could
 * not use what root has written.
 */
export async function giveToOwner(dir: string, known?: Owner): Promise<void> {
  if (process.getuid?.() !== 0) return;
  try {
    const { uid, gid } = known ?? (await ownerOf(dir));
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
