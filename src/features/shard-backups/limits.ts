/** Timeouts for backups of all shards, so that a hung backup command can't block the cluster. */

export const shardBackupLimits = {
  /** After PREPARE, a node doesn't start snapshots of its own for this long. */
  reservationMs: 20_000,
  /** How long handovers may stay paused, and how long PAUSE waits for one that is in progress. */
  pauseMsMax: 10_000,
  handOverWaitMs: 4000,
  /**
   * Maximum time for which writes are held. It is below `limits.waitMsMax`, after which they would
   * be refused. Followers give up after three election timeouts, so it is also at most two of them.
   */
  holdMsMax: 1000,
  holdElectionsMax: 2,
} as const;
