/**
 * One open LevelDB database. The binding has no backpressure, so callers must wait for each write
 * before the next one. After a failed write all later ones fail, because LevelDB refuses them until
 * it is opened again. Until its first write it is open on trial, and its files do not change.
 */
import { type FileHandle, open, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { diskErrorKind, readFailed, TgError, writeFailed } from '../errors.js';
import { exists, syncData, syncDirectory } from './files.js';
import { checkTables, hasData, manifestName, type OnChecked } from './leveldb-tables.js';
import { createTrial, removeOtherTrials, removeTrial } from './leveldb-trial.js';
import { storageLimits } from './limits.js';

const KiB = 1024;
const MiB = 1024 * KiB;

/** The README gives the reasons for these values. */
const tuning = {
  compression: false,
  /** Size of the tables that a merge writes. LevelDB allows no smaller ones. */
  maxFileSize: MiB,
  /** LevelDB writes each block with a system call of its own. */
  blockSize: 64 * KiB,
  /** Data is read once and in order, so a cache would only take memory. */
  cacheSize: 0,
  /** Open tables are mapped into memory. LevelDB allows no lower limit, and uses 64 for tables. */
  maxOpenFiles: 74,
} as const;

/**
 * Size of the values that an iterator reads at a time. The binding keeps a copy of the last ones
 * until a garbage collection, which does not know their size.
 */
const iteratedBytes = 128 * KiB;
/** A key before all others, which no database contains. */
const noKey = new Uint8Array(1);
/** A key after all others. */
const endKey = new Uint8Array(8).fill(0xff);
/** The size of new tables is chosen again after this part of `tablesWanted` was written. */
const sizeCheckShare = 1 / 4;
/** Number of merges on request after which the files `LOG` and `MANIFEST` are started again. */
const reclaimsPerOpening = 256;
/** How often and at which interval a database tries to get its own lock back. */
const lockTries = 100;
const lockPauseMs = 50;

export type Bytes = Uint8Array;
export type BatchOperation =
  | { readonly type: 'put'; readonly key: Bytes; readonly value: Bytes }
  | { readonly type: 'del'; readonly key: Bytes };

/** Only one database is closed at a time, so the lock of the other one protects the directory. */
let reopenings: Promise<void> = Promise.resolve();

/** The folders of the databases that are open here. Their locks exclude only other processes. */
const openHere = new Set<string>();

type Binding = ClassicLevel<Bytes, Bytes>;
type Opening = 'new' | 'existing' | 'lock';

interface Trial {
  readonly folder: string;
  /** The manifest of the database when its files were linked. */
  readonly manifest: string;
}

export class LevelDb {
  #failed: TgError | null = null;
  /** Writes run one after the other. */
  private writes: Promise<void> = Promise.resolve();
  /** The part of the keys that the write buffer contains, or null if it is empty. */
  private bufferedPart: string | null = null;
  /** Number of operations in progress, and what begins at the moment at which there is none. */
  private running = 0;
  private onIdle: (() => void) | null = null;
  /** Not null while the database is closed to be opened again. */
  private closed: Promise<void> | null = null;
  private reopening: Promise<void> | null = null;
  /** The reads in progress, each of which may hold a LevelDB snapshot. */
  private readonly reads = new Set<Promise<unknown>>();
  private readBytes = 0;
  private reclaims = 0;
  /** Size of the values that were written since the size of new tables was chosen. */
  private writtenBytes = 0;
  #tableBytes: number = storageLimits.tableBytesMin;
  /** True from the first write on, which ends the trial. */
  private isWritten = false;
  /**
   * A file for an additional sync, on systems where the sync of LevelDB leaves data in the cache of
   * the drive.
   */
  private drive: FileHandle | null = null;

  private constructor(
    readonly path: string,
    private db: Binding,
    private trial: Trial | null,
  ) {}

  /** The database is created only if `mayCreate` is true and the folder has no data. */
  static async open(path: string, mayCreate = false, onChecked?: OnChecked): Promise<LevelDb> {
    if ((await isLocked(path)) || isOpenHere(path)) throw usedByAnother(path);
    openHere.add(resolve(path));
    let database: LevelDb | null = null;
    try {
      const isNew = mayCreate && !(await hasData(path));
      database = isNew
        ? new LevelDb(path, await create(path), null)
        : await LevelDb.onTrial(path, onChecked);
      await database.refuseChanged();
      // No later file of the directory may survive a power failure without this database.
      if (isNew) for (const folder of [path, dirname(path)]) await syncDirectory(folder);
      database.drive = await driveOf(path);
      return database;
    } catch (error) {
      await database?.close();
      openHere.delete(resolve(path));
      throw writeFailed(path, error);
    }
  }

  private static async onTrial(path: string, onChecked?: OnChecked): Promise<LevelDb> {
    const manifest = await manifestName(path);
    if (manifest === null) {
      throw new TgError('CORRUPT', `${join(path, 'CURRENT')} is missing or empty`);
    }
    const folder = await createTrial(path, await checkTables(path, onChecked));
    try {
      return new LevelDb(path, await openBinding(folder, 'existing'), { folder, manifest });
    } catch (error) {
      await removeTrial(folder);
      if ((await manifestName(path)) !== manifest) throw usedByAnother(path);
      const { code, message } = openError(path, error);
      throw new TgError(code, message.replaceAll(folder, path), { cause: error });
    }
  }

  /** Throws if another process has opened the database, because the trial shows older data then. */
  async refuseChanged(): Promise<void> {
    const { path, trial } = this;
    if (trial !== null && (await manifestName(path)) !== trial.manifest) throw usedByAnother(path);
  }

  /** Call it when both databases of the directory are open, so that no other process uses one. */
  removeOtherTrials(): Promise<void> {
    return removeOtherTrials(this.path, this.trial?.folder ?? null);
  }

  /** Opens the files of the database themselves. Each write does that, if it is necessary. */
  async endTrial(): Promise<void> {
    this.isWritten = true;
    while (this.trial !== null && this.#failed === null) await this.reopen();
    if (this.#failed !== null) throw this.#failed;
  }

  /** The approximate size of new tables. */
  get tableBytes(): number {
    return this.#tableBytes;
  }

  isEmpty(): Promise<boolean> {
    return this.read(async () => (await this.db.keys({ limit: 1 }).all()).length === 0);
  }

  /**
   * Writes atomically. `part` names a range of keys. Batches of different parts never share a
   * table, which would overlap all tables between them and cause those to be written again.
   */
  batch(operations: BatchOperation[], sync: boolean, part = ''): Promise<void> {
    return this.write(async () => {
      if ((this.bufferedPart ?? part) !== part) await this.db.compactRange(noKey, noKey);
      this.bufferedPart = part;
      // A chained batch is not used, because its memory is freed only by a garbage collection,
      // which does not know its size. After a snapshot this was about 60 MB.
      await this.db.batch(operations, batchOptions(sync));
      if (sync && this.drive !== null) await syncData(this.drive);
      for (const each of operations)
        if (each.type === 'put') this.writtenBytes += each.value.length;
      await this.chooseTableSize();
    });
  }

  /**
   * For each table that LevelDB writes or moves, it goes through the list of all tables. With a
   * fixed size of tables, that would take most of the time of a node with many gigabytes.
   */
  private async chooseTableSize(): Promise<void> {
    const { tableBytesMin, tableBytesMax, tablesWanted } = storageLimits;
    if (this.writtenBytes < tableBytesMin * tablesWanted * sizeCheckShare) return;
    this.writtenBytes = 0;
    const fitting = (await this.db.approximateSize(noKey, endKey)) / tablesWanted;
    let bytes = tableBytesMin;
    while (2 * bytes <= Math.min(fitting, tableBytesMax)) bytes *= 2;
    if (bytes === this.#tableBytes) return;
    this.#tableBytes = bytes;
    // It begins when this write has ended.
    void this.reopen();
  }

  /**
   * Makes all earlier batches durable as tables, so that the log of LevelDB need never reach the
   * disk. The flush hides its errors. The synced deletion of `unusedKey` after it reports them, or
   * syncs the log if the flush did not even begin.
   */
  async flush(unusedKey: Bytes, part: string): Promise<void> {
    await this.write(() => this.db.compactRange(noKey, noKey));
    await this.batch([{ type: 'del', key: unusedKey }], true, part);
  }

  get(key: Bytes): Promise<Bytes | null> {
    return this.read(async () => {
      const value = await this.db.get(key);
      this.readBytes += value?.length ?? 0;
      return value ?? null;
    });
  }

  /** Returns the last key from `gte` to below `lt`. */
  lastKey(gte: Bytes, lt: Bytes): Promise<Bytes | null> {
    const range = { gte, lt, reverse: true, limit: 1 };
    return this.read(async () => (await this.db.keys(range).all())[0] ?? null);
  }

  /**
   * Returns the pairs from `gte` to below `lt` as they were at one moment, in the order of their
   * keys. Stops when their values are longer than `enoughBytes`.
   */
  pairs(gte: Bytes, lt: Bytes, enoughBytes = Number.POSITIVE_INFINITY): Promise<[Bytes, Bytes][]> {
    return this.read(async () => {
      const highWaterMarkBytes = Math.min(enoughBytes, iteratedBytes);
      const iterator = this.db.iterator({ gte, lt, highWaterMarkBytes });
      const pairs: [Bytes, Bytes][] = [];
      try {
        for (let bytes = 0; bytes <= enoughBytes; ) {
          const block = await iterator.nextv(1000);
          if (block.length === 0) break;
          for (const [, value] of block) bytes += value.length;
          pairs.push(...block);
        }
        if ((pairs.at(-1)?.[1].length ?? 0) > iteratedBytes) {
          // Reading nothing makes the binding free its copy of that value.
          iterator.seek(lt);
          await iterator.nextv(1);
        }
      } finally {
        await iterator.close();
      }
      for (const [, value] of pairs) this.readBytes += value.length;
      return pairs;
    });
  }

  clear(gte: Bytes, lt: Bytes): Promise<void> {
    return this.write(() => this.db.clear({ gte, lt }));
  }

  /**
   * Returns the approximate size of the tables between these keys. Deleted data counts until its
   * space is reclaimed.
   */
  size(from: Bytes, to: Bytes): Promise<number> {
    return this.read(() => this.db.approximateSize(from, to));
  }

  /**
   * Frees the space of deleted data between these keys. LevelDB does not do this by itself if the
   * data was deleted by small markers only. It reads no deleted values, but rewrites the other data
   * in the same tables. Writes continue meanwhile.
   */
  async reclaim(from: Bytes, to: Bytes): Promise<void> {
    if (this.trial !== null) await this.endTrial();
    // A merge keeps whatever an earlier read can still see, and LevelDB doesn't revisit that data.
    await Promise.allSettled(this.reads);
    await this.run(
      () => this.db.compactRange(from, to),
      (error) => this.fail(error),
    );
    // Both files get a line for each table, and only an opening starts them again.
    if (++this.reclaims >= reclaimsPerOpening) await this.reopen();
  }

  /**
   * Releases the memory of the tables that were read, if it is more than `allowedBytes`. LevelDB
   * maps them, and they count as memory of the process until it closes them.
   */
  async unmap(allowedBytes: number): Promise<void> {
    if (this.readBytes > allowedBytes) await this.reopen();
  }

  async close(): Promise<void> {
    await this.writes;
    // A merge that is waiting for these reads must start before the database counts as closed.
    await Promise.allSettled(this.reads);
    await this.reopening;
    this.#failed ??= new TgError('STORAGE_FAILED', `${this.path} is closed`);
    await this.db.close();
    await this.drive?.close();
    if (this.trial !== null) await removeTrial(this.trial.folder);
    openHere.delete(resolve(this.path));
  }

  /** Closes and opens the database as soon as it is not used. A failure is that of the next use. */
  private reopen(): Promise<void> {
    if (this.reopening !== null) return this.reopening;
    const whenIdle = (done: () => void) => {
      this.onIdle = () => {
        this.onIdle = null;
        this.closed = this.closeAndOpen()
          .catch((error: unknown) => void this.fail(error))
          .then(() => {
            this.closed = null;
            this.reopening = null;
            done();
          });
      };
      if (this.running === 0) this.onIdle();
    };
    reopenings = reopenings.then(() => new Promise(whenIdle));
    this.reopening = reopenings;
    return reopenings;
  }

  private async closeAndOpen(): Promise<void> {
    if (this.#failed !== null) return;
    await this.db.close();
    this.readBytes = 0;
    this.reclaims = 0;
    this.bufferedPart = null;
    await this.refuseChanged();
    const ended = this.isWritten ? this.trial : null;
    if (ended !== null) {
      await removeTrial(ended.folder);
      this.trial = null;
      this.db = newBinding(this.path, 'existing');
    }
    for (let tries = 1; ; tries++) {
      try {
        return await this.db.open({ createIfMissing: false, writeBufferSize: this.#tableBytes });
      } catch (error) {
        // Another process holds the lock only until it finds the other database locked.
        const refusal = openError(this.path, error);
        if (refusal.code !== 'DIRECTORY_LOCKED' || tries === lockTries) throw refusal;
      }
      await new Promise((done) => setTimeout(done, lockPauseMs));
    }
  }

  private read<T>(work: () => Promise<T>): Promise<T> {
    const done = this.run(work, (error) => readFailed(this.path, error));
    this.reads.add(done);
    return done.finally(() => this.reads.delete(done));
  }

  private write(work: () => Promise<void>): Promise<void> {
    const done = this.writes.then(async () => {
      if (this.trial !== null) await this.endTrial();
      await this.run(work, (error) => this.fail(error));
    });
    // The caller gets the error, and so does every later one.
    this.writes = done.catch(() => {});
    return done;
  }

  private async run<T>(work: () => Promise<T>, errorOf: (error: unknown) => TgError): Promise<T> {
    while (this.closed !== null) await this.closed;
    if (this.#failed !== null) throw this.#failed;
    this.running++;
    try {
      return await work();
    } catch (error) {
      throw errorOf(error);
    } finally {
      if (--this.running === 0) this.onIdle?.();
    }
  }

  private fail(error: unknown): TgError {
    this.#failed ??= writeFailed(this.path, error);
    return this.#failed;
  }
}

/**
 * The binding copies each operation into a copy of the options. If that added fields, V8 would make
 * a new hidden class for each operation, which costs more than all that LevelDB does with it.
 */
function batchOptions(sync: boolean) {
  return { sync, type: '', key: null, value: null, keyEncoding: 'view', valueEncoding: 'view' };
}

/**
 * On macOS, the fsync of LevelDB ends when the drive has received the data, which could still be
 * lost in a power failure. The sync of Node.js makes the drive write everything that it has
 * received.
 */
async function driveOf(folder: string): Promise<FileHandle | null> {
  return process.platform === 'darwin' ? open(join(folder, 'CURRENT'), 'r+') : null;
}

/**
 * The only place that opens LevelDB. With `lock` it always fails: LevelDB takes its lock first, and
 * then refuses a database that exists as well as one that does not, before it reads anything.
 */
function newBinding(folder: string, how: Opening): Binding {
  return new ClassicLevel<Bytes, Bytes>(folder, {
    ...tuning,
    writeBufferSize: storageLimits.tableBytesMin,
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing: how === 'new',
    errorIfExists: how === 'lock',
  });
}

async function openBinding(folder: string, how: Opening): Promise<Binding> {
  const db = newBinding(folder, how);
  await db.open();
  return db;
}

/** Creates a database in a folder without data, where an earlier attempt may have left files. */
async function create(path: string, isRepeated = false): Promise<Binding> {
  try {
    return await openBinding(path, 'new');
  } catch (error) {
    const refusal = openError(path, error);
    if (refusal.code !== 'CORRUPT' || isRepeated) throw refusal;
  }
  // LevelDB does not sync its first manifest, so a power failure may have left it empty.
  await rm(join(path, 'CURRENT'), { force: true });
  return create(path, true);
}

export function isOpenHere(path: string): boolean {
  return openHere.has(resolve(path));
}

/** Returns whether a process uses the database. Its data is neither read nor changed. */
export async function isLocked(path: string): Promise<boolean> {
  if (isOpenHere(path)) return true;
  if (!(await exists(join(path, 'LOCK')))) return false;
  const refusal = openError(path, await openBinding(path, 'lock').catch((error: unknown) => error));
  if (diskErrorKind(refusal) !== null) throw refusal;
  return refusal.code === 'DIRECTORY_LOCKED';
}

export function usedByAnother(path: string): TgError {
  return new TgError('DIRECTORY_LOCKED', `another process is using ${path}`);
}

function openError(path: string, error: unknown): TgError {
  const cause = error instanceof Error ? error.cause : undefined;
  const locked = cause instanceof Error && 'code' in cause && cause.code === 'LEVEL_LOCKED';
  if (!locked) return readFailed(path, error);
  // The binding has one code for every failure to lock. POSIX allows EACCES for a held lock.
  const trouble = diskErrorKind(cause);
  if (trouble === null || trouble === 'no-rights') return usedByAnother(path);
  return new TgError('STORAGE_FAILED', `${path} cannot be locked: ${cause.message}`, { cause });
}
