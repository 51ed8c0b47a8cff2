/** The limits of backups of all shards. Each ends what a command that hangs has left behind. */

export const shardBackupLimits = {
  /** A node takes no snapshot of its own for this time after a client has asked it to prepare. */
  reservationMs: 20_000,
  /** Maximum time for which hand-overs are paused, and for the end of one that has begun. */
  pauseMsMax: 10_000,
  handOverWaitMs: 4000,
  /**
   * Maximum time for which writes are held. It is below `limits.waitMsMax`, after which they would
   * be refused. Followers give up after three election timeouts, so it is also at most two of them.
   */
  holdMsMax: 1000,
  holdElectionsMax: 2,
} as const;
