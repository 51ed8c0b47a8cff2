/** The limits of backups. */

export const backupLimits = {
  /**
   * The maximum number of concurrent downloads per node, each of which keeps a snapshot on disk. A
   * request is answered after `backupAnswerMsMax`, even if the next piece isn't ready.
   */
  backupsMax: 2,
  backupAnswerMsMax: 1000,
} as const;
