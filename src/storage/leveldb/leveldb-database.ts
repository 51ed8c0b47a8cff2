/**
 * Wraps one LevelDB database with the workarounds that the README describes. The binding has no
 * backpressure, so callers must wait for each write before starting the next. After a failed write,
 * all later ones fail too, because LevelDB refuses them until it is reopened. Until its first
 * write, the database is only open on trial (leveldb-trial.ts), so its files don't change.
 */
import { type FileHandle, open, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { diskErrorKind, readFailed, TgError, writeFailed } from '../../errors.js';
import { exists, syncData, syncDirectory } from '../files.js';
import { storageLimits } from '../limits.js';
import {
  checkTables,
  hasData,
  manifestName,
  type OnChecked,
  withoutTornRecord,
} from './leveldb-tables.js';
import { createTrial, removeOtherTrials, removeTrial, replaceFile } from './leveldb-trial.js';

const KiB = 1024;
const MiB = 1024 * KiB;

/**
 * LevelDB's options. Compression is off because older releases' table checks would mistake a
 * compressed table for a damaged one.
 */
const tuning = {
  compression: false,
  /** Size of the tables that a merge writes. LevelDB allows no smaller ones. */
  maxFileSize: MiB,
  /** LevelDB writes each block with a system call of its own. */
  blockSize: 64 * KiB,
  /** Data is read once and in order, so a cache would only take memory. */
  cacheSize: 0,
  /**
   * Open tables are mapped into memory, so this is the lowest limit that LevelDB allows. It
   * reserves 10 for other files, which leaves 64 open tables.
   */
  maxOpenFiles: 74,
} as const;

/**
 * How many bytes of values an iterator reads at a time. The binding keeps a copy of the last batch
 * until it is garbage collected, and V8 doesn't know how much memory that copy takes.
 */
const iteratedBytes = 128 * KiB;
/** Sorts before all real keys. Compacting just this key flushes the write buffer to a table. */
const noKey = new Uint8Array(1);
/** A key after all others. */
const endKey = new Uint8Array(8).fill(0xff);
/**
 * The table size is chosen so that the database has about `storageLimits.tablesWanted` tables. It
 * is chosen again each time that this fraction of `tablesWanted * tableBytesMin` has been written,
 * which comes to 256 MiB.
 */
const sizeCheckShare = 1 / 4;
/** Reopen the database after this many reclaim() calls, to reset its `LOG` and `MANIFEST` files. */
const reclaimsPerOpening = 256;
/** How many times, and how far apart, a reopening database tries to take its lock again. */
const lockTries = 100;
const lockPauseMs = 50;

export type Bytes = Uint8Array;
export type BatchOperation =
  | { readonly type: 'put'; readonly key: Bytes; readonly value: Bytes }
  | { readonly type: 'del'; readonly key: Bytes };

/**
 * Queues reopenings, so that while one database is closed, the other keeps the directory locked.
 */
let reopenings: Promise<void> = Promise.resolve();

/**
 * The paths of the databases that this process has open. File locks only exclude other processes.
 */
const openHere = new Set<string>();

type Binding = ClassicLevel<Bytes, Bytes>;
type Opening = 'new' | 'existing' | 'lock';

interface Trial {
  readonly directory: string;
  /** The name of the database's manifest file at the time when the links were created. */
  readonly manifest: string;
  /** If that file is torn, its intact part, which replaces it when the trial ends. */
  readonly repaired: Bytes | null;
}

export class LevelDb {
  /** True if the database was opened without its manifest's last record, because that was torn. */
  readonly wasTorn: boolean;
  #failed: TgError | null = null;
  /** Writes run one after the other. */
  private writes: Promise<void> = Promise.resolve();
  /** The part of the key space (see batch()) that is in the write buffer, or null if it's empty. */
  private bufferedPart: string | null = null;
  /** The number of operations in progress, and a callback for when it drops to zero. */
  private running = 0;
  private onIdle: (() => void) | null = null;
  /** Set while the database is closed for reopening. Operations wait for it. */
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
  /** See driveOf(). */
  private drive: FileHandle | null = null;

  private constructor(
    readonly path: string,
    private db: Binding,
    private trial: Trial | null,
  ) {
    this.wasTorn = trial !== null && trial.repaired !== null;
  }

  /** Creates the database only if `mayCreate` is true and the directory has no data. */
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
      // Sync now, so that a power failure can't lose this database but keep files created later.
      if (isNew) for (const directory of [path, dirname(path)]) await syncDirectory(directory);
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
    const repaired = await withoutTornRecord(path, manifest);
    const directory = await createTrial(path, await checkTables(path, onChecked));
    try {
      if (repaired !== null) await replaceFile(directory, join(directory, manifest), repaired);
      const trial = { directory, manifest, repaired };
      return new LevelDb(path, await openBinding(directory, 'existing'), trial);
    } catch (error) {
      await removeTrial(directory);
      if ((await manifestName(path)) !== manifest) throw usedByAnother(path);
      const { code, message } = openError(path, error);
      throw new TgError(code, message.replaceAll(directory, path), { cause: error });
    }
  }

  /** Throws if another process has opened the database during the trial, which makes it stale. */
  async refuseChanged(): Promise<void> {
    const { path, trial } = this;
    if (trial !== null && (await manifestName(path)) !== trial.manifest) throw usedByAnother(path);
  }

  /**
   * Only call this while both of the node's databases are open, which ensures that no other process
   * is using a trial directory.
   */
  removeOtherTrials(): Promise<void> {
    return removeOtherTrials(this.path, this.trial?.directory ?? null);
  }

  /** Switches from the trial directory to the real files. Writes call this automatically. */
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
   * Writes the operations atomically. `part` is a label for the range of keys that they touch. When
   * it changes, the write buffer is flushed first, so that two parts never share a table. Such a
   * table would overlap all the tables between the parts, and force LevelDB to rewrite them.
   */
  batch(
    operations: BatchOperation[],
    { sync, part = '' }: { sync: boolean; part?: string },
  ): Promise<void> {
    return this.write(async () => {
      if ((this.bufferedPart ?? part) !== part) await this.db.compactRange(noKey, noKey);
      this.bufferedPart = part;
      // Avoid a chained batch: only garbage collection frees its memory, and V8 doesn't know its
      // size. That can add up to about 60 MB after a snapshot.
      await this.db.batch(operations, batchOptions(sync));
      if (sync && this.drive !== null) await syncData(this.drive);
      for (const each of operations)
        if (each.type === 'put') this.writtenBytes += each.value.length;
      await this.chooseTableSize();
    });
  }

  /**
   * Scales the table size with the database. LevelDB walks the list of all tables whenever it
   * writes or moves one, so with many gigabytes in small tables, that would take most of the CPU
   * time.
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
    // The new size takes effect on reopening, which waits for this write and so can't be awaited.
    void this.reopen();
  }

  /**
   * Makes all earlier batches durable by flushing them to tables, so that LevelDB's own log never
   * has to reach the disk. The flush doesn't report errors, so a synced deletion of `unusedKey`
   * follows. That either fails with the flush's error, or syncs the log if the flush never started.
   */
  async flush(unusedKey: Bytes, part: string): Promise<void> {
    await this.write(() => this.db.compactRange(noKey, noKey));
    await this.batch([{ type: 'del', key: unusedKey }], { sync: true, part });
  }

  get(key: Bytes): Promise<Bytes | null> {
    return this.read(async () => {
      const value = await this.db.get(key);
      this.readBytes += value?.length ?? 0;
      return value ?? null;
    });
  }

  /** Returns the last key in the range [gte, lt). */
  lastKey(gte: Bytes, lt: Bytes): Promise<Bytes | null> {
    const range = { gte, lt, reverse: true, limit: 1 };
    return this.read(async () => (await this.db.keys(range).all())[0] ?? null);
  }

  /**
   * Returns a consistent view of the key-value pairs in the range [gte, lt), in key order. Stops
   * once the values add up to more than `enoughBytes`.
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
          // An empty read makes the binding free its copy of the last, large value.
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
   * Frees the disk space of deleted data between these keys. LevelDB wouldn't do so by itself,
   * because tombstones are too small to trigger a merge. The merge doesn't read the deleted values,
   * but does rewrite any other data in the same tables. Writes can continue while it runs.
   */
  async reclaim(from: Bytes, to: Bytes): Promise<void> {
    if (this.trial !== null) await this.endTrial();
    // A merge keeps whatever an earlier read can still see, and LevelDB doesn't revisit that data.
    await Promise.allSettled(this.reads);
    await this.run(
      () => this.db.compactRange(from, to),
      (error) => this.fail(error),
    );
    if (++this.reclaims >= reclaimsPerOpening) await this.reopen();
  }

  /**
   * Reopens the database if more than `allowedBytes` have been read since it was opened. LevelDB
   * memory-maps the tables that it reads, and they count as resident memory until it closes them.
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
    if (this.trial !== null) await removeTrial(this.trial.directory);
    openHere.delete(resolve(this.path));
  }

  /**
   * Reopens the database as soon as it is idle. If that fails, the next operation gets the error.
   */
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
    const ended = this.isWritten ? this.trial : null;
    // Repair the real manifest now, because closing releases the lock.
    if (ended !== null && ended.repaired !== null) {
      await replaceFile(ended.directory, join(this.path, ended.manifest), ended.repaired);
    }
    await this.db.close();
    this.readBytes = 0;
    this.reclaims = 0;
    this.bufferedPart = null;
    await this.refuseChanged();
    if (ended !== null) {
      await removeTrial(ended.directory);
      this.trial = null;
      this.db = newBinding(this.path, 'existing');
    }
    for (let tries = 1; ; tries++) {
      try {
        return await this.db.open({ createIfMissing: false, writeBufferSize: this.#tableBytes });
      } catch (error) {
        // Another process may have taken the lock, but will give up on finding the other database
        // locked.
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
 * Includes placeholders for an operation's fields, because the binding merges each operation into a
 * copy of these options. If that added properties, V8 would create a hidden class per operation,
 * which costs more than LevelDB's own work.
 */
function batchOptions(sync: boolean) {
  return { sync, type: '', key: null, value: null, keyEncoding: 'view', valueEncoding: 'view' };
}

/**
 * Opens a file whose sync flushes the drive's cache, on macOS only. There, LevelDB's fsync returns
 * once the drive has received the data, which a power failure could still lose. Node.js's sync
 * makes the drive write out everything that it has received.
 */
async function driveOf(directory: string): Promise<FileHandle | null> {
  return process.platform === 'darwin' ? open(join(directory, 'CURRENT'), 'r+') : null;
}

/**
 * The only function that creates a LevelDB instance. The `lock` mode just probes the lock, and
 * always fails to open: LevelDB takes the lock first, and then refuses both an existing and a
 * missing database before it reads anything.
 */
function newBinding(directory: string, how: Opening): Binding {
  return new ClassicLevel<Bytes, Bytes>(directory, {
    ...tuning,
    writeBufferSize: storageLimits.tableBytesMin,
    keyEncoding: 'view',
    valueEncoding: 'view',
    createIfMissing: how === 'new',
    errorIfExists: how === 'lock',
  });
}

async function openBinding(directory: string, how: Opening): Promise<Binding> {
  const db = newBinding(directory, how);
  await db.open();
  return db;
}

/**
 * Creates a database in a directory that has no data, but may have files from an earlier attempt.
 */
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
  const errorKind = diskErrorKind(cause);
  if (errorKind === null || errorKind === 'no-rights') return usedByAnother(path);
  return new TgError('STORAGE_FAILED', `${path} cannot be locked: ${cause.message}`, { cause });
}
