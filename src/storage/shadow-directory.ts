/**
 * Creates a temporary stand-in for a data directory, for tools that only read it. Even for reading,
 * LevelDB and the stores create some files and open others for writing. The stand-in consists of
 * links and copies, so the real directory needs neither write access nor free space.
 */
import { constants, rmSync } from 'node:fs';
import {
  access,
  chmod,
  copyFile,
  mkdir,
  mkdtemp,
  open,
  readdir,
  rm,
  symlink,
} from 'node:fs/promises';
import { createRequire } from 'node:module';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { readFailed, TgError } from '../errors.js';
import { exists } from './files.js';
import { isLocked, isOpenHere } from './leveldb/leveldb-database.js';
import { databaseNames, nodeRunningError, ownContents, refuseUnfinished } from './rebuild.js';

/** Matches LevelDB's data files. It never writes to an existing one, so they are safe to link. */
const databaseFiles = /^(MANIFEST-\d+|\d+\.(ldb|sst|log))$/;
/** The command of lockf(3) that only tests a lock. */
const F_TEST = 3;
const endingSignals = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/**
 * Calls `read` with the stand-in's path. If the real `LOCK` files are writable, opening the
 * stand-in's databases locks the real ones too.
 *
 * @throws TgError DIRECTORY_LOCKED if the node is running, or starts in the meantime.
 */
export async function withShadow(
  dir: string,
  read: (shadow: string) => Promise<void>,
): Promise<void> {
  await refuseUnfinished(dir);
  const shadow = await mkdtemp(path.join(tmpdir(), 'tgcache-read-')).catch((cause: Error) => {
    const text =
      `can't create a temporary directory (${cause.message}): ` +
      'set TMPDIR to a writable directory';
    throw new TgError('STORAGE_FAILED', text, { cause });
  });
  const stopWatching = removeAtSignal(shadow);
  try {
    await fill(path.resolve(dir), shadow).catch(async (error: unknown) => {
      // A file may have vanished because a running node replaced it. If so, report that the node is
      // running, rather than the read error.
      await refuseLockedOriginal(dir, shadow);
      throw readFailed(dir, error);
    });
    await refuseLockedOriginal(dir, shadow);
    await read(shadow).finally(() => refuseLockedOriginal(dir, shadow));
  } catch (error) {
    if (error instanceof Error) error.message = error.message.replaceAll(shadow, dir);
    throw error;
  } finally {
    await rm(shadow, { recursive: true, force: true }).finally(stopWatching);
  }
}

/**
 * Deletes the stand-in on a terminating signal, since it may hold copies of the data, and then
 * re-raises the signal. Returns a function that removes the handlers.
 */
function removeAtSignal(shadow: string): () => void {
  const stop = () => {
    for (const signal of endingSignals) process.off(signal, end);
  };
  const end = (signal: NodeJS.Signals) => {
    rmSync(shadow, { recursive: true, force: true, maxRetries: 3 });
    stop();
    process.kill(process.pid, signal);
  };
  for (const signal of endingSignals) process.on(signal, end);
  return stop;
}

async function fill(dir: string, shadow: string): Promise<void> {
  const link = (name: string) => symlink(path.join(dir, name), path.join(shadow, name));
  const copy = async (name: string) => {
    await copyFile(path.join(dir, name), path.join(shadow, name));
    await chmod(path.join(shadow, name), 0o600);
  };
  for (const name of await ownContents(dir)) {
    if (databaseNames.includes(name)) {
      await mkdir(path.join(shadow, name));
      if (await isWritable(path.join(dir, name, 'LOCK'))) await link(path.join(name, 'LOCK'));
      for (const file of await readdir(path.join(dir, name))) {
        // On macOS this file is opened for writing.
        if (file === 'CURRENT') await copy(path.join(name, file));
        else if (databaseFiles.test(file)) await link(path.join(name, file));
      }
    } else await ((await needsCopy(dir, name)) ? copy(name) : link(name));
  }
}

/**
 * The stores open the durable index and the journal for writing. The journal is large, and reading
 * doesn't modify it, so it's only copied if it is read-only.
 */
async function needsCopy(dir: string, name: string): Promise<boolean> {
  if (name.startsWith('journal-')) return !(await isWritable(path.join(dir, name)));
  return name.startsWith('durable-');
}

function isWritable(file: string): Promise<boolean> {
  return access(file, constants.W_OK).then(
    () => true,
    () => false,
  );
}

/**
 * Throws DIRECTORY_LOCKED if a node is using `dir`. Unlike `refuseRunning` in rebuild.ts, it
 * doesn't find that out by opening the databases in `dir`, because that would write there.
 */
async function refuseLockedOriginal(dir: string, shadow: string): Promise<void> {
  for (const name of databaseNames) {
    const lock = path.join(dir, name, 'LOCK');
    if (isOpenHere(path.join(dir, name))) throw nodeRunningError(dir);
    if (!(await exists(lock))) continue;
    const isUsed = (await isWritable(lock)) ? isLocked(path.join(shadow, name)) : testLock(lock);
    if (await isUsed) throw nodeRunningError(dir);
  }
}

/**
 * Tests a lock by calling lockf(3) through FFI. LevelDB can only detect a lock by trying to take
 * it, which needs write access, and Node.js has no API for file locks.
 */
async function testLock(file: string): Promise<boolean> {
  let lockf: (fd: number, command: number, length: number) => number;
  try {
    lockf = createRequire(import.meta.url)('koffi')
      .load(null)
      .func('int lockf(int, int, long)');
  } catch (cause) {
    const text = `without the koffi package, reading the data requires write access to ${file}`;
    throw new TgError('STORAGE_FAILED', text, { cause });
  }
  const handle = await open(file, 'r').catch((error: unknown) => {
    throw readFailed(file, error);
  });
  const isHeld = lockf(handle.fd, F_TEST, 0) !== 0;
  await handle.close();
  return isHeld;
}
