/**
 * Remembers the newest complete backup. The record is a shared setting in the log, so every node
 * knows it, even after a restart, whichever node or command wrote the backup.
 */
import type { SettingOutcome, SharedSettings } from '../../group/shared-settings.js';

const lastBackupSetting = 'last-backup';

export interface LastBackup {
  /** Unix time in ms at which the state was taken. */
  readonly takenAtMs: number;
  readonly index: number;
  readonly bytes: number;
}

/** Returns null if no backup was ever completed. */
export function lastBackup(shared: Pick<SharedSettings, 'clusterSetting'>): LastBackup | null {
  const text = shared.clusterSetting(lastBackupSetting);
  return text === null ? null : (JSON.parse(text) as LastBackup);
}

/** Returns the age of the newest backup in ms, or infinity if there is none. */
export function backupAgeMs(shared: Pick<SharedSettings, 'clusterSetting'>, nowMs: number): number {
  const last = lastBackup(shared);
  return last === null ? Number.POSITIVE_INFINITY : Math.max(0, nowMs - last.takenAtMs);
}

/** Records a complete backup, unless a newer one is known. Resolves to null if that succeeded. */
export async function recordBackup(
  shared: Pick<SharedSettings, 'clusterSetting' | 'changeSettings'>,
  { takenAtMs, index, bytes }: LastBackup,
): Promise<SettingOutcome> {
  if ((lastBackup(shared)?.index ?? 0) > index) return null;
  const text = JSON.stringify({ takenAtMs, index, bytes });
  return shared.changeSettings([[lastBackupSetting, text]]);
}
