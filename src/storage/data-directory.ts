/**
 * The data directory of one node. It contains the files `identity`, `durable-<group>`,
 * `journal-<group>`, `outline-<group>`, `lease` if release 0.4.0 used leases, and the two LevelDB
 * databases `log` and `snapshots`. With the layout `files` it also has `snapshot-<group>-<number>`.
 * `snapshot-<group>-spool` may exist while a snapshot is written. The folder `changes` exists if
 * other clusters copy keys from here, and the file `backup-place` if the node writes backups.
 * The folder `undo` has the data from before a recent flush (undo-files.ts). The file `trust`
 * exists once the node has got a snapshot from another one, or has differed from them.
 * While its contents are being replaced, it also contains the mark of rebuild.ts. Only one process
 * can use it at a time, and the directory of another node is refused.
 */

import { utimes } from 'node:fs';
import { mkdir, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import { assert, TgError, writeFailed } from '../errors.js';
import type { LogStore, OnShorterLog, SnapshotStore, Trust, UndoStore } from '../ports.js';
import type { GroupId, NodeId } from '../raft/types.js';
import { DurableIndex } from './durable-index.js';
import { exists } from './files.js';
import { type Identity, IdentityFile, newIncarnation } from './identity-file.js';
import { JournaledLogStore } from './journaled-log-store.js';
import type { Layout } from './layout.js';
import { isLocked, LevelDb, usedByAnother } from './leveldb-database.js';
import { LevelDbSnapshotStore } from './leveldb-snapshot-store.js';
import { type OnChecked, tableBytes } from './leveldb-tables.js';
import { makePrivate } from './private-directory.js';
import { ownContents, refuseUnfinished, refuseWithoutSpaceForCopy } from './rebuild.js';
import { readSealedFile, writeSealedFile } from './sealed-file.js';
import { UndoFiles } from './undo-files.js';

export interface DataDirectoryOptions {
  readonly nodeId: NodeId;
  readonly durability: 'fsync' | 'os';
  /** Without it a directory keeps its layout, and a new one gets `leveldb`. */
  readonly layout?: Layout | undefined;
  /** True if the caller completes an interrupted restore or recovery (rebuild.ts). */
  readonly rebuilds?: boolean;
}

/** The files that a directory gets only after its identity and both databases. */
const filesOfStores = /^(durable|journal|outline|snapshot)-/;

function lostIdentity(dir: string): TgError {
  return new TgError('CORRUPT', `${dir} has data but no identity file`);
}

/** Only chooses the layout. The stores move their data at each start that finds it elsewhere. */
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

const databaseFolders = (dir: string) =>
  [path.join(dir, 'log'), path.join(dir, 'snapshots')] as const;

const openIdentity = (dir: string, { nodeId, durability, layout }: DataDirectoryOptions) =>
  IdentityFile.open(dir, nodeId, durability === 'fsync', layout ?? 'leveldb');

/** Opens both databases, and the identity under their lock. A new directory gets all three. */
async function lock(
  dir: string,
  options: DataDirectoryOptions,
  onChecked?: OnChecked,
): Promise<Databases> {
  const names = await ownContents(dir);
  const isNew = !names.includes('identity');
  const hasStores = names.some((name) => filesOfStores.test(name));
  if (isNew && (hasStores || names.includes('snapshots'))) throw lostIdentity(dir);
  const [logFolder, snapshotFolder] = databaseFolders(dir);
  // The lock of the database comes first, so that nothing is written while another process uses
  // the directory.
  const log = await LevelDb.open(logFolder, isNew, onChecked);
  let snapshots: LevelDb | null = null;
  try {
    // A restore may have begun before the directory was locked.
    if (options.rebuilds !== true) await refuseUnfinished(dir);
    // If the first start was killed, the database exists but is empty (requirement 58).
    if (isNew && !(await log.isEmpty())) throw lostIdentity(dir);
    const identity = await openIdentity(dir, options);
    snapshots = await LevelDb.open(snapshotFolder, !hasStores, onChecked);
    for (const database of [log, snapshots]) await database.removeOtherTrials();
    await changeLayout(dir, identity, options.layout ?? identity.layout);
    return { identity, log, snapshots };
  } catch (error) {
    await snapshots?.close();
    await log.close();
    throw error;
  }
}

export class DataDirectory {
  private durable: DurableIndex | null = null;
  private store: LogStore | null = null;
  private databases: Databases | null = null;

  private constructor(
    readonly dir: string,
    private readonly options: DataDirectoryOptions,
    /** False if other users of the machine can read the files. */
    readonly isPrivate: boolean,
    private identityFile: IdentityFile,
  ) {}

  static async open(dir: string, options: DataDirectoryOptions): Promise<DataDirectory> {
    const directory = await DataDirectory.identify(dir, options);
    await directory.openDatabases();
    return directory;
  }

  /**
   * Does the quick part of open(), so that a node can answer while its tables are checked. Only the
   * identity and the layout may be used before openDatabases().
   */
  static async identify(dir: string, options: DataDirectoryOptions): Promise<DataDirectory> {
    await mkdir(dir, { recursive: true, mode: 0o700 }).catch((error: unknown) => {
      throw writeFailed(dir, error);
    });
    const isPrivate = await makePrivate(dir, options.rebuilds);
    if (options.rebuilds !== true) await refuseUnfinished(dir);
    for (const folder of databaseFolders(dir))
      if (await isLocked(folder)) throw usedByAnother(folder);
    // A new identity is written only under the lock.
    const created = (await exists(path.join(dir, 'identity'))) ? null : await lock(dir, options);
    const identity = created?.identity ?? (await openIdentity(dir, options));
    const directory = new DataDirectory(dir, options, isPrivate, identity);
    directory.databases = created;
    return directory;
  }

  /** Checks the tables, and locks the directory. `progress` counts their bytes. */
  async openDatabases(progress?: {
    expectTables(bytes: number): void;
    took: OnChecked;
  }): Promise<void> {
    if (this.databases !== null) return;
    const { dir } = this;
    for (const folder of databaseFolders(dir)) progress?.expectTables(await tableBytes(folder));
    const { incarnation } = this.identity;
    this.databases = await lock(dir, this.options, (bytes) => progress?.took(bytes));
    // Another process may have voted, or replaced the contents, before the lock was taken.
    this.identityFile = this.databases.identity;
    if (this.identity.incarnation === incarnation) return;
    await this.close();
    throw usedByAnother(dir);
  }

  private get opened(): Databases {
    assert(this.databases !== null, 'the databases are not open yet');
    return this.databases;
  }

  private get fsync(): boolean {
    return this.options.durability === 'fsync';
  }

  get identity(): Identity {
    return this.identityFile.identity;
  }

  get layout(): Layout {
    return this.options.layout ?? this.identityFile.layout;
  }

  /** A node must never pass `onShorterLog`, because its peers rely on the entries it promised. */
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
      onShorterLog,
    });
    return this.store;
  }

  snapshotStore(group: GroupId): Promise<SnapshotStore> {
    return LevelDbSnapshotStore.open(this.opened.snapshots, group, this.fsync, this.layout);
  }

  /** What was stored before a recovery does not count. */
  async readTrust(): Promise<Trust> {
    const fields = await readSealedFile(path.join(this.dir, 'trust'));
    const isOwn = fields?.[0] === this.identity.incarnation;
    const [, copiedIndex = 0, wrongIndex = 0] = (isOwn ? fields : []) as number[];
    const copiedFrom = isOwn && typeof fields[3] === 'string' ? fields[3] : null;
    return { copiedIndex, copiedFrom, wrongIndex };
  }

  saveTrust({ copiedIndex, copiedFrom, wrongIndex }: Trust): Promise<void> {
    const fields = [this.identity.incarnation, copiedIndex, wrongIndex, copiedFrom];
    return writeSealedFile(path.join(this.dir, 'trust'), fields, this.fsync);
  }

  undoStore(): UndoStore {
    return new UndoFiles(this.dir);
  }

  /**
   * Throws if another process has used the directory since it was opened. That is possible on a
   * file system without links, where a database on trial is not locked.
   */
  async refuseChanged(): Promise<void> {
    for (const database of [this.opened.log, this.opened.snapshots]) await database.refuseChanged();
  }

  async setClusterId(clusterId: string): Promise<void> {
    if (this.identity.clusterId === clusterId) return;
    await this.identityFile.save({ ...this.identity, clusterId });
  }

  /**
   * Makes this the only directory of a new cluster. Its new name keeps former members from taking
   * it for the old one.
   */
  async beginCluster(clusterId: string): Promise<void> {
    await this.identityFile.save({ ...this.identity, clusterId, incarnation: newIncarnation() });
  }

  /**
   * Unix time in ms at which the previous process last had a leader. Null if the directory is new.
   * It is the time of the file `durable-<group>`, so call this before logStore().
   */
  async lastLeaderMs(group: GroupId): Promise<number | null> {
    const file = path.join(this.dir, `durable-${group}`);
    return (await exists(file)) ? (await stat(file)).mtimeMs : null;
  }

  /** Records that this node has a leader now. */
  recordLeader(group: GroupId): void {
    const now = new Date();
    // Only the leadership history needs this time. A disk that fails is noticed by the log.
    utimes(path.join(this.dir, `durable-${group}`), now, now, () => {});
  }

  /** How long a process of release 0.4.0 promised to support a leader, in ms, or 0. */
  async leasePromiseMs(): Promise<number> {
    const file = path.join(this.dir, 'lease');
    const [promisedMs] = (await readSealedFile(file)) ?? [0];
    if (typeof promisedMs !== 'number' || !(promisedMs >= 0)) {
      throw new TgError('CORRUPT', `${file} is damaged`);
    }
    return promisedMs;
  }

  /** Call it when that time has passed. If the file stays, the next start only waits again. */
  async endLeasePromise(): Promise<void> {
    await rm(path.join(this.dir, 'lease'), { force: true });
  }

  async close(): Promise<void> {
    try {
      await this.store?.close();
    } finally {
      this.durable?.close();
      await this.databases?.snapshots.close();
      await this.databases?.log.close();
    }
  }
}
