/** Timeouts for backups of all shards, so that a hung backup command can't block the cluster. */

export const shardBackupLimits = {
  /** After PREPARE, a node doesn't start snapshots of its own for this long. */
  reservationMs: 20_000,
  /** How long handovers may stay paused, and how long PAUSE waits for one that is in progress. */
  pauseMsMax: 10_000,
  handOverWaitMs: 4000,
  /**
   * Writes are held for at most `holdMsMax` or `holdElectionsMax` election timeouts, whichever is
   * shorter. Both end before a waiting write would fail: the leader refuses it after
   * `limits.waitMsMax`, and a follower gives up on a forwarded write after three election timeouts.
   */
  holdMsMax: 1000,
  holdElectionsMax: 2,
} as const;
