/** Collects the fixed limits and intervals for a node's log, operations, snapshots and checks. */
import { assert } from '../errors.js';
import { KiB, limits, MiB } from '../limits.js';

export const nodeLimits = {
  /**
   * Before a follower reads under a lease, it searches its unapplied entries for the read's keys.
   * With more entries than this, it doesn't use the lease.
   */
  leaseUnappliedEntriesMax: 512,
  /** A larger entry isn't searched, and is assumed to change every key. */
  leaseScannedBytesMax: 128 * KiB,
  /** Maximum number of commands in one batch. A full batch is proposed immediately. */
  batchCommandsMax: 16_384,
  /**
   * Maximum number of uncommitted batches. At this limit, the next batch keeps growing until one of
   * them commits or it is full.
   */
  batchesInFlightMax: 3,
  /** Maximum number of unapplied batches. At this limit too, the next batch keeps growing. */
  batchesUnappliedMax: 6,
  appendBytesMax: 2 * MiB,
  /** Maximum number and total size of the unacknowledged AppendEntries messages per follower. */
  inflightAppendsMax: 512,
  inflightBytesMax: 16 * MiB,
  /**
   * Maximum size of proposed entries that are not committed. Above it, writes are refused with
   * TRYAGAIN.
   */
  uncommittedBytesMax: 768 * MiB,
  /** Maximum size of the committed entries that the Raft core hands out at a time. */
  committedBytesMax: 1 * MiB,
  /**
   * Maximum size of the newest entries that are kept in memory. If a follower needs older ones that
   * aren't already in flight to it, they are read from the disk.
   */
  logWindowBytesMax: 6 * MiB,
  readTokensMax: 4096,
  /**
   * An entry may be applied long after it was stamped, so a node remembers when each log write
   * arrived, in order to work out the current log time. This limits how many it remembers.
   */
  arrivalsMax: 1024,
  /**
   * Maximum number and total argument size of the reads that wait for a ReadIndex round at one
   * node. The size limit also applies, separately, to the batches that it has sent to the leader.
   */
  pendingReadsMax: 200_000,
  pendingReadBytesMax: 64 * MiB,
  /** Maximum number of reads that one event loop iteration runs after their ReadIndex round. */
  readsPerIterationMax: 4096,
  /**
   * A read may be copied into a group with others from the same iteration, so that their keys can
   * be loaded into the CPU cache together. A read with larger arguments than this is left out.
   */
  iterationReadBytesMax: 4 * KiB,
  /**
   * After each chunk of a snapshot, the writer pauses for this many times as long as the chunk
   * took, but at most for `snapshotRestMsMax`.
   */
  snapshotPauseFactor: 3,
  snapshotRestMsMax: 50,
  /**
   * A snapshot that is too slow for the journal writes one chunk at a time for each
   * `backlogBytesPerChunk` that the log store is waiting to have compacted, up to
   * `chunksPerWriteMax`.
   */
  backlogBytesPerChunk: 64 * MiB,
  chunksPerWriteMax: 8,
  /**
   * A backup of all shards can postpone a snapshot until the log is this many times as large as the
   * size at which a snapshot is due.
   */
  reservedLogFactor: 3,
  /**
   * Large values are quick to replay, so they count less toward the next snapshot. An entry
   * qualifies if its commands average at least `longValueBytesMin`, and it was applied at
   * `longValueBytesPerMsMin` or faster. Its size is then multiplied by `longValueWeight`. The total
   * discount is at most `uncountedLogBytesMax`.
   */
  longValueBytesMin: 4 * KiB,
  longValueBytesPerMsMin: 128 * KiB,
  longValueWeight: 1 / 4,
  uncountedLogBytesMax: 512 * MiB,
  /**
   * If the log grows too much while a snapshot is being written, very large commands are made to
   * wait. Each byte that the snapshot writes then lets the log grow by this fraction of a byte.
   */
  snapshotLeadShare: 0.75,
  /**
   * The size that the log can reach under such load, relative to the state: the longest tail, and
   * what is logged during two snapshots.
   */
  logBytesPerStateByte: 4,
  /**
   * While a snapshot is being written, data that changes is first copied in memory. Before those
   * copies reach this size, the rest of the snapshot is quickly dumped to a temporary file, the
   * spool, even if more memory is available (snapshots/spooled-view.ts).
   */
  viewChangedBytesMax: 8192 * MiB,
  /** The spool is filled at least this many times as fast as the data changes. */
  spoolSpeedMin: 8,
  /** Maximum time that one event loop iteration spends on filling the spool. */
  spoolStepMsMax: 50,
  /** No entries are applied while the spool lags by more than this many bytes of changes. */
  spoolLeadBytesMax: 4 * MiB,
  /** How often a node checks whether clients write so little that it can take a snapshot early. */
  quietCheckMs: 60_000,
  /** Early snapshots are spaced so that they write at most this many bytes per ms on average. */
  quietSnapshotBytesPerMs: 1 * KiB,
  /**
   * The check at `quietCheckMs` also takes a snapshot if it would be smaller than the last one by a
   * third, and by at least this many bytes.
   */
  shrunkSnapshotBytesMin: 16 * MiB,
  /**
   * A short log can still be slow to replay. So a snapshot is also due once the slow entries since
   * the last one have taken both `slowLogMsMin` and one ms per `slowLogBytesPerMs` of state. The
   * latter is about twenty times as long as writing the snapshot takes.
   */
  slowLogMsMin: 1000,
  slowLogBytesPerMs: 10 * KiB,
  /**
   * An entry counts as slow if applying it takes more than one ms per this many bytes. Typical Lua
   * scripts, such as those of job queues, are several times as fast.
   */
  usualEntryBytesPerMs: 128,
  /**
   * For entries that aren't slow, only this fraction of their time counts toward the next snapshot.
   */
  usualTimeWeight: 1 / 3,
  /**
   * Maximum number of undo copies, which keep the data from before a flush
   * (snapshots/undo-keeper.ts).
   */
  undoSpansMax: 4,
  /** Undo copies must leave this much disk space free, in addition to the space for a snapshot. */
  undoSpareBytes: 256 * MiB,
  /** How often the free space and the age of the undo copies are checked. */
  undoCheckMs: 500,
  /** A snapshot waits for up to this many attempts at an undo copy, made `undoRetryMs` apart. */
  undoAttemptsMax: 4,
  undoRetryMs: 1000,
  /**
   * A process that has just started is busy, so it doesn't begin a periodic consistency check for
   * this long, or for `verify-interval` if that is shorter.
   */
  firstCheckMs: 600_000,
  /**
   * A node that suspects wrong data can request a consistency check. The leader waits at least
   * `checkGapMs` after the previous check, and at least `checkPauseFactor` times its duration.
   */
  checkGapMs: 60_000,
  checkPauseFactor: 20,
  /**
   * Timeout for each of these steps: preparing a consistency check, collecting its digests, and
   * waiting for a repair to begin.
   */
  checkStepMsMax: 600_000,
  /**
   * How often a follower compares the summary (a checksum of the effects) of its new entries with
   * the leader's.
   */
  summaryIntervalMs: 1000,
  /** A node keeps this many entries' summaries, which covers several intervals at full load. */
  entrySummariesMax: 65_536,
  /** The rate at which a scrub reads the stored files to look for damage (verify/scrubber.ts). */
  scrubBytesPerMs: 16 * KiB,
  /** Number of newest entries whose commit times are recorded. */
  logNotesMax: 4096,
  /** Maximum number of RPCs awaiting a response, and maximum length of a response's JSON. */
  pendingRpcsMax: 1000,
  rpcResponseLengthMax: 8 * MiB,
  /**
   * Maximum number of batches that a follower has forwarded to the leader or is waiting to forward.
   */
  sentBatchesMax: 4096,
  /**
   * Maximum size of forwarded commands that a leader holds until it can log them, in addition to
   * one large batch per follower.
   */
  heldForwardBytesMax: 16 * MiB,
  /**
   * Nodes exchange their pub/sub subscriptions in pieces of this size. Channels with longer names
   * are left out.
   */
  subscribersPieceBytes: 64 * KiB,
  subscribedChannelBytesMax: 64 * KiB,
  /**
   * Publishers wait while another node has yet to deliver this much of this node's messages,
   * including those in transit.
   */
  messageBacklogBytesMax: 4 * MiB,
  /** Publishers stop waiting for a node that takes longer than this to report its backlog. */
  backlogReportMsMax: 1000,
  /**
   * Published messages normally go to all nodes. A node with more undelivered messages than this
   * only gets those that it is known to have subscribers for. This is half of what the connection
   * to it can buffer.
   */
  unwantedMessageBytesMax: 64 * MiB,
  /** Maximum number of leader changes in the leadership history. */
  leadershipHistoryTermsMax: 20,
  /**
   * Maximum number of replaced members that are remembered, so that they become spares if they
   * return. One that has been forgotten is treated as removed.
   */
  replacedMembersMax: 20,
  /**
   * Maximum number of commands applied in one event loop iteration before sockets are served.
   * Expired and evicted keys count too, and so does each piece of data that is copied for a
   * snapshot.
   */
  applyCommandsPerIterationMax: 8192,
  /**
   * An event loop iteration stops applying entries after this long. A restarted node has many
   * entries to apply, and each of them may contain a slow script.
   */
  applyMsPerIterationMax: 20,
  /**
   * After a slow iteration, a follower stores the entries that arrived meanwhile before it applies
   * more. It waits for at most this share of the iteration's time, so that it still catches up.
   */
  applyRestShare: 1 / 8,
  /**
   * That follower also waits for a new term to become durable. In case its disk hangs, it gives up
   * after this many event loop iterations. At one check per millisecond, that takes a second.
   */
  termRestIterationsMax: 1000,
  /**
   * Size of the log's tail: the entries that are kept although a snapshot covers them, for
   * followers that were disconnected briefly.
   */
  logTailBytes: 32 * MiB,
  /**
   * The tail only grows for a lagging follower if the snapshot is at least this large. A smaller
   * one is quick enough to send.
   */
  largeSnapshotBytesMin: 64 * MiB,
  /**
   * The log is kept until a follower that received a snapshot has caught up: up to this multiple of
   * the snapshot's size, but at least up to `logHeldBytesMin`.
   */
  logHeldSnapshots: 2,
  logHeldBytesMin: 1024 * MiB,
  /**
   * A node notes the log index after every this many bytes of entries. When it discards old
   * entries, it cuts the log at one of those indexes.
   */
  logMarkBytes: 1 * MiB,
  /** The keyspace's unused pages are returned to the system after this long. */
  sparePagesMs: 2000,
  /** The log in memory shrinks to this size when an idle node releases its buffers. */
  idleLogWindowBytes: 512 * KiB,
  /** How often a node compares the health of its disk and its process with the other nodes'. */
  healthPeriodMs: 1000,
  /**
   * Commands that add data leave a reserve of free disk space. It is the minimum plus the size of
   * the data, up to the maximum, because a small cache can always free its disk with a snapshot.
   */
  reservedDiskBytesMin: 4 * MiB,
  reservedDiskBytesMax: 32 * MiB,
  /**
   * Deletions leave this share of the reserve, which is enough for a restart and the snapshot of a
   * nearly empty cache.
   */
  lastDiskShare: 3 / 8,
  /** With this much free disk space, a node can store all the entries that may be uncommitted. */
  ampleDiskBytes: 2048 * MiB,
  /** While the disks are full, keys expire together at this interval, which saves entries. */
  fullDiskPulseMs: 1000,
  /**
   * Once the disk has less than this to spare beyond a snapshot and the reserve, the node takes
   * that snapshot early, provided that it frees at least `earlySnapshotGainBytes`.
   */
  tightDiskBytes: 32 * MiB,
  earlySnapshotGainBytes: 8 * MiB,
} as const;

assert(nodeLimits.inflightBytesMax >= nodeLimits.appendBytesMax, 'a window must hold one append');
assert(nodeLimits.logWindowBytesMax >= nodeLimits.appendBytesMax, 'the newest append is in memory');
assert(nodeLimits.uncommittedBytesMax >= limits.batchBytesMax, 'a batch must fit');
assert(
  nodeLimits.batchesUnappliedMax >= nodeLimits.batchesInFlightMax,
  'batches in flight are not applied yet',
);
