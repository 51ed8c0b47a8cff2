/** The limits of backups. */

export const backupLimits = {
  /**
   * Backups that clients read from one node at the same time. Each keeps a snapshot on the disk. A
   * request is answered after `backupAnswerMsMax`, even if the next piece is not ready.
   */
  backupsMax: 2,
  backupAnswerMsMax: 1000,
} as const;
