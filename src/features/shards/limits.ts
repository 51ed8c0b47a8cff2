/** The limits of shards. Nodes may differ in them. */
const KiB = 1024;
const MiB = 1024 * KiB;

export const shardLimits = {
  /** A leader exchanges news with each other shard after each change, and at this interval. */
  newsIntervalMs: 1000,
  /** Maximum time for the login at a node of another shard, and for the response to a request. */
  shardAnswerMs: 1500,
  /** Maximum time for a write in the log of another shard, and what each MiB adds to it. */
  shardWriteMs: 5000,
  shardWriteMsPerMiB: 200,
  /** Time after which something that has failed is tried again. */
  shardRetryMs: 100,
  /** A shard that has not answered for this time counts as not serving its slots. */
  silentShardMs: 5000,
  /** Maximum time that a change of shared users waits for a shard that does not answer. */
  sharingWaitMs: 3000,
  /** Maximum number of attempts to log shared users while other nodes do the same. */
  sharingTriesMax: 20,
  /** Maximum number of users that are blocked at once. */
  blockedUsersMax: 100,
  /** Time for which the name of a cluster that has begun to join is refused to others. */
  reservedNameMs: 60_000,
  /** A restored shard runs for this time before its repair, so that the others can call it. */
  restoredListenMs: 3000,
  /** Maximum time in which another shard reads the names of all its keys. */
  shardScanMs: 100_000,
  /** A new shard gets all loaded scripts within this time, and logs this number of them at once. */
  scriptsAnswerMs: 30_000,
  scriptsAtOnce: 256,
  /** Maximum time that a command waits for slots that are being handed over. */
  heldCommandMsMax: 30_000,
  /** Maximum number of slots in one step. Each step reads the names of all keys. */
  stepSlotsMax: 4096,
  /** Size of a batch of keys, and the maximum number of batches without an answer. */
  moveBatchBytes: 256 * KiB,
  moveBatchesInFlight: 3,
  /** Maximum number of records that are checked in one event loop iteration. */
  moveRecordsAtOnce: 16_384,
  /** Larger values are sent in pieces, and afterwards only their changes. */
  wholeValueBytesMax: 256 * KiB,
  /** The same holds from this size on for trees that change, up to a number of them. */
  changingTreeBytesMin: 4 * KiB,
  changingTreesMax: 2000,
  /** Long strings are compared in pieces of this size, and at most this much at once. */
  stringPieceBytes: 64 * KiB,
  comparedBytesAtOnce: 4 * MiB,
  /** Maximum size of the names of changed keys that wait. Above it, the step begins again. */
  changedNamesBytesMax: 32 * MiB,
  /**
   * If writes outrun the copy, the slots are handed over after this number of batches with changes,
   * in addition to as many as the keys themselves took.
   */
  catchUpBatchesMax: 128,
  /** Maximum time that given slots wait for handed-out elements. Then the step begins again. */
  handedOutWaitMsMax: 3000,
  /** Maximum difference between the clocks of source and target, by which TTLs would change. */
  clockDifferenceMsMax: 1000,
  /** Maximum size of the published messages that wait for one shard. Further ones are dropped. */
  relayedBytesMax: 8 * MiB,
  /** Maximum number of HTTP requests that wait for one shard, and for a silent one. */
  forwardedRequestsMax: 1000,
  forwardedToSilentMax: 100,
  /** Maximum number of their connections that are kept for later requests, and for how long. */
  idleForwardingConnectionsMax: 128,
  idleForwardingMsMax: 10_000,
  /** A node that runs a forwarded request replies at this interval. Below `shardWriteMs`. */
  forwardedPulseMs: 1000,
  /** A popped element returns without a receipt in this time. Its sender drops it after half. */
  receiptMsMax: 10_000,
  /** A check ends at a node if it is not renewed for this time. */
  checkLeaseMs: 30_000,
  /** Maximum number of checks at once, and of the findings and programs of each at one node. */
  checksMax: 4,
  checkFindingsMax: 500,
  checkProgramsMax: 2000,
} as const;
