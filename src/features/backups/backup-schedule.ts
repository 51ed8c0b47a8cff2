/**
 * Writes backups of this node regularly, if the setting `backup-dir` names a directory, and deletes
 * old ones. The names of the files tell when the last one was written, so a restart neither delays
 * the next one nor adds one.
 */
import { access, constants, rm, stat } from 'node:fs/promises';
import path from 'node:path';
import type { Group } from '../../group/group.js';
import type { GroupReport } from '../../group/group-report.js';
import type { SharedSettings } from '../../group/shared-settings.js';
import { limits } from '../../limits.js';
import type { Logger } from '../../log.js';
import type { Clock } from '../../ports.js';
import { timerMsMax } from '../../server/clients/blocked.js';
import type { Settings } from '../../settings/settings.js';
import { writeBackupFile } from '../../storage/backup-file.js';
import { missingSpace } from '../../storage/disk-space.js';
import { storageLimits } from '../../storage/limits.js';
import { openBackupDirectory } from './backup-directory.js';
import { recordBackup } from './last-backup.js';
import { type BackupOwner, backupName, ownBackups } from './own-backups.js';

export interface BackupScheduleOptions {
  readonly nodeId: string;
  /** The directory with the log and the snapshots of the node. */
  readonly dataDir: string;
  readonly settings: Settings;
  readonly group: Pick<Group, 'catchUp' | 'nodes'>;
  readonly report: Pick<GroupReport, 'openBackup' | 'keyspaceInfo' | 'clusterId'>;
  readonly sharedSettings: SharedSettings;
  readonly clock: Pick<Clock, 'after' | 'wallMs'>;
  readonly logger: Pick<Logger, 'info' | 'warn'>;
}

/** Time until the next attempt after a failure, unless the interval is shorter. */
const retryMs = 60_000;
/** Time until the first check, and the next one while there is no leader. */
const leaderlessMs = 1000;

export class BackupSchedule {
  private cancel: () => void = () => {};
  /** The file that is being written. */
  private writing: Promise<void> = Promise.resolve();
  private isRunning = false;
  private isStopped = false;
  /** The last error without its numbers, such as the free space, which change all the time. */
  private lastError = '';
  /** When this node took its newest backup. */
  private newestMs = Number.NEGATIVE_INFINITY;
  /**
   * The size of the last backup's snapshot, which can be much larger than the current keys and
   * values. It helps to estimate the disk space for the next backup.
   */
  private snapshotBytes = 0;

  constructor(private readonly options: BackupScheduleOptions) {
    options.settings.onChange('backup-interval', () => {
      if (!this.isRunning) this.checkAfter(0);
    });
  }

  /** An absolute path, or an empty text if this node writes no backups. */
  private get dir(): string {
    const dir = this.options.settings.get('backup-dir');
    return dir === '' ? '' : path.resolve(dir);
  }

  /**
   * An error if `backup-dir` is a URL, or null. It only quotes the scheme, in case of a password.
   */
  get settingError(): string | null {
    const [scheme] =
      /^\s*[a-z][a-z\d+.-]*:\/\//i.exec(this.options.settings.get('backup-dir')) ?? [];
    if (scheme === undefined) return null;
    return `backup-dir begins with ${scheme}, but must be a local directory`;
  }

  /** Age of the newest backup of this node. Null if it writes none. */
  get ageMs(): number | null {
    return this.dir === '' ? null : Math.max(0, this.options.clock.wallMs() - this.newestMs);
  }

  get intervalMs(): number {
    return this.options.settings.number('backup-interval') * 1000;
  }

  start(): void {
    this.checkAfter(leaderlessMs);
  }

  /** Resolves when no file is being written any more. An incomplete one is deleted. */
  stop(): Promise<void> {
    this.isStopped = true;
    this.cancel();
    return this.writing;
  }

  private checkAfter(ms: number): void {
    this.cancel();
    if (this.dir === '' || this.isStopped) return;
    const waitMs = Math.min(ms, timerMsMax);
    this.cancel = this.options.clock.after(waitMs, () => void this.check());
  }

  private async check(): Promise<void> {
    this.isRunning = true;
    let waitMs = Math.min(retryMs, this.intervalMs);
    try {
      waitMs = await this.writeIfDue();
      this.lastError = '';
    } catch (error) {
      const text = String(error).replace(/\d+/g, '');
      // A full disk is reported once, not every minute.
      if (!this.isStopped && text !== this.lastError) {
        this.options.logger.warn({ error: String(error) }, 'failed to write a backup');
      }
      this.lastError = text;
    }
    this.isRunning = false;
    this.checkAfter(waitMs);
  }

  /** Returns the time until the next backup is due. */
  private async writeIfDue(): Promise<number> {
    const { clock, nodeId, report } = this.options;
    if (this.settingError !== null) throw new Error(this.settingError);
    await openBackupDirectory(this.dir, this.options.dataDir);
    const { clusterId } = report;
    if (clusterId === null) return leaderlessMs;
    const owner = { nodeId, clusterId };
    const { complete } = await ownBackups(this.dir, owner);
    this.newestMs = complete.at(-1)?.takenAtMs ?? Number.NEGATIVE_INFINITY;
    const leftMs = Math.min(this.newestMs, clock.wallMs()) + this.intervalMs - clock.wallMs();
    if (leftMs > 0) return leftMs;
    await this.waitForOthers();
    // A missing leader isn't logged, because the node's health checks already report it.
    if (!(await this.options.group.catchUp())) return leaderlessMs;
    if (!this.isStopped) await this.write(owner);
    return this.intervalMs;
  }

  /**
   * Staggers the nodes' backups, which fall due at about the same time. Each node waits for as long
   * as the nodes with lower IDs will probably need.
   */
  private async waitForOthers(): Promise<void> {
    const { group, report, clock, nodeId } = this.options;
    const before = group.nodes().filter(({ id }) => id < nodeId).length;
    const ms = (before * report.keyspaceInfo().usedBytes) / limits.snapshotTurnBytesPerMs;
    if (ms >= 1) await new Promise<void>((resolve) => clock.after(ms, resolve));
  }

  private async write(owner: BackupOwner): Promise<void> {
    const { report, sharedSettings, logger } = this.options;
    await this.deleteOld(owner);
    await access(this.dir, constants.W_OK);
    // Without space the node should not even write the snapshot.
    await this.checkSpace(Math.max(report.keyspaceInfo().usedBytes, this.snapshotBytes));
    const backup = await report.openBackup();
    if (backup === null) throw new Error('the snapshot could not be written');
    this.snapshotBytes = backup.bytes;
    const file = path.join(this.dir, backupName(owner, backup.takenAtMs));
    const written = this.checkSpace(backup.bytes)
      .then(() => writeBackupFile(file, this.untilStop(backup.pieces)))
      .finally(backup.close);
    this.writing = written.catch(() => {});
    await written;
    this.newestMs = backup.takenAtMs;
    logger.info({ file, index: backup.index }, 'wrote a backup');
    await this.deleteOld(owner);
    // If this fails, the nodes keep reporting the previous backup until the next one.
    await recordBackup(sharedSettings, backup);
  }

  /**
   * Throws if there is no space for a backup of this size. A node stops if it can't write its log.
   * So if the data directory is on the same disk, we require three times the size: for the backup,
   * for the next snapshot, and for the log that accumulates until that snapshot.
   */
  private async checkSpace(bytes: number): Promise<void> {
    const { dataDir } = this.options;
    const sharesDisk = (await stat(this.dir)).dev === (await stat(dataDir)).dev;
    const needed = sharesDisk ? 3 * bytes + storageLimits.journalBytesMax : bytes;
    const missing = await missingSpace(this.dir, needed);
    if (missing === null) return;
    const hint = "backups from before a restore or recovery aren't deleted automatically";
    throw new Error(`no space left: ${missing}; ${hint}`);
  }

  private async *untilStop(pieces: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of pieces) {
      if (this.isStopped) throw new Error('the node stops');
      yield piece;
    }
  }

  /** Also deletes files that a crash left incomplete. */
  private async deleteOld(owner: BackupOwner): Promise<void> {
    const kept = this.options.settings.number('backup-keep');
    const { complete, partial } = await ownBackups(this.dir, owner);
    for (const { file } of [...complete.slice(0, -kept), ...partial])
      await rm(file, { force: true });
  }
}
