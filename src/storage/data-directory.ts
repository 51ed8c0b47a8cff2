/**
 * Opens a node's data directory and provides the stores in it. Only one process can use the
 * directory at a time, and a directory that belongs to another node is refused. It can contain:
 *
 *   identity                   the node's id, term, vote and layout (identity-file.ts)
 *   log, snapshots             the two LevelDB databases
 *   journal-<group>            the newest log entries (journal.ts)
 *   durable-<group>            how much of the log is durable (durable-index.ts)
 *   outline-<group>            where each term begins (log-outline.ts)
 *   snapshot-<group>-<number>  a snapshot's chunks, with the `files` layout
 *   snapshot-<group>-spool     chunks that are waiting to be stored, while a snapshot is written
 *   changes/                   changed keys, if other clusters copy keys from this one
 *   undo/                      the data from before a recent flush (undo-files.ts)
 *   backup-place               where the node last wrote backups, if it writes any
 *   trust                      exists once the node has received a snapshot from a peer, or its
 *                              state has differed from its peers' state
 *   founding-*                 left by `setup` until the node has a cluster (founding-files.ts)
 *   unfinished                 exists while the contents are being replaced (rebuild.ts)
 */

import { utimes } from 'node:fs';
import { mkdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { assert, TgError, writeFailed } from '../errors.js';
import type {
  DiskShare,
  LogStore,
  OnShorterLog,
  SnapshotStore,
  Trust,
  UndoStore,
} from '../ports.js';
import type { GroupId, NodeId } from '../raft/types.js';
import { diskIdOf } from './disk-space.js';
import { DurableIndex } from './durable-index.js';
import { exists, freeBytes } from './files.js';
import { deleteFoundingFiles, permitFile } from './founding-files.js';
import { type Identity, IdentityFile, newIncarnation } from './identity-file.js';
import { JournaledLogStore } from './journaled-log-store.js';
import type { Layout } from './layout.js';
import { isLocked, LevelDb, usedByAnother } from './leveldb/leveldb-database.js';
import { LevelDbSnapshotStore } from './leveldb/leveldb-snapshot-store.js';
import { type OnChecked, tableBytes } from './leveldb/leveldb-tables.js';
import { makePrivate } from './private-directory.js';
import { ownContents, refuseUnfinished, refuseWithoutSpaceForCopy } from './rebuild.js';
import { readSealedFile, writeSealedFile } from './sealed-file.js';
import { UndoFiles } from './undo-files.js';

export interface DataDirectoryOptions {
  readonly nodeId: NodeId;
  readonly durability: 'fsync' | 'os';
  /** By default, an existing directory keeps its layout, and a new one gets `leveldb`. */
  readonly layout?: Layout | undefined;
  /** True if the caller completes an interrupted restore or recovery (rebuild.ts). */
  readonly rebuilds?: boolean;
}

/** Matches the files that are only created after the identity file and both databases. */
const filesOfStores = /^(durable|journal|outline|snapshot)-/;

function lostIdentity(dir: string): TgError {
  return new TgError('CORRUPT', `${dir} has data but no identity file`);
}

/** Selects a layout without moving any data. The stores move their own data when they start. */
async function changeLayout(dir: string, file: IdentityFile, layout: Layout): Promise<void> {
  if (layout === file.layout) return;
  await refuseWithoutSpaceForCopy(dir);
  file.chooseLayout(layout);
}

interface Databases {
  readonly identity: IdentityFile;
  readonly log: LevelDb;
  readonly snapshots: LevelDb;
}

const databaseDirectories = (dir: string) =>
  [path.join(dir, 'log'), path.join(dir, 'snapshots')] as const;

const openIdentity = (dir: string, { nodeId, durability, layout }: DataDirectoryOptions) =>
  IdentityFile.open(dir, nodeId, durability === 'fsync', layout ?? 'leveldb');

/** Opens and locks both databases, and reads the identity file. Creates all three if it's new. */
async function lock(
  dir: string,
  options: DataDirectoryOptions,
  onChecked?: OnChecked,
): Promise<Databases> {
  const names = await ownContents(dir);
  const isNew = !names.includes('identity');
  const hasStores = names.some((name) => filesOfStores.test(name));
  if (isNew && (hasStores || names.includes('snapshots'))) throw lostIdentity(dir);
  const [logDirectory, snapshotDirectory] = databaseDirectories(dir);
  // Take the database's lock first, so that nothing is written while another process is using the
  // directory.
  const log = await LevelDb.open(logDirectory, isNew, onChecked);
  let snapshots: LevelDb | null = null;
  try {
    // A restore may have begun before the directory was locked.
    if (options.rebuilds !== true) await refuseUnfinished(dir);
    // If the first start was killed, the database exists but is empty (requirement 58).
    if (isNew && !(await log.isEmpty())) throw lostIdentity(dir);
    const identity = await openIdentity(dir, options);
    snapshots = await LevelDb.open(snapshotDirectory, !hasStores, onChecked);
    for (const database of [log, snapshots]) await database.removeOtherTrials();
    await changeLayout(dir, identity, options.layout ?? identity.layout);
    return { identity, log, snapshots };
  } catch (error) {
    await snapshots?.close();
    await log.close();
    throw error;
  }
}

const startValuesFile = 'start-values';

export class DataDirectory {
  private durable: DurableIndex | null = null;
  private store: LogStore | null = null;
  private databases: Databases | null = null;
  /** True if 0.15.0 was the last to run here. Its file has a password's digest, and is deleted. */
  hasStartValues = false;
  /** True if `setup` has allowed this node to found an empty cluster. */
  hasPermit = false;

  private constructor(
    readonly dir: string,
    private readonly options: DataDirectoryOptions,
    /** False if other users of the machine can read the files. */
    readonly isPrivate: boolean,
    private identityFile: IdentityFile,
    /** The node keeps its `nodeCount` current, and the stores only use their share of the disk. */
    readonly diskShare: DiskShare,
  ) {}

  static async open(dir: string, options: DataDirectoryOptions): Promise<DataDirectory> {
    const directory = await DataDirectory.identify(dir, options);
    await directory.openDatabases();
    return directory;
  }

  /**
   * Does the quick part of open(), so that a node can answer requests while its tables are being
   * checked. Until openDatabases() has finished, only the identity and the layout may be used.
   */
  static async identify(dir: string, options: DataDirectoryOptions): Promise<DataDirectory> {
    await mkdir(dir, { recursive: true, mode: 0o700 }).catch((error: unknown) => {
      throw writeFailed(dir, error);
    });
    const isPrivate = await makePrivate(dir, options.rebuilds);
    if (options.rebuilds !== true) await refuseUnfinished(dir);
    for (const directoryPath of databaseDirectories(dir))
      if (await isLocked(directoryPath)) throw usedByAnother(directoryPath);
    // A new identity is written only under the lock.
    const created = (await exists(path.join(dir, 'identity'))) ? null : await lock(dir, options);
    const identity = created?.identity ?? (await openIdentity(dir, options));
    const diskShare = { id: await diskIdOf(dir), nodeCount: 1 };
    const directory = new DataDirectory(dir, options, isPrivate, identity, diskShare);
    directory.databases = created;
    directory.hasStartValues = await exists(path.join(dir, startValuesFile));
    directory.hasPermit = await exists(permitFile(dir));
    return directory;
  }

  /** Verifies the LevelDB tables and locks the directory. Reports the bytes read to `progress`. */
  async openDatabases(progress?: {
    expectTables(bytes: number): void;
    addLoaded: OnChecked;
  }): Promise<void> {
    if (this.databases !== null) return;
    const { dir } = this;
    for (const directory of databaseDirectories(dir))
      progress?.expectTables(await tableBytes(directory));
    const { incarnation } = this.identity;
    this.databases = await lock(dir, this.options, (bytes) => progress?.addLoaded(bytes));
    // Another process may have voted, or replaced the contents, before the lock was taken.
    this.identityFile = this.databases.identity;
    if (this.identity.incarnation !== incarnation) {
      await this.close();
      throw usedByAnother(dir);
    }
    await rm(path.join(dir, startValuesFile), { force: true });
    if (this.identity.clusterId !== null) await deleteFoundingFiles(dir);
  }

  private get opened(): Databases {
    assert(this.databases !== null, 'the databases are not open yet');
    return this.databases;
  }

  private get fsync(): boolean {
    return this.options.durability === 'fsync';
  }

  /** The paths of the databases whose last `MANIFEST` record was torn, and has been ignored. */
  get tornDatabases(): string[] {
    const opened = this.databases === null ? [] : [this.databases.log, this.databases.snapshots];
    return opened.filter((database) => database.wasTorn).map((database) => database.path);
  }

  get identity(): Identity {
    return this.identityFile.identity;
  }

  get layout(): Layout {
    return this.options.layout ?? this.identityFile.layout;
  }

  /**
   * `onShorterLog` lets a tool accept a log that has lost its last entries. A running node must
   * never pass it, because its peers rely on every entry that it has acknowledged.
   */
  logStore(group: GroupId, onShorterLog?: OnShorterLog): LogStore {
    this.durable = DurableIndex.open(path.join(this.dir, `durable-${group}`));
    this.store = new JournaledLogStore({
      database: this.opened.log,
      group,
      identity: this.identityFile,
      durableIndex: this.durable,
      journalFile: path.join(this.dir, `journal-${group}`),
      outlineFile: path.join(this.dir, `outline-${group}`),
      fsync: this.fsync,
      layout: this.layout,
      diskShare: this.diskShare,
      onShorterLog,
    });
    return this.store;
  }

  snapshotStore(group: GroupId): Promise<SnapshotStore> {
    const { opened, fsync, layout, diskShare } = this;
    return LevelDbSnapshotStore.open(opened.snapshots, group, fsync, layout, diskShare);
  }

  /** Reads the `trust` file, unless it is from another incarnation, as it is after a recovery. */
  async readTrust(): Promise<Trust> {
    const fields = await readSealedFile(path.join(this.dir, 'trust'));
    const isOwn = fields?.[0] === this.identity.incarnation;
    const [, copiedIndex = 0, wrongIndex = 0] = (isOwn ? fields : []) as number[];
    const copiedFrom = isOwn && typeof fields[3] === 'string' ? fields[3] : null;
    return { copiedIndex, copiedFrom, wrongIndex };
  }

  saveTrust({ copiedIndex, copiedFrom, wrongIndex }: Trust): Promise<void> {
    const fields = [this.identity.incarnation, copiedIndex, wrongIndex, copiedFrom];
    return writeSealedFile(path.join(this.dir, 'trust'), fields, { sync: this.fsync });
  }

  freeBytes(): Promise<number> {
    return freeBytes(this.dir);
  }

  undoStore(): UndoStore {
    return new UndoFiles(this.dir, this.diskShare);
  }

  /**
   * Throws if another process has used the directory since it was opened. That can happen on a file
   * system without symbolic links, where opening a database on trial doesn't lock it.
   */
  async refuseChanged(): Promise<void> {
    for (const database of [this.opened.log, this.opened.snapshots]) await database.refuseChanged();
  }

  async setClusterId(clusterId: string): Promise<void> {
    if (this.identity.clusterId === clusterId) return;
    await this.identityFile.save({ ...this.identity, clusterId });
    await deleteFoundingFiles(this.dir);
  }

  /**
   * Makes this node the first member of a new cluster. The directory gets a new incarnation, so
   * that former members don't mistake it for the old directory.
   */
  async beginCluster(clusterId: string): Promise<void> {
    await this.identityFile.save({ ...this.identity, clusterId, incarnation: newIncarnation() });
  }

  /**
   * Returns when the previous process last had a leader, as a Unix time in ms, or null for a new
   * directory. This is the modification time of `durable-<group>`, so call it before logStore().
   */
  async lastLeaderMs(group: GroupId): Promise<number | null> {
    const file = path.join(this.dir, `durable-${group}`);
    return (await exists(file)) ? (await stat(file)).mtimeMs : null;
  }

  /** Records that this node has a leader now. */
  recordLeader(group: GroupId): void {
    const now = new Date();
    // Errors are ignored: this time is only used for the history of leaders that operators see, and
    // writes to the log will detect a failing disk.
    utimes(path.join(this.dir, `durable-${group}`), now, now, () => {});
  }

  async close(): Promise<void> {
    try {
      await this.store?.close();
    } finally {
      try {
        this.durable?.close();
      } finally {
        await this.databases?.snapshots.close();
        await this.databases?.log.close();
      }
    }
  }
}
