/** Timeouts and size limits for shards. They needn't be the same on every node. */
const KiB = 1024;
const MiB = 1024 * KiB;

export const shardLimits = {
  /** A leader exchanges news with each other shard after each change, and at this interval. */
  newsIntervalMs: 1000,
  /** Timeout for logging in to another shard's node, and for the response to a request. */
  shardAnswerMs: 1500,
  /** Timeout for a write to another shard's log, and the extra time allowed per MiB. */
  shardWriteMs: 5000,
  shardWriteMsPerMiB: 200,
  /** Delay before a failed operation is retried. */
  shardRetryMs: 100,
  /** A shard that hasn't answered for this long is *silent*, and its slots count as unserved. */
  silentShardMs: 5000,
  /** How long a change to the shared users waits for a shard that doesn't answer. */
  sharingWaitMs: 3000,
  /** Maximum number of attempts to log a change to the shared users when it races with others. */
  sharingTriesMax: 20,
  /** Maximum number of users that can be blocked at the same time. */
  blockedUsersMax: 100,
  /** How long a joining cluster's name stays reserved for it. */
  reservedNameMs: 60_000,
  /** A restored shard must run this long before its repair, so that other shards can contact it. */
  restoredListenMs: 3000,
  /** Timeout for a request that makes another shard scan all its keys. */
  shardScanMs: 100_000,
  /** Timeout for fetching the loaded scripts for a new shard, and how many it loads in parallel. */
  scriptsAnswerMs: 30_000,
  scriptsAtOnce: 256,
  /** Maximum time that a command waits for slots that are being handed over. */
  heldCommandMsMax: 30_000,
  /** Maximum number of slots in one migration step. Each step scans all key names. */
  stepSlotsMax: 4096,
  /** Target size of a batch of keys, and the maximum number of unacknowledged batches. */
  moveBatchBytes: 256 * KiB,
  moveBatchesInFlight: 3,
  /** Maximum number of records that are checked in one event loop iteration. */
  moveRecordsAtOnce: 16_384,
  /** A larger value is sent in pieces, and after that only its changes are sent. */
  wholeValueBytesMax: 256 * KiB,
  /**
   * If a collection changes during the copy, this lower threshold applies instead of
   * `wholeValueBytesMax`, so that it isn't resent whole after every change. That only happens while
   * fewer than `changingTreesMax` values are being sent in pieces.
   */
  changingTreeBytesMin: 4 * KiB,
  changingTreesMax: 2000,
  /**
   * A large string is compared with its copy in pieces of this size, and at most
   * `comparedBytesAtOnce` of it are compared in one go.
   */
  stringPieceBytes: 64 * KiB,
  comparedBytesAtOnce: 4 * MiB,
  /**
   * Memory limit for the names of changed keys that are yet to be sent. Above it, the step
   * restarts.
   */
  changedNamesBytesMax: 32 * MiB,
  /**
   * If writes outrun the copy, the handover starts anyway after this many rounds of sending changes
   * once all keys have been scanned.
   */
  catchUpBatchesMax: 128,
  /** Extra rounds per batch that the keys fill, so that a larger copy has longer to catch up. */
  catchUpRoundsPerBatch: 4,
  /**
   * How long a handover waits for popped elements that may still be put back, because their clients
   * haven't read them. After that, the step restarts.
   */
  handedOutWaitMsMax: 3000,
  /**
   * Maximum clock skew between a migration's source and target. Any skew changes the keys' TTLs.
   */
  clockDifferenceMsMax: 1000,
  /** Maximum size of the published messages queued for one shard. Further messages are dropped. */
  relayedBytesMax: 8 * MiB,
  /**
   * Maximum number of HTTP requests in flight to one shard, and the lower limit if it is silent.
   */
  forwardedRequestsMax: 1000,
  forwardedToSilentMax: 100,
  /**
   * Maximum number of idle connections kept for forwarding HTTP requests, and their idle timeout.
   */
  idleForwardingConnectionsMax: 128,
  idleForwardingMsMax: 10_000,
  /**
   * While a node runs a forwarded request, it replies at this interval to show that it is alive.
   * This must be less than `shardWriteMs`, after which the sender gives up.
   */
  forwardedPulseMs: 1000,
  /**
   * A popped element is put back if the forwarding node doesn't confirm its delivery within this
   * time. To be safe, that node stops trying to deliver it after half this time.
   */
  receiptMsMax: 10_000,
  /** A node ends a `SHARD-CHECK` that hasn't been renewed for this long. */
  checkLeaseMs: 30_000,
  /**
   * Maximum number of concurrent `SHARD-CHECK`s, and of the findings and client programs that a
   * node records for each.
   */
  checksMax: 4,
  checkFindingsMax: 500,
  checkProgramsMax: 2000,
} as const;
