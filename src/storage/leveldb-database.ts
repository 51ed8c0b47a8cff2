/**
 * One open LevelDB database. The binding has no backpressure, so callers must wait for each write
 * before the next one. After a failed write all later ones fail, because LevelDB refuses them until
 * it is opened again.
 */
import { type FileHandle, mkdir, open } from 'node:fs/promises';
import { join } from 'node:path';
import { ClassicLevel } from 'classic-level';
import { readFailed, TgError, writeFailed } from '../errors.js';
import { checkTables } from './leveldb-tables.js';

const KiB = 1024;
const MiB = 1024 * KiB;

/** The README gives the reasons for these values. */
const tuning = {
  compression: false,
  /** Size of the buffer for new data, of which up to two are in memory, and so of new tables. */
  writeBufferSize: 2 * MiB,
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
  private readBytes = 0;
  private reclaims = 0;

  private constructor(
    readonly path: string,
    private readonly db: ClassicLevel<Bytes, Bytes>,
    /**
     * A file for an additional sync, on systems where the sync of LevelDB leaves data in the cache
     * of the drive.
     */
    private readonly drive: FileHandle | null,
  ) {}

  static async open(path: string): Promise<LevelDb> {
    await mkdir(path, { recursive: true }).catch((error: unknown) => {
      throw writeFailed(path, error);
    });
    await checkTables(path);
    const encodings = { keyEncoding: 'view', valueEncoding: 'view' };
    const db = new ClassicLevel<Bytes, Bytes>(path, { ...encodings, ...tuning });
    try {
      await db.open();
    } catch (error) {
      throw openError(path, error);
    }
    return new LevelDb(path, db, await driveOf(path));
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
      await this.db.batch(operations, { sync });
      if (sync) await this.drive?.datasync();
    });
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
    await this.reopening;
    this.#failed ??= new TgError('STORAGE_FAILED', `${this.path} is closed`);
    await this.db.close();
    await this.drive?.close();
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
    for (let tries = 1; ; tries++) {
      try {
        return await this.db.open({ createIfMissing: false });
      } catch (error) {
        // Another process holds the lock only until it finds the other database locked.
        const refusal = openError(this.path, error);
        if (refusal.code !== 'DIRECTORY_LOCKED' || tries === lockTries) throw refusal;
      }
      await new Promise((resolve) => setTimeout(resolve, lockPauseMs));
    }
  }

  private read<T>(work: () => Promise<T>): Promise<T> {
    return this.run(work, (error) => readFailed(this.path, error));
  }

  private write(work: () => Promise<void>): Promise<void> {
    const done = this.writes.then(() => this.run(work, (error) => this.fail(error)));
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
 * On macOS, the fsync of LevelDB ends when the drive has received the data, which could still be
 * lost in a power failure. The sync of Node.js makes the drive write everything that it has
 * received.
 */
async function driveOf(folder: string): Promise<FileHandle | null> {
  return process.platform === 'darwin' ? open(join(folder, 'CURRENT'), 'r+') : null;
}

/**
 * Returns whether another process uses the database. Damaged tables do not matter for that, so they
 * are not checked.
 */
export async function isLocked(path: string): Promise<boolean> {
  const db = new ClassicLevel<Bytes, Bytes>(path, { createIfMissing: false });
  try {
    await db.open();
    await db.close();
    return false;
  } catch (error) {
    return openError(path, error).code === 'DIRECTORY_LOCKED';
  }
}

function openError(path: string, error: unknown): TgError {
  const cause = error instanceof Error ? error.cause : undefined;
  const locked = cause instanceof Error && 'code' in cause && cause.code === 'LEVEL_LOCKED';
  if (!locked) return readFailed(path, error);
  return new TgError('DIRECTORY_LOCKED', `another process uses ${path}`, { cause: error });
}
