/** Creates and reads the directory of a `shard backup`: one file per shard, and a manifest. */
import { createReadStream, existsSync, statSync } from 'node:fs';
import { mkdir, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import path from 'node:path';
import { writeFailed } from '../../errors.js';
import { BackupReader } from '../../storage/backup-format.js';
import { progress } from '../backup/read-cluster.js';
import { CommandError } from '../command-error.js';
import type { Operator, Output } from '../operator.js';
import { checkEntry, type Manifest, manifestName, parseManifest } from './manifest.js';
import type { OutputDirectory } from './take-shard-backup.js';

export function isDirectory(name: string): boolean {
  return name !== '-' && existsSync(name) && statSync(name).isDirectory();
}

/**
 * The example script examples/rclone/tgcache-backup also puts an unsharded cluster's backup in a
 * directory. If `name` is such a directory, returns the backup file in it. Otherwise, returns
 * `name`.
 */
export function backupAt(name: string): string {
  if (!isDirectory(name) || existsSync(path.join(name, 'manifest.json'))) return name;
  const files = ['tgcache.backup', 'tgcache.backup.gz'].map((file) => path.join(name, file));
  return files.find(existsSync) ?? name;
}

/** Creates the directory, unless it exists and is empty. Returns whether it is new. */
export async function prepareDirectory(dir: string): Promise<boolean> {
  if (!existsSync(dir)) {
    await mkdir(dir, { mode: 0o700 }).catch((error: NodeJS.ErrnoException) => {
      const why = error.code === 'ENOENT' ? 'its parent directory does not exist' : error.message;
      throw new CommandError(`${dir} cannot be created: ${why}`, 2);
    });
    return true;
  }
  if (isDirectory(dir) && (await readdir(dir)).length === 0) return false;
  throw new CommandError(
    `${dir} already exists and is not an empty directory: choose another name`,
    2,
  );
}

export function outputDirectory(dir: string, outputOf: (file: string) => Output): OutputDirectory {
  return {
    whileClaimed: (write) => whileClaimed(dir, write),
    output: (file) => outputOf(path.join(dir, file)),
    remove: (file) => rm(path.join(dir, file), { force: true }),
  };
}

/** Runs `write` under a lock file, because another command may have chosen the same directory. */
async function whileClaimed<Result>(dir: string, write: () => Promise<Result>) {
  const mark = path.join(dir, `${manifestName}.lock`);
  const taken = new CommandError(`something else is writing to ${dir}: choose another name`);
  await writeFile(mark, '', { flag: 'wx' }).catch((error: NodeJS.ErrnoException) => {
    throw error.code === 'EEXIST' ? taken : writeFailed(mark, error);
  });
  try {
    if ((await readdir(dir)).length > 1) throw taken;
    return await write();
  } finally {
    await rm(mark, { force: true });
  }
}

/** Reads the manifest, and checks that the file for `shard`, or for every shard, exists. */
export async function readManifest(dir: string, shard?: string): Promise<Manifest> {
  if (!isDirectory(dir)) throw new CommandError(`${dir} is not a 'shard backup' directory`, 2);
  const name = path.join(dir, manifestName);
  if (!existsSync(name)) {
    throw new CommandError(`${dir} is not a complete shard backup: ${manifestName} is missing`);
  }
  const manifest = parseManifest(name, await readFile(name, 'utf8'));
  const missing = manifest.shards
    .filter(({ name, file }) => (shard ?? name) === name && !existsSync(path.join(dir, file)))
    .map(({ file }) => file);
  if (missing.length === 0) return manifest;
  throw new CommandError(`${dir} is incomplete: it is missing ${missing.join(', ')}`);
}

/**
 * Selects the shard's backup that a node should restore. `asked` is the shard from the command
 * line, and `own` is the node's `shard-name` setting. `means` is how errors tell the operator to
 * choose a shard.
 */
export async function partFor(
  dir: string,
  asked: string | undefined,
  own: string,
  means = '--shard or shard-name',
) {
  const wanted = asked ?? own;
  const manifest = await readManifest(dir, wanted);
  if (own !== '' && wanted !== own) {
    throw new CommandError(
      `this node has shard-name ${own}, so it cannot be the shard ${wanted}`,
      2,
    );
  }
  const entry = manifest.shards.find(({ name }) => name === wanted);
  if (entry !== undefined) return { manifest, entry };
  const names = manifest.shards.map(({ name }) => name).join(', ');
  const what = wanted === '' ? 'several shards' : `no shard called ${wanted}`;
  throw new CommandError(`${dir} has ${what}: choose one of ${names} with ${means}`, 2);
}

/** Verifies every shard's backup in full, without loading it into memory. */
export async function checkFiles(dir: string, manifest: Manifest, say: Operator['say']) {
  for (const entry of manifest.shards) {
    const file = path.join(dir, entry.file);
    const reader = new BackupReader(file, createReadStream(file, { highWaterMark: 1024 * 1024 }));
    const head = await reader.head();
    const report = progress(`${entry.name}: checked`, say);
    for await (const _ of reader.chunks()) report(head, reader.position);
    checkEntry(entry, head.index, reader.digest);
  }
}
