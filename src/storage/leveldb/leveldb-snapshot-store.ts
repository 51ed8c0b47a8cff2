/**
 * Stores a Raft group's snapshots. Each consists of chunks and a manifest that describes them.
 * Manifests are always in the `snapshots` database, and with the `leveldb` layout, so are the
 * chunks. With `files`, each snapshot's chunks are in a file, unless the cluster may still have
 * nodes whose release can't read such files.
 *
 * The manifest is written once all chunks are durable, and makes the snapshot visible (requirement
 * 42). Older and incomplete snapshots are then deleted, unless they are being read.
 */
import { readdir } from 'node:fs/promises';
import path from 'node:path';
import { decodeConfiguration, encodeConfiguration } from '../../codec/configuration.js';
import { seal, unseal } from '../../codec/sealed.js';
import { readFailed, TgError } from '../../errors.js';
import { snapshotSpareBytes } from '../../limits.js';
import type { DiskShare, SnapshotSpool, SnapshotStore, SnapshotWriter } from '../../ports.js';
import type { GroupId, SnapshotMeta } from '../../raft/types.js';
import { missingSpace } from '../disk-space.js';
import type { Layout } from '../layout.js';
import { readSnapshotFile, removeSnapshotFile, SnapshotFileWriter } from '../snapshot-file.js';
import { SpoolFile } from '../spool-file.js';
import type { LevelDb } from './leveldb-database.js';
import {
  chunkKey,
  KeyKind,
  kindEnd,
  kindStart,
  lastChunkKey,
  manifestKey,
} from './leveldb-keys.js';
import {
  LevelDbChunkWriter,
  readLevelDbChunks,
  removeLevelDbChunks,
} from './leveldb-snapshot-chunks.js';
import { checkTables, type OnChecked } from './leveldb-tables.js';

interface Stored {
  readonly meta: SnapshotMeta;
  /** Identifies the chunks of the snapshot. It is never used again. */
  readonly id: number;
  readonly chunks: number;
  readonly bytes: number;
  /** See `ChunksWritten.table`. */
  readonly table: Uint8Array | null;
}

/**
 * The disk space to keep free beyond a snapshot's chunks, as a number of tables and in bytes. While
 * LevelDB writes a table, its old log still exists and a new log is already growing.
 */
const spareTables = 3;
const largeSpareBytes = 16 * 1024 * 1024;

/** The manifest version for snapshots in files. It makes older releases refuse the directory. */
const filesVersion = 3;

export class LevelDbSnapshotStore implements SnapshotStore {
  private readonly stored: Stored[] = [];
  /** The number of reads in progress, by snapshot id. */
  private readonly readers = new Map<number, number>();
  /**
   * Snapshots that were replaced by another one with the same index and term. Their chunks are
   * deleted when they are no longer being read.
   */
  private replaced: Stored[] = [];
  private nextId = 1;
  /** Null until accept() is called. Nothing may be deleted before then. */
  private accepted: Promise<void> | null = null;

  private constructor(
    private readonly database: LevelDb,
    private readonly group: GroupId,
    private readonly fsync: boolean,
    private readonly layout: Layout,
    private readonly diskShare: Pick<DiskShare, 'nodeCount'>,
  ) {}

  static async open(
    database: LevelDb,
    group: GroupId,
    fsync: boolean,
    layout: Layout,
    diskShare: Pick<DiskShare, 'nodeCount'> = { nodeCount: 1 },
  ): Promise<LevelDbSnapshotStore> {
    const store = new LevelDbSnapshotStore(database, group, fsync, layout, diskShare);
    await store.load();
    return store;
  }

  accept(): Promise<void> {
    this.accepted ??= this.removeLeftovers();
    return this.accepted;
  }

  async stage(meta: SnapshotMeta, aboutBytes?: number): Promise<SnapshotWriter> {
    await this.accept();
    const expectedBytes = aboutBytes ?? Number.POSITIVE_INFINITY;
    await this.checkSpace(aboutBytes ?? 0, expectedBytes);
    const { database, group, fsync } = this;
    const id = this.nextId++;
    const chunks = this.usesFiles
      ? await SnapshotFileWriter.create(this.fileOf(id), fsync)
      : new LevelDbChunkWriter(database, group, id);
    let bytes = 0;
    let checkedBytes = 0;
    let open = true;
    const write = async (chunk: Uint8Array, chunksPerWrite = 1) => {
      bytes += chunk.length;
      // The length of a received snapshot is not known in advance, and other programs may fill the
      // disk in the meantime. Each check takes an event loop iteration, so there is at most one per
      // write.
      const writeBytes = chunksPerWrite * chunk.length;
      if (bytes - checkedBytes >= Math.max(largeSpareBytes / 4, writeBytes)) {
        await this.checkSpace(writeBytes, Math.max(expectedBytes, bytes));
        checkedBytes = bytes;
      }
      await chunks.write(chunk, chunksPerWrite);
    };
    const commit = async ({ keepsOlder = false } = {}) => {
      open = false;
      await this.publish({ meta, id, bytes, ...(await chunks.end()) });
      if (!keepsOlder) await this.removeOld();
    };
    const abort = async () => {
      if (!open) return;
      open = false;
      await chunks.abort();
    };
    return { write, commit, abort };
  }

  /** If the node crashes, the next start deletes the spool like any file without a manifest. */
  async openSpool(aboutBytes: number): Promise<SnapshotSpool> {
    await this.accept();
    await this.checkSpace(2 * aboutBytes, aboutBytes);
    return new SpoolFile(`${this.filesStart}spool`);
  }

  async latest(): Promise<SnapshotMeta | null> {
    return this.newest()?.meta ?? null;
  }

  async byteLength(meta: SnapshotMeta): Promise<number> {
    return this.find(meta).bytes;
  }

  async *read(meta: SnapshotMeta, { reusesMemory = false } = {}): AsyncGenerator<Uint8Array> {
    const found = this.find(meta);
    this.readers.set(found.id, (this.readers.get(found.id) ?? 0) + 1);
    try {
      yield* this.chunksOf(found, reusesMemory);
    } finally {
      const left = this.readers.get(found.id)! - 1;
      if (left > 0) this.readers.set(found.id, left);
      else this.readers.delete(found.id);
      if (this.accepted !== null) await this.removeOld();
    }
  }

  /** A single write of the manifest switches to the copy, so a crash leaves one or the other. */
  async followLayout(): Promise<void> {
    const stored = this.newest();
    if (stored === null || (stored.table !== null) === this.usesFiles) return;
    const writer = await this.stage(stored.meta, stored.bytes);
    try {
      for await (const chunk of this.read(stored.meta, { reusesMemory: true }))
        await writer.write(chunk);
    } catch (error) {
      await writer.abort();
      throw error;
    }
    await writer.commit();
  }

  async checkFiles(rest: OnChecked): Promise<void> {
    await checkTables(this.database.path, rest);
  }

  async close(): Promise<void> {}

  private get usesFiles(): boolean {
    return this.layout === 'files';
  }

  private find(meta: SnapshotMeta): Stored {
    const found = this.stored.find((stored) => sameSnapshot(stored.meta, meta));
    if (found === undefined) throw new Error(`no snapshot at ${meta.lastIncludedIndex}`);
    return found;
  }

  /**
   * Checks for space before writing, because a failed write would stop the node. This way, only the
   * snapshot fails, and the node continues with its log. A small snapshot needs little to spare,
   * so that it can free a full disk after a flush. The other nodes on this disk may be writing
   * their snapshots at the same time.
   */
  private async checkSpace(bytes: number, snapshotBytes: number): Promise<void> {
    const spareBytesMax = Math.max(largeSpareBytes, spareTables * this.database.tableBytes);
    const spareBytes = snapshotSpareBytes(snapshotBytes, spareBytesMax);
    const neededBytes = this.diskShare.nodeCount * (bytes + spareBytes);
    const missing = await missingSpace(this.database.path, neededBytes);
    if (missing !== null) throw new Error(`no space left for a snapshot: ${missing}`);
  }

  private newest(): Stored | null {
    return this.stored.reduce<Stored | null>(
      (best, stored) => (best === null || isNewer(stored.meta, best.meta) ? stored : best),
      null,
    );
  }

  private async *chunksOf(stored: Stored, reusesMemory: boolean): AsyncGenerator<Uint8Array> {
    const { database, group } = this;
    const { id, table } = stored;
    let sequence = 0;
    let bytes = 0;
    const chunks =
      table === null
        ? readLevelDbChunks(database, group, stored, reusesMemory)
        : readSnapshotFile(this.fileOf(id), table, { reusesMemory });
    for await (const chunk of chunks) {
      if (chunk === null) throw damaged(database.path, stored, `chunk ${sequence} is damaged`);
      sequence++;
      bytes += chunk.length;
      yield chunk;
    }
    if (bytes !== stored.bytes) throw damaged(database.path, stored, 'its length is wrong');
  }

  /** Snapshot files are kept outside the database's directory, since LevelDB manages that. */
  private fileOf(id: number): string {
    return `${this.filesStart}${id}`;
  }

  private get filesStart(): string {
    return path.join(path.dirname(this.database.path), `snapshot-${this.group}-`);
  }

  private async publish(stored: Stored): Promise<void> {
    const { meta, id, chunks, bytes, table } = stored;
    const { lastIncludedIndex: index, lastIncludedTerm: term } = meta;
    const fields = [index, term, encodeConfiguration(meta.configuration), id, chunks, bytes];
    const value = table === null ? seal(fields) : seal([...fields, table], filesVersion);
    const key = manifestKey(this.group, index, term);
    await this.database.batch([{ type: 'put', key, value }], {
      sync: this.fsync,
      part: 'manifests',
    });
    const at = this.stored.findIndex((other) => sameSnapshot(other.meta, meta));
    if (at >= 0) this.replaced.push(this.stored.splice(at, 1)[0]!);
    this.stored.push(stored);
  }

  /** Deletes all snapshots except the newest one and those that are being read. */
  async removeOld(): Promise<void> {
    const unread = this.replaced.filter(({ id }) => !this.readers.has(id));
    this.replaced = this.replaced.filter(({ id }) => this.readers.has(id));
    for (const old of unread) await this.removeChunks(old);
    const newest = this.newest();
    for (const old of [...this.stored]) {
      // The end of another read may have removed it in the meantime.
      const at = this.stored.indexOf(old);
      if (at < 0 || old === newest || this.readers.has(old.id)) continue;
      this.stored.splice(at, 1);
      const { lastIncludedIndex, lastIncludedTerm } = old.meta;
      const key = manifestKey(this.group, lastIncludedIndex, lastIncludedTerm);
      await this.database.batch([{ type: 'del', key }], { sync: this.fsync, part: 'manifests' });
      await this.removeChunks(old);
    }
  }

  private removeChunks({ id, chunks, table }: Stored): Promise<void> {
    if (table !== null) return removeSnapshotFile(this.fileOf(id));
    return removeLevelDbChunks(this.database, this.group, id, chunks);
  }

  private async load(): Promise<void> {
    const { database, group } = this;
    const start = kindStart(group, KeyKind.manifest);
    for (const [, value] of await database.pairs(start, kindEnd(group, KeyKind.manifest))) {
      const stored = readManifest(value, database.path);
      this.stored.push(stored);
      this.nextId = Math.max(this.nextId, stored.id + 1);
    }
  }

  /**
   * Deletes what a crash has left behind. If a damaged database has lost a manifest, that
   * snapshot's chunks look like leftovers too. So this waits for accept(), which the node only
   * calls once it has checked that none of its data is missing.
   */
  private async removeLeftovers(): Promise<void> {
    await this.removeAbandoned();
    await this.removeAbandonedFiles();
    await this.removeOld();
  }

  /**
   * Deletes chunks without a manifest. A crash left them, either before the commit or before their
   * space was reclaimed.
   */
  private async removeAbandoned(): Promise<void> {
    const { group, database } = this;
    const storedIds = this.stored.map(({ id }) => id).sort((a, b) => a - b);
    let from = kindStart(group, KeyKind.chunk);
    for (const id of storedIds) {
      await database.clear(from, chunkKey(group, id, 0));
      await database.reclaim(from, lastChunkKey(group, id - 1));
      from = chunkKey(group, id + 1, 0);
    }
    await database.clear(from, kindEnd(group, KeyKind.chunk));
    await database.reclaim(from, kindEnd(group, KeyKind.chunk));
  }

  /** Deletes files without a manifest. */
  private async removeAbandonedFiles(): Promise<void> {
    const directory = path.dirname(this.database.path);
    const start = path.basename(this.filesStart);
    const storedNames = new Set(this.stored.map(({ id }) => `${start}${id}`));
    const names = await readdir(directory).catch((error: unknown) => {
      throw readFailed(directory, error);
    });
    for (const name of names) {
      if (!name.startsWith(start) || storedNames.has(name)) continue;
      await removeSnapshotFile(path.join(directory, name));
    }
  }
}

function readManifest(value: Uint8Array, database: string): Stored {
  const fields = unseal(value, `${database}: a manifest`, filesVersion);
  const [index, term, configuration, id, chunks, bytes, table = null] = fields;
  const meta = {
    lastIncludedIndex: index as number,
    lastIncludedTerm: term as number,
    configuration: decodeConfiguration(configuration as Uint8Array),
  };
  return {
    meta,
    id: id as number,
    chunks: chunks as number,
    bytes: bytes as number,
    table: table as Uint8Array | null,
  };
}

function sameSnapshot(a: SnapshotMeta, b: SnapshotMeta): boolean {
  return a.lastIncludedIndex === b.lastIncludedIndex && a.lastIncludedTerm === b.lastIncludedTerm;
}

/** Compares index and term as numbers (requirement 49). */
function isNewer(a: SnapshotMeta, b: SnapshotMeta): boolean {
  if (a.lastIncludedIndex !== b.lastIncludedIndex) return a.lastIncludedIndex > b.lastIncludedIndex;
  return a.lastIncludedTerm > b.lastIncludedTerm;
}

function damaged(database: string, stored: Stored, how: string): TgError {
  return new TgError(
    'CORRUPT',
    `${database}: the snapshot at ${stored.meta.lastIncludedIndex}: ${how}`,
  );
}
