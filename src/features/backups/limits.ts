/** The limits of backups. */

export const backupLimits = {
  /**
   * The maximum number of concurrent downloads per node, each of which keeps a snapshot on disk.
   */
  backupsMax: 2,
  /**
   * A client downloads a backup one piece per request. If the next piece isn't ready within this
   * time, the node replies without it, and the client has to ask again.
   */
  backupAnswerMsMax: 1000,
} as const;
